/**
 * Replaces a file by renaming another one, also on Windows. There a rename fails while a reader, such as an editor,
 * has the target open. Users are meant to read a node's files, so this must not count as a disk failure.
 */
import { rename } from 'node:fs/promises';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';

const ATTEMPTS_MAX = 20;
const PAUSE_MS = 50;

/**
 * True if Windows has refused to open, replace or remove a file, as it does while another program uses it.
 * Nothing was changed.
 */
export function isFileBusy(error: unknown): boolean {
  if (process.platform !== 'win32') return false;
  const { code, syscall } = error as NodeJS.ErrnoException;
  if (syscall === 'open') return code === 'EBUSY';
  return (syscall === 'rename' || syscall === 'unlink') && (code === 'EBUSY' || code === 'EPERM');
}

/**
 * Works like `rename`, and rejects with its errors. On Windows it retries for about a second while
 * the target is in use.
 */
export async function replaceFile(from: string, to: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await rename(from, to);
      return;
    } catch (error) {
      if (!isFileBusy(error) || attempt === ATTEMPTS_MAX) throw error;
      await sleep(PAUSE_MS);
    }
  }
}
