/** The files of the log, and the operations that change them. A crash between them never leaves a gap in the log. */
import type { ChainPosition, Segment } from './log-state.js';
import { cutFile } from '../metadata-files.js';
import { headerLine } from './notes-and-headers.js';
import { CUT, LOG, segmentPath, UNFINISHED } from '../paths.js';
import type { StorageRules } from '../rules.js';
import type { DiskOperation, Owner } from '../types.js';

/** A new segment starts at the first entry that would begin at or after this size, in bytes. */
export const SEGMENT_BYTES = 16 * 1024 * 1024;

export const lastOf = (segment: Segment): number => segment.first + segment.positions.length - 1;

export function newSegment(
  owner: Owner,
  after: ChainPosition,
): { segment: Segment; header: Uint8Array } {
  const header = headerLine({ owner, after });
  return { segment: { first: after.index + 1, after, size: header.length, positions: [] }, header };
}

export const syncDirectory = (path: string, rules: StorageRules): DiskOperation[] =>
  rules.syncsDirectory() ? [{ op: 'sync-directory', path }] : [];

/**
 * Removes the entries from `from` on from `segments`. Complete segments are removed first, the newest one first, with a
 * sync of the directory after each. So a crash never leaves a gap. Then the last file is truncated. If a crash
 * interrupts that, the next start completes it.
 */
export function truncation(
  owner: Owner,
  segments: Segment[],
  from: number,
  rules: StorageRules,
): DiskOperation[] {
  const operations: DiskOperation[] = [];
  for (let last = segments.at(-1); last !== undefined; last = segments.at(-1)) {
    if (last.first < from || segments.length === 1) {
      operations.push(...cut(owner, last, from, rules));
      break;
    }
    segments.pop();
    operations.push({ op: 'remove', path: segmentPath(last.first) }, ...syncDirectory(LOG, rules));
  }
  return operations;
}

function cut(owner: Owner, segment: Segment, from: number, rules: StorageRules): DiskOperation[] {
  const position = segment.positions[from - segment.first];
  if (position === undefined) return [];
  segment.positions.length = from - segment.first;
  segment.size = position;
  const path = segmentPath(segment.first);
  const operations: DiskOperation[] = [{ op: 'truncate', path, size: position }];
  if (rules.syncsTruncation()) operations.push({ op: 'sync', path });
  if (!rules.announcesCut()) return operations;
  const announcement = replaceFile(CUT, cutFile({ owner, from }), LOG, rules);
  return [...announcement, ...operations, ...endOfCut(rules)];
}

/**
 * The cut file must be removed durably before the next write. Otherwise a restart would also remove the new entries.
 */
export const endOfCut = (rules: StorageRules): DiskOperation[] => [
  { op: 'remove', path: CUT },
  ...syncDirectory(LOG, rules),
];

/**
 * Starts the log again after a snapshot. The segments after the snapshot are removed first, the newest one first. The
 * new segment is created before the old ones are removed. So a log without any segment is always a sign of damage.
 */
export function replacement(
  owner: Owner,
  segments: readonly Segment[],
  after: ChainPosition,
  rules: StorageRules,
): { segment: Segment; operations: DiskOperation[] } {
  const { segment, header } = newSegment(owner, after);
  const operations: DiskOperation[] = [];
  for (const { first } of segments.filter((old) => old.first > after.index).reverse()) {
    operations.push({ op: 'remove', path: segmentPath(first) }, ...syncDirectory(LOG, rules));
  }
  operations.push(...replaceFile(segmentPath(segment.first), header, LOG, rules));
  const before = segments.filter((old) => old.first <= after.index);
  for (const { first } of before) operations.push({ op: 'remove', path: segmentPath(first) });
  if (before.length > 0) operations.push(...syncDirectory(LOG, rules));
  return { segment, operations };
}

export const newFile = (path: string, data: Uint8Array): DiskOperation[] => [
  { op: 'write-file', path, data },
  { op: 'sync', path },
];

/** Writes the next part of a file, at `offset`. The first part creates the file. */
export const writePart = (path: string, offset: number, data: Uint8Array): DiskOperation =>
  offset === 0 ? { op: 'write-file', path, data } : { op: 'append', path, size: offset, data };

/** Gives a complete file its final name in `directory` (rule 32). */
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

/** Replaces a file atomically (rule 32): write, sync, rename, sync the directory. */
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
