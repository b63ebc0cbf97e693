/**
 * Translates the events of a cluster for the lessons. Nodes say them in English, as in their logs, so each is matched with
 * the patterns of event-texts.ts, and the first that fits wins. In a pattern, `{1}` is a number or a node, `{x}` any text,
 * and `{A}` a phrase that is translated too.
 */
import { EVENT_TEXTS } from './event-texts.js';

const SLOT = /\{(\w)\}/g;
/** Longer texts have a user's data in them, and would be slow to match. */
const LENGTH_MAX = 600;

const PATTERNS = Object.entries(EVENT_TEXTS).map(([english, [es, fr]]) => {
  const source = english
    .replace(/[.()]/g, '\\$&')
    .replace(SLOT, (_, name: string) => `(?<_${name}>${/\d/.test(name) ? '#?\\d+' : '.*?'})`);
  return { pattern: new RegExp(`^${source}$`, 's'), es, fr };
});

/** Null: the sentence, or a phrase in it, is unknown. Nodes stay `#` and their id. */
export function translatedEvent(text: string, language: 'es' | 'fr'): string | null {
  if (text.length > LENGTH_MAX) return null;
  for (const each of PATTERNS) {
    const found = each.pattern.exec(text);
    if (found === null) continue;
    const parts = new Map(
      Object.entries(found.groups ?? {}).map(([name, part]) => [
        name.slice(1),
        /[A-Z]/.test(name) ? translatedEvent(part, language) : part,
      ]),
    );
    if ([...parts.values()].includes(null)) continue;
    return each[language].replace(SLOT, (_, name: string) => parts.get(name) ?? '');
  }
  return null;
}
