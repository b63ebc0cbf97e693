/**
 * Turns the bytes that a user has written into text. Editors on Windows may add a byte order mark, and `>` in Windows
 * PowerShell writes UTF-16. The mark names the encoding, and `TextDecoder` removes it. Without a mark, text is UTF-8.
 */
import { readFileSync } from 'node:fs';

const UTF16_MARKS: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' };

const encodingOf = (bytes: Buffer): string => UTF16_MARKS[bytes.toString('hex', 0, 2)] ?? 'utf-8';

/** What `decodeText` puts in the place of an invalid byte, such as an umlaut in Windows-1252. */
export const REPLACED = '\uFFFD';

/** The caller must not store a part of the text that has `REPLACED`. */
export const decodeText = (bytes: Buffer): string =>
  new TextDecoder(encodingOf(bytes)).decode(bytes);

/** Returns null if any byte is invalid. */
export function decodeStrictly(bytes: Buffer): string | null {
  try {
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
  } catch {
    return null;
  }
}

/** For formats that may have any bytes. It converts UTF-16, and removes the mark. Returns null for broken UTF-16. */
export function toUtf8(bytes: Buffer): Buffer | null {
  if (encodingOf(bytes) === 'utf-8')
    return bytes.toString('hex', 0, 3) === 'efbbbf' ? bytes.subarray(3) : bytes;
  const text = decodeStrictly(bytes);
  return text === null ? null : Buffer.from(text);
}

/** Reads a file in UTF-8 or UTF-16. Throws the errors of the file system. */
export const readTextFile = (path: string): string => decodeText(readFileSync(path));
