/**
 * The history of the prompt, in its own file. Only its owner can read the file, because it contains keys and values.
 * The newest line is last. Lines with a password are left out.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { DIRECTORY_MODE } from '../../../../runtime/config/index.js';
import { writeAtomically } from '../../../../runtime/lifecycle/atomic-file.js';
import { mayHavePassword } from './shell-words.js';

/** Newest first, as node:readline expects it. Empty if there is no file. */
export function readHistory(file: string): string[] {
  try {
    const lines = readFileSync(file, 'utf8').split('\n');
    return lines.filter((line) => line !== '').reverse();
  } catch {
    return [];
  }
}

/** Returns the error instead of throwing it, because the prompt also works without a history; null: saved. */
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
