/**
 * The sequences of disk operations that write a file so that it survives a crash. The log, the snapshots, the vote and
 * recovery all use these sequences. The functions only return the operations, and the caller submits them in order.
 */
import type { StorageRules } from '../rules.js';
import type { DiskOperation } from '../types.js';
import { UNFINISHED } from '../paths.js';

/** Syncs a directory. A new, renamed or removed file name is durable only after this sync. */
export const syncDirectory = (path: string, rules: StorageRules): DiskOperation[] =>
  rules.syncsDirectory() ? [{ op: 'sync-directory', path }] : [];

/** Writes and syncs a file. The caller must also sync its directory. */
export const newFile = (path: string, data: Uint8Array): DiskOperation[] => [
  { op: 'write-file', path, data },
  { op: 'sync', path },
];

/** Writes the next part of a file, at `offset`. The first part creates the file. */
export const writePart = (path: string, offset: number, data: Uint8Array): DiskOperation =>
  offset === 0 ? { op: 'write-file', path, data } : { op: 'append', path, size: offset, data };

/**
 * The number of bytes between two syncs. One large sync at the end would delay the syncs of the log on the same disk.
 */
const SYNC_BYTES = 8 * 1024 * 1024;

/** Syncs a large file from time to time. The bytes [start, end) were just written. */
export const syncOnTheWay = (path: string, start: number, end: number): DiskOperation[] =>
  Math.floor(start / SYNC_BYTES) === Math.floor(end / SYNC_BYTES) ? [] : [{ op: 'sync', path }];

/** Gives a complete file its final name in `directory`. */
export const finishFile = (
  unfinished: string,
  path: string,
  directory: string,
  rules: StorageRules,
): DiskOperation[] => [
  ...(rules.syncsBeforeRename() ? [{ op: 'sync', path: unfinished } as const] : []),
  { op: 'rename', from: unfinished, to: path },
  ...syncDirectory(directory, rules),
];

/** Replaces a file atomically (rule 32 in core/raft/README.md): write, sync, rename, sync the directory. */
export function replaceFile(
  path: string,
  data: Uint8Array,
  directory: string,
  rules: StorageRules,
): DiskOperation[] {
  const unfinished = path + UNFINISHED;
  return [
    { op: 'write-file', path: unfinished, data },
    ...finishFile(unfinished, path, directory, rules),
  ];
}
