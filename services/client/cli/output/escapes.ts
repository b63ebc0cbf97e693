/** Escapes the characters that a terminal would interpret. */
import { CONTROL } from '../../../../core/text/safe-text.js';

/**
 * Makes text from another source safe for a terminal. Escapes characters in the same way as `shown`, except those in `kept`.
 */
export function printable(text: string, kept = '\n'): string {
  return text.replace(CONTROL, (found) => (kept.includes(found) ? found : escapeCharacter(found)));
}

/** The same for a text that must stay on its line and in its column. */
export const printableLine = (text: string): string => printable(text, '');

function escapeCharacter(character: string): string {
  const named = NAMED_ESCAPES[character];
  if (named !== undefined) return named;
  const code = character.codePointAt(0) ?? 0;
  return code < 0x80 ? hexEscape(code) : `\\u{${code.toString(16)}}`;
}

export const NAMED_ESCAPES: Readonly<Record<string, string>> = {
  '\\': '\\\\',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
};

export function hexEscape(code: number): string {
  return `\\x${code.toString(16).padStart(2, '0')}`;
}
