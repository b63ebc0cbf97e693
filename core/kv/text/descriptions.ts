/**
 * Formats keys and values for people: for `relevo inspect`, for error messages, and for the audit log. Clients choose
 * these bytes, so the bytes are escaped, and usually truncated.
 */
import { toBase64 } from './base64.js';
import { toText, toBytes } from './conversions.js';
import { readableKey, readableValue } from './readable-bytes.js';
import type { ByteString, KeyRange, Refused } from '../types.js';
import { asPrefix } from '../data/key-range.js';
import { quoteText } from '../../text/safe-text.js';

/** Longer values are truncated in a description. */
const VALUE_BYTES_MAX = 60;
/** A longer key that is not UTF-8 is truncated in a message. */
const HEX_BYTES_MAX = 32;
/** Longer keys are truncated in the audit log, so that one key cannot fill the line of a transaction. */
const AUDITED_KEY_BYTES_MAX = 512;

const CONTINUATION_BYTES_MAX = 3;
const isUtf8Continuation = (byte: number): boolean => (byte & 0xc0) === 0x80;

/** Returns the start of a value, escaped as in keys.txt. */
export function describeValue(value: ByteString): string {
  if (value.length <= VALUE_BYTES_MAX) return readableValue(value);
  return `${readableValue(firstBytes(value, VALUE_BYTES_MAX).replace(/ +$/, ''))}... (${value.length} bytes)`;
}

/** Does not cut inside a character, because the text would then look like binary data. */
function firstBytes(bytes: ByteString, lengthMax: number): ByteString {
  let end = lengthMax;
  while (end > lengthMax - CONTINUATION_BYTES_MAX && isUtf8Continuation(bytes.charCodeAt(end)))
    end--;
  return bytes.slice(0, end);
}

/** Describes a key or a range in words. The keys are escaped as in keys.txt. */
export function describeKeys({ key, end }: KeyRange): string {
  if (end === null) return readableKey(key);
  if (end === '\0') return key === '\0' ? 'all keys' : `the keys from ${readableKey(key)} on`;
  return asPrefix({ key, end }) !== null
    ? `the keys with the prefix ${readableKey(key)}`
    : `the keys from ${readableKey(key)} to before ${readableKey(end)}`;
}

/**
 * Describes a range for the audit log. Anyone can cause refusals, so the keys of refused requests are cut shorter, to
 * keep the log small.
 */
export function describeForAudit({ key, end }: KeyRange, refused: Refused | null): string {
  const quote = refused === null ? quoteAuditedKey : quoteKey;
  if (end === null) return quote(key);
  return `${quote(key)} to ${end === '\0' ? 'the end' : quote(end)}`;
}

function quoteAuditedKey(key: ByteString): string {
  if (key.length > AUDITED_KEY_BYTES_MAX)
    return `${quoteAuditedKey(firstBytes(key, AUDITED_KEY_BYTES_MAX))}... (${key.length} bytes)`;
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
