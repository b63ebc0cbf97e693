/**
 * Base64 (RFC 4648, section 4, with padding) for the binary keys and values in the log and in snapshots. Decoding is
 * strict, so each byte string has exactly one text. `btoa` and `atob` are a hundred times as fast as a loop in
 * JavaScript, which would block the process for a value of a megabyte.
 */
import type { ByteString } from '../types.js';

/** The digits that may come before one `=`, and before two: their unused bits are 0. */
const BEFORE_ONE = 'AEIMQUYcgkosw048';
const BEFORE_TWO = 'AQgw';

export function toBase64(bytes: ByteString): string {
  return btoa(bytes);
}

/** Returns the bytes, or null if `toBase64` cannot produce this text. */
export function fromBase64(text: string): ByteString | null {
  if (text.length % 4 !== 0) return null;
  const bytes = tryDecode(text);
  // `atob` also accepts white space, and unused bits at the end that are not 0. This code rejects both.
  const padding = countPadding(text);
  if (bytes === null || bytes.length !== (text.length / 4) * 3 - padding) return null;
  if (padding === 0) return bytes;
  const lastDigit = text.charAt(text.length - 1 - padding);
  return (padding === 1 ? BEFORE_ONE : BEFORE_TWO).includes(lastDigit) ? bytes : null;
}

function tryDecode(text: string): ByteString | null {
  try {
    return atob(text);
  } catch {
    return null;
  }
}

function countPadding(text: string): number {
  if (text.endsWith('==')) return 2;
  return text.endsWith('=') ? 1 : 0;
}
