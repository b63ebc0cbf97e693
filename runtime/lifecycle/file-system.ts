/** Says whether a file system can keep the data of a node, and how much room it has. */
import { existsSync, type StatsFs } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { syncDirectory } from './atomic-file.js';

/** Returns the directory, or its nearest parent that exists. */
export function findExistingDirectory(directory: string): string {
  let found = directory;
  while (!existsSync(found) && dirname(found) !== found) found = dirname(found);
  return found;
}

/**
 * Returns why a node must not keep its data in `directory`, which need not exist, or null. Without the sync of a
 * directory, a power cut can lose a new file of the log or a vote. Throws if the sync fails for another reason.
 */
export function directorySyncProblem(directory: string): string | null {
  try {
    if (syncDirectory(findExistingDirectory(resolve(directory)))) return null;
  } catch (error) {
    // The callers have better advice for a directory that cannot be opened.
    if ((error as NodeJS.ErrnoException).syscall === 'open') return null;
    throw error;
  }
  return `${directory} is on a file system that cannot sync a directory, such as a shared folder of a virtual machine`;
}

/**
 * Converts the answer of `statfs` to bytes. It counts blocks of `frsize`, which older releases of Node do not report.
 * `bsize` is the best size of a transfer: mostly the same, but 256 times as much on virtiofs.
 */
export function diskSpace(
  stats: Pick<StatsFs, 'bavail' | 'blocks' | 'bsize'> & { readonly frsize?: number },
): { readonly freeBytes: number; readonly totalBytes: number } {
  const blockBytes = stats.frsize || stats.bsize;
  return { freeBytes: stats.bavail * blockBytes, totalBytes: stats.blocks * blockBytes };
}
