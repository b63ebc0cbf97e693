/** The help dialog, which the key `?` opens. It lists the shortcuts of keyboard.ts, and explains the symbols. */
import { controlsNodes, isHelpOpen } from '../../state/store.js';
import { t, type Text } from '../../texts/translations.js';
import { Dialog } from '../widgets/dialog.js';

const SHORTCUTS: readonly (readonly [keys: string, description: Text])[] = [
  ['space', 'play or pause'],
  [
    '← →',
    'step back or forward in time; at the end of the timeline, the playground runs its next event',
  ],
  ['⇧← ⇧→', 'jump to the previous or next event'],
  ['PgUp PgDn', 'previous or next step of a lesson'],
  ['[ ]', 'decrease or increase the playback speed'],
  ['1 … 7', 'select a node'],
  ['s', 'start or stop the selected node'],
  ['k', 'kill the selected node'],
  ['t', 'trigger an election timeout on the selected node'],
  ['x', 'isolate the selected node from the other nodes'],
  ['d', 'drop the next Raft message (if a node is selected, the next one to that node)'],
  ['a', 'align all election timers, to cause a split vote'],
  ['p', 'presentation mode: a larger view, for a lecture hall'],
  ['w', 'write a key'],
  ['f', 'resume the playground from the selected time, or copy the live cluster into it'],
  ['l', 'jump to the end of the timeline'],
  ['esc', 'close this help, or clear the selection'],
];

/** These shortcuts are hidden where the user may not control the nodes. */
const ACTION_KEYS: ReadonlySet<string> = new Set(['s', 'k', 't', 'x', 'd', 'a']);

export function Help() {
  if (!isHelpOpen.value) return null;
  const close = (): void => void (isHelpOpen.value = false);
  return (
    <Dialog title={t('Keyboard')} onClose={close}>
      <dl class="shortcuts">
        {SHORTCUTS.filter(([key]) => controlsNodes.value || !ACTION_KEYS.has(key)).map(
          ([key, description]) => (
            <div key={key}>
              <dt>
                <kbd>{key === 'space' ? t(key) : key}</kbd>
              </dt>
              <dd>{t(description)}</dd>
            </div>
          ),
        )}
      </dl>
      <h2>{t('Symbols')}</h2>
      <p>{t('Logs: a dashed cell is a missing entry. A narrow cell or ∗ is an internal entry.')}</p>
      <p>{t('Votes: ✓ granted, ✗ rejected. A dashed outline marks a pre-vote (a trial vote).')}</p>
      <p>{t('Links: ● connected, – not connected, ✂ cut.')}</p>
      <p class="buttons">
        <button type="button" class="accent" onClick={close}>
          {t('close')}
        </button>
      </p>
    </Dialog>
  );
}
