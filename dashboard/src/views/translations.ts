/**
 * Translates the dashboard's own texts (`t`) and the events of a cluster (`translate`). Both read the signal `language`, so
 * a component that calls them is drawn again when the user chooses another language.
 */
import { signal } from '@preact/signals';
import { EVENT_TEXTS } from '../texts/events.js';
import { CLUSTER_TEXTS } from '../texts/cluster.js';
import { DATA_TEXTS } from '../texts/data.js';
import { LESSON_TEXTS } from '../texts/lessons.js';
import { formatPhrase, toEnglish, type Phrase } from '../../../core/events/phrase.js';

export const LANGUAGES = ['en', 'es', 'fr'] as const;
export type Language = (typeof LANGUAGES)[number];

export const language = signal<Language>('en');

/** Chooses the language of the browser, if the dashboard has it. */
export function detectLanguage(): void {
  const [preferred] = navigator.language.split('-');
  language.value = LANGUAGES.find((each) => each === preferred) ?? 'en';
}

const TEXTS = { ...CLUSTER_TEXTS, ...DATA_TEXTS, ...LESSON_TEXTS };

/** An English text that has its translations. So the compiler finds a text without them. */
export type Text = keyof typeof TEXTS;

/** `{name}` in the text is replaced by `values.name`. */
export function t(text: Text, values: Readonly<Record<string, string | number>> = {}): string {
  const [es, fr] = TEXTS[text];
  return { en: text, es, fr }[language.value].replace(/\{(\w+)\}/g, (whole, name: string) => {
    const value = values[name] ?? whole;
    return typeof value === 'number' ? numberText(value) : value;
  });
}

/** Writes an event in the user's language. Nodes stay `#` and their id. */
export function translate(event: Phrase): string {
  if (language.value === 'en') return toEnglish(event);
  return formatPhrase(event, (code) => EVENT_TEXTS[code][language.value === 'es' ? 0 : 1]);
}

export const numberText = (value: number): string => value.toLocaleString(language.value);
