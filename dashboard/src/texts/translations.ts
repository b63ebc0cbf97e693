/**
 * Translates the dashboard's own texts (`t`) and the events of a cluster (`translate`). Both read the signal
 * `language`, so a component that calls them is drawn again when the user chooses another language.
 */
import { signal } from '@preact/signals';
import { formatPhrase, toEnglish, type Phrase, type Placeholder } from '#core/events/phrase.js';
import { LANGUAGES, type Language } from '#simulator/scenarios/language/texts.js';
import { CLUSTER_TEXTS } from './cluster.js';
import { DATA_TEXTS } from './data.js';
import { EVENT_TEXTS } from './events.js';
import { LESSON_TEXTS } from './lessons.js';
import { SINGULARS, type Unit } from './units.js';

export const language = signal<Language>('en');

const LANGUAGE_KEY = 'relevo-language';

/** Takes the user's last choice, or else the language of the browser, if the dashboard has it. */
export function detectLanguage(): void {
  let [preferred] = navigator.language.split('-');
  try {
    preferred = localStorage.getItem(LANGUAGE_KEY) ?? preferred;
  } catch {
    // The browser's settings forbid storage.
  }
  language.value = LANGUAGES.find((each) => each === preferred) ?? 'en';
}

export function chooseLanguage(chosen: Language): void {
  language.value = chosen;
  try {
    localStorage.setItem(LANGUAGE_KEY, chosen);
  } catch {
    // Without storage, the choice lasts until a reload.
  }
}

const TEXTS = { ...CLUSTER_TEXTS, ...DATA_TEXTS, ...LESSON_TEXTS };

/** An English text that has its translations. So the compiler finds a text without them. */
export type Text = keyof typeof TEXTS;

/** The values for the placeholders of a text. The compiler can check their names only if it knows the text. */
type Values<T> = Readonly<Record<Text extends T ? string : Placeholder<T>, string | number>>;

/** Returns a text in the user's language, with each `{name}` replaced by `values.name`. */
export function t<T extends Text>(text: T, values?: Values<T>): string;
export function t(text: Text, values: Values<Text> = {}): string {
  const [es, fr] = TEXTS[text];
  return { en: text, es, fr }[language.value].replace(/\{(\w+)\}/g, (placeholder, name: string) => {
    const value = values[name] ?? placeholder;
    return typeof value === 'number' ? formatNumber(value) : value;
  });
}

/** Writes a number with its unit, such as `1 key` or `2 keys`. French has the singular also for 0 and 1.5. */
export function counted(count: number, unit: Unit): string {
  const [en, es, fr] = SINGULARS[unit];
  const isSingular = new Intl.PluralRules(language.value).select(count) === 'one';
  return `${formatNumber(count)} ${isSingular ? { en, es, fr }[language.value] : t(unit)}`;
}

/** Writes an event in the user's language. Nodes stay `#` and their id. */
export function translate(event: Phrase): string {
  if (language.value === 'en') return toEnglish(event);
  return formatPhrase(event, (code) => EVENT_TEXTS[code][language.value === 'es' ? 0 : 1]);
}

export const formatNumber = (value: number): string => value.toLocaleString(language.value);
