/** Files that the user saves, opens, or drops on the page: recordings, and lessons as text. */
import { openLessonFile } from '../state/demo.js';
import { frames, kind, openRecorded, recording, say } from '../state/store.js';
import { troubleText } from './labels.js';
import { t } from './translations.js';

async function openFile(file: File): Promise<void> {
  try {
    const text = await file.text();
    if (text.startsWith('{"relevo"') || file.name.endsWith('.jsonl')) openRecorded(text);
    else openLessonFile(file.name.replace(/\.[a-z]+$/, ''), text);
  } catch (error) {
    say(troubleText(error));
  }
}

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
      {kind.value !== 'recording' && frames.value.length > 0 && (
        <button
          type="button"
          class="save"
          onClick={save}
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

function save(): void {
  const url = URL.createObjectURL(new Blob([recording()], { type: 'application/jsonl' }));
  const link = document.createElement('a');
  link.href = url;
  link.download = 'relevo-recording.jsonl';
  link.click();
  setTimeout(() => URL.revokeObjectURL(url), 10_000);
}
