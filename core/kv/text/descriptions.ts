/** Keys and values in texts for people. */
import { toBase64 } from './base64.js';
import { shownKey, toText } from './conversions.js';
import { readableKey, readableValue } from './readable-bytes.js';
import type { ByteString, KeyRange, Refused } from '../types.js';

/** Longer values are cut. Bytes. */
const VALUE_SHOWN_MAX = 60;

/** Escaped as in keys.txt. */
export function describeValue(value: ByteString): string {
  if (value.length <= VALUE_SHOWN_MAX) return readableValue(value);
  // A cut inside a character would make the text look like binary data.
  let end = VALUE_SHOWN_MAX;
  while (end > VALUE_SHOWN_MAX - 3 && (value.charCodeAt(end) & 0xc0) === 0x80) end--;
  return `${readableValue(value.slice(0, end).replace(/ +$/, ''))}... (${value.length} bytes)`;
}

/** Escaped as in keys.txt. */
export function describeKeys({ key, end }: KeyRange): string {
  if (end === null) return readableKey(key);
  if (end === '\0') return key === '\0' ? 'all keys' : `the keys from ${readableKey(key)} on`;
  const afterPrefix = key.slice(0, -1) + String.fromCharCode(key.charCodeAt(key.length - 1) + 1);
  return end === afterPrefix
    ? `the keys with the prefix ${readableKey(key)}`
    : `the keys from ${readableKey(key)} to before ${readableKey(end)}`;
}

/** For the audit log. Everybody can cause refusals, so their keys are cut. */
export function auditedKeys({ key, end }: KeyRange, refused: Refused | null): string {
  const textOf = refused === null ? wholeKey : shownKey;
  if (end === null) return textOf(key);
  return `${textOf(key)} to ${end === '\0' ? 'the end' : textOf(end)}`;
}

function wholeKey(key: ByteString): string {
  const text = toText(key);
  return text === null ? `${toBase64(key)} (base64)` : JSON.stringify(text);
}
