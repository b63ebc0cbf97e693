/**
 * Saves the lines of the prompt in a file, newest last, so that the next prompt can recall them. Only the file's owner
 * can read it, because it contains keys and values. Lines with a password are left out.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { DIRECTORY_MODE } from '#runtime/config/index.js';
import { writeAtomically } from '#runtime/lifecycle/atomic-file.js';
import { mayHavePassword } from './shell-words.js';

/** Returns the lines with the newest first, as node:readline expects. The list is empty if the file cannot be read. */
export function readHistory(file: string): string[] {
  try {
    const lines = readFileSync(file, 'utf8').split('\n');
    return lines.filter((line) => line !== '').reverse();
  } catch {
    return [];
  }
}

/** Returns null on success, or the error message. It does not throw, because the prompt works without a history. */
export function saveHistory(file: string, newestFirst: readonly string[]): string | null {
  try {
    mkdirSync(dirname(file), { recursive: true, mode: DIRECTORY_MODE });
    const content = newestFirst
      .filter((line) => !mayHavePassword(line))
      .map((line) => `${line}\n`)
      .reverse();
    writeAtomically({ path: file, text: content.join('') });
    return null;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}
