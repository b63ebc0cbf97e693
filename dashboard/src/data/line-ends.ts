/** A browser's text field turns every line end into LF. So the editor notes a text's own, and writes it back. */

export type LineEnd = '\n' | '\r\n';

/** Returns null if the text has both kinds, or a CR alone. A single line counts as LF. */
export function detectLineEnd(text: string): LineEnd | null {
  if (!text.includes('\r')) return '\n';
  return /\r(?!\n)|(?<!\r)\n/.test(text) ? null : '\r\n';
}

export const withLineEnd = (text: string, lineEnd: LineEnd): string =>
  text.replace(/\r\n?|\n/g, lineEnd);
