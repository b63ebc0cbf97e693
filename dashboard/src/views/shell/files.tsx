/**
 * Lets the user save a recording, and open a recording or a lesson, with a button or by dropping the file on the
 * dashboard. The files are read in the browser, and never uploaded.
 */
import { errorMessage } from '../../sources/messages.js';
import { exportRecording, showRecording } from '../../state/commands.js';
import { openLessonFile } from '../../state/lesson-sharing.js';
import { fileError, frames, sourceKind } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { saveFile } from '../sharing.js';

const RECORDING_START = '{"relevo"';

async function openFile(file: File): Promise<void> {
  fileError.value = null;
  try {
    const beginning = await file.slice(0, RECORDING_START.length).text();
    if (beginning === RECORDING_START || file.name.endsWith('.jsonl')) await showRecording(file);
    else await openLessonFile(file.name.replace(/\.[a-z]+$/, ''), await file.text());
  } catch (error) {
    fileError.value = errorMessage(error);
  }
}

/** Opens dropped files. Without these listeners the browser would leave the dashboard to show the file. */
export function acceptFiles(): void {
  addEventListener('dragover', (event) => {
    event.preventDefault();
  });
  addEventListener('drop', (event) => {
    event.preventDefault();
    const [file] = event.dataTransfer?.files ?? [];
    if (file !== undefined) void openFile(file);
  });
}

export function FileButtons() {
  return (
    <>
      {sourceKind.value !== 'recording' && frames.value.length > 0 && (
        <button
          type="button"
          class="save"
          onClick={() => saveFile('relevo-recording.jsonl', exportRecording(), 'application/jsonl')}
          title={t('save this recording as a file')}
        >
          {t('save')}
        </button>
      )}
      <label class="button" title={t('open a saved recording, or a lesson')}>
        {t('open')}
        <input
          class="unseen"
          type="file"
          accept=".jsonl,.md,.txt,.scenario"
          onChange={({ currentTarget }) => {
            const [file] = currentTarget.files ?? [];
            if (file !== undefined) void openFile(file);
            // Otherwise the input sends no event if the user opens the same file again.
            currentTarget.value = '';
          }}
        />
      </label>
    </>
  );
}
