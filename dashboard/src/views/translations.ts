/** The texts of the page in the language that the user has chosen. A component that calls these follows that choice. */
import { translatedEvent } from '../../../simulator/playground/translation.js';
import { language } from '../state/lessons.js';
import { CLUSTER_TEXTS } from '../texts/cluster.js';
import { DATA_TEXTS } from '../texts/data.js';
import { LESSON_TEXTS } from '../texts/lessons.js';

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

/** A sentence that the cluster, the playground or the page has made in English. An unknown one stays as it is. */
export function sentence(text: string): string {
  if (Object.hasOwn(TEXTS, text)) return t(text as Text);
  return language.value === 'en' ? text : (translatedEvent(text, language.value) ?? text);
}

export const numberText = (value: number): string => value.toLocaleString(language.value);
