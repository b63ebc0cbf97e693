import type { Entry } from '../types.js';

/**
 * An entry as text, to compare it. The text of a long command is read from its line, so JSON alone would leave it out.
 */
export function entryText({ index, term, body }: Entry): string {
  return JSON.stringify([index, term, body.kind === 'command' ? body.text : body]);
}
