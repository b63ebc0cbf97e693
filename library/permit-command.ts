/** Builds the command that gives a missing right, for messages. */
import { shellQuote } from '#core/text/shell-quote.js';
import type { Access, Data } from './types.js';
import { decodeUtf8 } from './utf8.js';

export interface Right {
  /** A new permission replaces the role's old one for the same keys, so this must include what the user has. */
  readonly access: Access;
  readonly key: Data;
  readonly isPrefix?: true;
}

export function permitCommand({ access, key, isPrefix }: Right, role = 'ROLE'): string {
  const bytes = Buffer.from(key);
  const text = decodeUtf8(bytes);
  // The parser would take a key such as -old for the option -o.
  const isPlain = text !== null && !/^-|\p{Cc}/u.test(text);
  const keyWords = isPlain ? [text] : [bytes.toString('base64'), '--key64'];
  const words = [role, access, ...keyWords, ...(isPrefix ? ['--prefix'] : [])];
  return `relevo role permit ${words.map(shellQuote).join(' ')} --user root`;
}
