/**
 * Replaces a file by renaming another one, also on Windows. There a rename fails while a reader, such as an editor, has the
 * target open. Users are meant to read a node's files, so this must not count as a disk failure.
 */
import { rename } from 'node:fs/promises';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';

const ATTEMPTS_MAX = 20;
const PAUSE_MS = 50;

/** Works like `rename`, and rejects with its errors. On Windows it retries for about a second while the target is in use. */
export async function replaceFile(from: string, to: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await rename(from, to);
      return;
    } catch (error) {
      const isBusy =
        process.platform === 'win32' && (error as NodeJS.ErrnoException).code === 'EPERM';
      if (!isBusy || attempt === ATTEMPTS_MAX) throw error;
      await sleep(PAUSE_MS);
    }
  }
}
