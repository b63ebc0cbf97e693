/**
 * Fences off the previous owner of a data directory. A node calls it when it takes over the lock from a process
 * that has stopped renewing it, but may still be alive.
 */
import { copyFile, open, readdir, rename } from 'node:fs/promises';
import path from 'node:path';
import { syncDirectory } from './disk.js';

/**
 * Replaces each segment of the log by a copy. Another process that owned the directory may have been paused in the
 * middle of a write. When it continues, it writes to its open file, which no longer has a name, instead of the copy.
 */
export async function detachLog(directory: string): Promise<void> {
  const log = path.join(directory, 'log');
  const names = await readdir(log).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  });
  for (const name of names.filter((file) => file.endsWith('.jsonl'))) {
    const copy = path.join(log, `${name}.tmp`);
    await copyFile(path.join(log, name), copy);
    const file = await open(copy, 'r+');
    try {
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(copy, path.join(log, name));
  }
  if (names.length > 0) await syncDirectory(log);
}
