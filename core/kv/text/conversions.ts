/**
 * Byte-strings have one character for each byte, with codes 0 to 255. Text is stored as its UTF-8 bytes, so ASCII text
 * is the same string in both forms.
 */
import type { ByteString } from '../types.js';
import { escapeControl } from '../../text/safe-text.js';

/** String.fromCharCode gets the codes as arguments, and the number of arguments is limited. */
const CODES_AT_ONCE = 8192;

/** `fatal` rejects invalid bytes, so that text and bytes convert in both directions. A byte order mark is kept. */
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

export function isAscii(text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    if (text.charCodeAt(i) > 0x7f) return false;
  }
  return true;
}

/** The UTF-8 bytes of the text. A lone surrogate becomes U+FFFD, as in TextEncoder. */
export function fromText(text: string): ByteString {
  return isAscii(text) ? text : fromBytes(encoder.encode(text));
}

/** The text with these UTF-8 bytes, or null if they are not valid UTF-8. */
export function toText(bytes: ByteString): string | null {
  if (isAscii(bytes)) return bytes;
  if (!looksLikeText(bytes)) return null;
  try {
    return decoder.decode(toBytes(bytes));
  } catch {
    return null;
  }
}

/**
 * A quick check that each character has the number of bytes that its first byte says. The decoder checks the rest, but
 * needs a copy of all bytes.
 */
function looksLikeText(bytes: ByteString): boolean {
  for (let i = 0; i < bytes.length; i++) {
    const first = bytes.charCodeAt(i);
    if (first < 0x80) continue;
    if (first < 0xc2 || first > 0xf4) return false;
    const end = i + (first >= 0xf0 ? 3 : first >= 0xe0 ? 2 : 1);
    while (i < end) if ((bytes.charCodeAt(++i) & 0xc0) !== 0x80) return false;
  }
  return true;
}

export function fromBytes(bytes: Uint8Array): ByteString {
  if (bytes.length <= CODES_AT_ONCE) return charactersOf(bytes);
  const parts: string[] = [];
  for (let at = 0; at < bytes.length; at += CODES_AT_ONCE) {
    parts.push(charactersOf(bytes.subarray(at, at + CODES_AT_ONCE)));
  }
  return parts.join('');
}

export function toBytes(bytes: ByteString): Uint8Array<ArrayBuffer> {
  const out = new Uint8Array(bytes.length);
  for (let i = 0; i < bytes.length; i++) out[i] = bytes.charCodeAt(i);
  return out;
}

/** `String.fromCharCode(...bytes)` takes six times as long, because it uses an iterator. */
function charactersOf(bytes: Uint8Array): string {
  return Reflect.apply(String.fromCharCode, null, bytes) as string;
}

/** A copy of a part of a string. In V8 a part keeps the whole string in memory, and is compared several times slower. */
export function flattened(part: string): string {
  return [part.slice(0, 1), part.slice(1)].join('');
}

/** A key for use in messages: readable, and short enough for a log line. */
export function shownKey(key: ByteString): string {
  const text = toText(key);
  return text === null ? cut(`${toHex(key.slice(0, 32))} (hexadecimal)`) : shownText(text);
}

/** Text from outside for use in messages: in quotes, and without control characters that a terminal would execute. */
export function shownText(text: string): string {
  return cut(escapeControl(JSON.stringify(text.slice(0, 100))));
}

const cut = (shown: string): string => (shown.length <= 80 ? shown : `${shown.slice(0, 80)}...`);

function toHex(bytes: ByteString): string {
  return Array.from(bytes, (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0')).join('');
}
