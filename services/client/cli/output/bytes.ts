/** Converts keys and values between the text of the command line and the bytes of the store. */
import { printableLine } from '#core/text/safe-text.js';
import { UsageError } from '../exit-code.js';
import { decodeUtf8 } from '#library/utf8.js';

/** Encodes the argument as UTF-8, or decodes it from base64. Throws a UsageError for invalid base64. */
export function parseBytes(argument: string, isBase64: boolean): Uint8Array {
  if (!isBase64) return new TextEncoder().encode(argument);
  const bytes = Buffer.from(argument, 'base64');
  // Node skips invalid characters silently, so the bytes are encoded again and compared.
  if (bytes.toString('base64').replaceAll('=', '') !== argument.replaceAll('=', '')) {
    throw new UsageError(
      `"${argument}" is not valid base64; encode it, or remove --key64 or --value64`,
    );
  }
  return new Uint8Array(bytes);
}

/**
 * Formats a key or value as one line that is unambiguous and safe for a terminal. Control characters, and bytes that
 * are not UTF-8, appear as \n, \t, \r, \xNN or \u{N}. A backslash appears as \\.
 */
export function formatBytes(bytes: Uint8Array): string {
  const text = decodeUtf8(bytes);
  const escaped = (text ?? Buffer.from(bytes).toString('latin1')).replaceAll('\\', '\\\\');
  if (text !== null) return printableLine(escaped);
  return printableLine(
    escaped.replace(/[\x80-\xff]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16)}`),
  );
}

/** Returns the smallest key that sorts after `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const after = new Uint8Array(key.length + 1);
  after.set(key);
  return after;
}
