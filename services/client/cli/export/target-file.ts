/** The file of `export --to`. A program may read it at any moment, so it is only ever replaced as a whole. */
import { readFileSync, statSync } from 'node:fs';
import { AtomicFile, WriteFailed } from '#runtime/lifecycle/atomic-file.js';
import { refuseMountedFile } from '#runtime/lifecycle/mount-point.js';
import { followLinks } from '../symbolic-links.js';

/** Follows a symbolic link. The new file gets the mode and the owner of the old one. Throws `WriteFailed`. */
export function openTarget(path: string): AtomicFile {
  const like = orWriteFailed(path, () => statSync(path, { throwIfNoEntry: false }));
  return new AtomicFile(followLinks(path), like && { like });
}

/**
 * Returns false, and leaves the file alone, if it has these bytes already. Otherwise it calls `beforeChange` just
 * before it replaces the file. Throws `WriteFailed`.
 */
export function updateTarget(path: string, bytes: Buffer, beforeChange?: () => void): boolean {
  const isCurrent = orWriteFailed(path, () => {
    // Otherwise the mistake would show only at the next change.
    refuseMountedFile(followLinks(path));
    const stats = statSync(path, { throwIfNoEntry: false });
    return stats?.isFile() && stats.size === bytes.length && readFileSync(path).equals(bytes);
  });
  if (isCurrent === true) return false;
  const file = openTarget(path);
  try {
    file.write(bytes);
    beforeChange?.();
    file.commit();
  } finally {
    file.abandon();
  }
  return true;
}

function orWriteFailed<Result>(path: string, step: () => Result): Result {
  try {
    return step();
  } catch (error) {
    throw new WriteFailed(path, error);
  }
}
