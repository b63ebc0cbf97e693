/** Converts keys and values between the text of the command line and the bytes of the store. */
import { hexEscape, NAMED_ESCAPES, printableLine } from './escapes.js';
import { UsageError } from '../exit-code.js';
import { textOf } from '../../library/results.js';

/** The argument as UTF-8, or the bytes that it contains as base64. */
export function argumentBytes(argument: string, isBase64: boolean): Uint8Array {
  if (!isBase64) return new TextEncoder().encode(argument);
  const bytes = Buffer.from(argument, 'base64');
  if (bytes.toString('base64').replaceAll('=', '') !== argument.replaceAll('=', '')) {
    throw new UsageError(
      `"${argument}" is not valid base64; encode it, or remove --key64 or --value64`,
    );
  }
  return new Uint8Array(bytes);
}

/**
 * One line for people, unambiguous and safe for a terminal. Control characters, and bytes that are not UTF-8, appear as
 * \n, \t, \r, \xNN or \u{N}. A backslash appears as \\.
 */
export function shown(bytes: Uint8Array): string {
  const text = textOf(bytes);
  if (text === null) return escapeBytes(bytes);
  return printableLine(text.replaceAll('\\', '\\\\'));
}

function escapeBytes(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => {
    const character = String.fromCharCode(byte);
    if (byte < 0x20 || byte >= 0x7f) return NAMED_ESCAPES[character] ?? hexEscape(byte);
    return NAMED_ESCAPES[character] ?? character;
  }).join('');
}

/** The smallest key after `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const after = new Uint8Array(key.length + 1);
  after.set(key);
  return after;
}
