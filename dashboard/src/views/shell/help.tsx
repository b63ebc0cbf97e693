/** The help dialog, which the key `?` opens. It has the languages, the shortcuts of the view, and the symbols. */
import { offeredShortcuts } from '../../shortcuts.js';
import { isHelpOpen } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { Dialog } from '../widgets/dialog.js';
import { Languages } from '../widgets/languages.js';

export function Help() {
  if (!isHelpOpen.value) return null;
  const close = (): void => void (isHelpOpen.value = false);
  const shortcuts = offeredShortcuts();
  return (
    <Dialog title={t('Language and keyboard')} onClose={close}>
      <Languages />
      <dl class="shortcuts">
        {shortcuts.map(({ keys, label = keys[0], description }) => (
          <div key={label}>
            <dt>
              <kbd>{label === 'space' ? t(label) : label}</kbd>
            </dt>
            <dd>{t(description)}</dd>
          </div>
        ))}
      </dl>
      {shortcuts.length === 0 && <p>{t('This view has no shortcuts.')}</p>}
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
