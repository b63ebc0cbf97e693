/**
 * Reads text that a user has written. Editors on Windows may add a byte order mark, and `>` in Windows
 * PowerShell writes UTF-16.
 */
import { readFileSync } from 'node:fs';

/** Returns the text as UTF-8 without a byte order mark. Bytes that begin with no such mark stay as they are. */
export function toUtf8(bytes: Buffer): Buffer {
  const mark = bytes.toString('hex', 0, 3);
  if (mark.startsWith('fffe')) return Buffer.from(new TextDecoder('utf-16le').decode(bytes));
  if (mark.startsWith('feff')) return Buffer.from(new TextDecoder('utf-16be').decode(bytes));
  return mark === 'efbbbf' ? bytes.subarray(3) : bytes;
}

/** Reads a file in UTF-8 or UTF-16. Throws the errors of the file system. */
export function readTextFile(path: string): string {
  return toUtf8(readFileSync(path)).toString();
}
