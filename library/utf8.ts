/** Turns keys and values into text, for JSON and for error messages. Their bytes need not be valid UTF-8. */
import { escapeControl } from '#core/text/safe-text.js';

/** It throws for invalid bytes. Despite its name, `ignoreBOM` keeps a byte order mark in the text. */
export const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Decodes UTF-8. Returns null if the bytes are not valid UTF-8. */
export function decodeUtf8(bytes: Uint8Array): string | null {
  try {
    return UTF8.decode(bytes);
  } catch {
    return null;
  }
}

/** Returns `{ name: text }` for JSON output, or `{ name64: base64 }` if the bytes are not UTF-8. */
export function bytesJson(name: string, bytes: Uint8Array): Record<string, string> {
  const text = decodeUtf8(bytes);
  if (text !== null) return { [name]: text };
  return { [`${name}64`]: Buffer.from(bytes).toString('base64') };
}

/** Names a key in an error message. */
export const describeKey = (key: Buffer): string =>
  `the key ${escapeControl(JSON.stringify(decodeUtf8(key) ?? key.toString('hex')))}`;
