/** Writes a client's key for an event. A key may be long or binary, or forge a part of the log line. */
import { escapeControl } from '../text/safe-text.js';

/** A longer key keeps its beginning and its end, because many keys differ only at the beginning or only at the end. */
const CHARS_MAX = 48;
/** A character has at most 4 bytes in UTF-8. */
const END_BYTES = 4 * CHARS_MAX;
// The bundler escapes strings, but not patterns. A literal ellipsis here would make V8 store the
// whole bundle as UTF-16.
const PLAIN = /^[\p{L}\p{N}_./:@=+\u2026-]+$/u;
const REPLACEMENT_CHARACTER = '\ufffd';
const UTF8 = new TextDecoder('utf-8', { ignoreBOM: true });

/**
 * Returns a short line without control characters. `key` is a byte string. An unusual key gets quotes, as in JSON,
 * and invalid UTF-8 becomes hex.
 */
export function formatKey(key: string): string {
  // Only the ends of a long key are converted. `shorten` removes the place where the two ends meet.
  const ends = key.length > 2 * END_BYTES ? key.slice(0, END_BYTES) + key.slice(-END_BYTES) : key;
  const text = shorten(UTF8.decode(Uint8Array.from(ends, (byte) => byte.charCodeAt(0))));
  if (text.includes(REPLACEMENT_CHARACTER)) return `0x${shorten(ends.replace(/./gs, toHex))}`;
  return PLAIN.test(text) ? text : escapeControl(JSON.stringify(text));
}

const toHex = (byte: string): string => byte.charCodeAt(0).toString(16).padStart(2, '0');

function shorten(text: string): string {
  const half = CHARS_MAX / 2;
  return text.length <= CHARS_MAX ? text : `${text.slice(0, half)}…${text.slice(-half)}`;
}
