/** The buttons that choose the language of the whole dashboard. */
import { LANGUAGES } from '#simulator/scenarios/index.js';
import { chooseLanguage, language, t } from '../../texts/translations.js';

const LANGUAGE_NAMES = { en: 'English', es: 'Español', fr: 'Français' } as const;

export function Languages() {
  return (
    <span class="choice" role="group" aria-label={t('language')}>
      {LANGUAGES.map((each) => (
        <button
          key={each}
          type="button"
          lang={each}
          aria-pressed={language.value === each}
          onClick={() => chooseLanguage(each)}
        >
          {LANGUAGE_NAMES[each]}
        </button>
      ))}
    </span>
  );
}
