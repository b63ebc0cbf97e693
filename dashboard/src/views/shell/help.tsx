/** The help dialog, which the key `?` opens. It lists the shortcuts of keyboard.ts, and explains the symbols. */
import { isHelpOpen, isOverEtcd } from '../../state/store.js';
import { t, type Text } from '../../texts/translations.js';
import { Dialog } from '../widgets/dialog.js';

const SHORTCUTS: readonly (readonly [string, Text])[] = [
  ['space', 'play or pause'],
  [
    '← →',
    'step back or forward, also through elections; at the newest moment of the playground: run the next event',
  ],
  ['⇧← ⇧→', 'go to the event before or after'],
  ['[ ]', 'slower or faster'],
  ['1 … 7', 'select a node'],
  ['s', 'start or stop the selected node'],
  ['k', 'kill the selected node'],
  ['t', 'let its election timer expire'],
  ['x', 'isolate it'],
  ['d', 'drop the next message (to the selected node)'],
  ['a', 'align all election timers, to cause a split vote'],
  ['p', 'presentation mode: a simpler and larger view, for a lecture hall'],
  ['w', 'write a key'],
  ['f', 'continue from the shown moment, or copy the live cluster into the playground'],
  ['l', 'go to the newest moment'],
  ['esc', 'close this help, or clear the selection'],
];

/** These keys change or copy a cluster, which is not possible with etcd. */
const ACTION_KEYS: ReadonlySet<string> = new Set(['s', 'k', 't', 'x', 'd', 'a', 'w', 'f']);

export function Help() {
  if (!isHelpOpen.value) return null;
  const close = (): void => void (isHelpOpen.value = false);
  return (
    <Dialog title={t('Keyboard')} onClose={close}>
      <dl class="shortcuts">
        {SHORTCUTS.filter(([key]) => !(isOverEtcd.value && ACTION_KEYS.has(key))).map(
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
      <p>{t('Log entries: dashed means missing, and thin means that no user wrote it.')}</p>
      <p>
        {t(
          '✓ and ✗ are answers to a candidate. A dashed edge means a pre-vote, which is not binding.',
        )}
      </p>
      <p>{t('Links: ● in use, ○ connected, – not connected, ✂ cut.')}</p>
      <p class="buttons">
        <button type="button" class="accent" onClick={close}>
          {t('close')}
        </button>
      </p>
    </Dialog>
  );
}
