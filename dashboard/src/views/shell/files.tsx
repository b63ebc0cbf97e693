/**
 * Lets the user save a recording, and open a recording or a lesson, with a button or by dropping the file on the
 * dashboard. The files are read in the browser, and never uploaded.
 */
import { errorMessage } from '../../sources/messages.js';
import { exportRecording, showRecording } from '../../state/commands.js';
import { openLessonFile } from '../../state/lesson-sharing.js';
import {
  fileError,
  frames,
  lacksToken,
  showToast,
  source,
  sourceKind,
  toast,
} from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { saveFile } from '../sharing.js';

const RECORDING_START = '{"relevo"';

async function openFile(file: File): Promise<void> {
  fileError.value = null;
  showToast(t('loading …'));
  try {
    const beginning = await file.slice(0, RECORDING_START.length).text();
    if (beginning === RECORDING_START || file.name.endsWith('.jsonl')) await showRecording(file);
    else await openLessonFile(file.name.replace(/\.[a-z]+$/, ''), await file.text());
  } catch (error) {
    fileError.value = errorMessage(error);
  }
  toast.value = null;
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

function save(withData: boolean): void {
  const name =
    withData && source.value?.hasRealData ? 'relevo-recording-with-values' : 'relevo-recording';
  saveFile(`${name}.jsonl`, exportRecording(withData), 'application/jsonl');
}

/** People pass recordings on, so real keys and values need a button of their own. */
function SaveButtons() {
  const isReal = source.value?.hasRealData !== false;
  return (
    <>
      <button
        type="button"
        class="save"
        onClick={() => save(!isReal)}
        title={t(
          isReal ? 'save this recording, without keys and values' : 'save this recording as a file',
        )}
      >
        {t('save')}
      </button>
      {isReal && !lacksToken.value && (
        <button
          type="button"
          class="save"
          onClick={() => save(true)}
          title={t(
            'save this recording with the keys and values of the logs, which may be secrets',
          )}
        >
          {t('save with values')}
        </button>
      )}
    </>
  );
}

export function FileButtons() {
  return (
    <>
      {sourceKind.value !== 'recording' && frames.value.length > 0 && <SaveButtons />}
      <OpenButton />
    </>
  );
}

export function OpenButton() {
  return (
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
  );
}
