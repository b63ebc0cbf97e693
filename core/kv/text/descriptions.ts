/**
 * Formats keys and values for people: for `relevo inspect`, for error messages, and for the audit log. Clients choose
 * these bytes, so they are escaped, and usually truncated.
 */
import { toBase64 } from './base64.js';
import { toText, toBytes } from './conversions.js';
import { readableKey, readableValue } from './readable-bytes.js';
import type { ByteString, KeyRange, Refused } from '../types.js';
import { asPrefix } from '../data/key-range.js';
import { escapeControl } from '../../text/safe-text.js';

/** Longer values are truncated in a description. */
const VALUE_BYTES_MAX = 60;
/** Longer keys and names are truncated in a message. */
const QUOTED_LENGTH_MAX = 80;
const HEX_BYTES_MAX = 32;

const CONTINUATION_BYTES_MAX = 3;
const isUtf8Continuation = (byte: number): boolean => (byte & 0xc0) === 0x80;

/** Returns the start of a value, escaped as in keys.txt. */
export function describeValue(value: ByteString): string {
  if (value.length <= VALUE_BYTES_MAX) return readableValue(value);
  // A cut inside a character would make the text look like binary data.
  let end = VALUE_BYTES_MAX;
  while (
    end > VALUE_BYTES_MAX - CONTINUATION_BYTES_MAX &&
    isUtf8Continuation(value.charCodeAt(end))
  )
    end--;
  return `${readableValue(value.slice(0, end).replace(/ +$/, ''))}... (${value.length} bytes)`;
}

/** Describes a key or a range in words. The keys are escaped as in keys.txt. */
export function describeKeys({ key, end }: KeyRange): string {
  if (end === null) return readableKey(key);
  if (end === '\0') return key === '\0' ? 'all keys' : `the keys from ${readableKey(key)} on`;
  return asPrefix({ key, end }) !== null
    ? `the keys with the prefix ${readableKey(key)}`
    : `the keys from ${readableKey(key)} to before ${readableKey(end)}`;
}

/** Describes a range for the audit log. Anyone can cause refusals, so their keys are truncated to keep the log small. */
export function describeForAudit({ key, end }: KeyRange, refused: Refused | null): string {
  const quote = refused === null ? quoteFullKey : quoteKey;
  if (end === null) return quote(key);
  return `${quote(key)} to ${end === '\0' ? 'the end' : quote(end)}`;
}

function quoteFullKey(key: ByteString): string {
  const text = toText(key);
  return text === null ? `${toBase64(key)} (base64)` : JSON.stringify(text);
}

/** Formats a key for a message. A key that is not UTF-8 is written in hexadecimal. */
export function quoteKey(key: ByteString): string {
  const text = toText(key);
  if (text !== null) return quoteText(text);
  const bytes = [...toBytes(key.slice(0, HEX_BYTES_MAX))];
  return `${bytes.map((byte) => byte.toString(16).padStart(2, '0')).join('')} (hexadecimal)`;
}

/** Quotes untrusted text for a message, and escapes the control characters that a terminal would execute. */
export function quoteText(text: string): string {
  const quoted = escapeControl(JSON.stringify(text.slice(0, QUOTED_LENGTH_MAX)));
  return quoted.length <= QUOTED_LENGTH_MAX ? quoted : `${quoted.slice(0, QUOTED_LENGTH_MAX)}...`;
}
