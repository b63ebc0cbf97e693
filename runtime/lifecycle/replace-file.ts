import { rename } from 'node:fs/promises';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';

const ATTEMPTS_MAX = 20;
const PAUSE_MS = 50;

/** Like `rename`, with its errors. Windows refuses while a reader has the target open, so there it retries for a second. */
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
