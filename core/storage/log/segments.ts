/**
 * Plans the disk operations that create, truncate and replace segments, which are the files of the log. `LogWriter` and
 * recovery execute these operations. The order matters: a crash between any two operations must not leave a gap in the
 * log.
 */
import type { ChainPosition, Segment } from './log-state.js';
import { encodeTruncation } from '../metadata-files.js';
import { encodeHeader } from './notes-and-headers.js';
import { CUT, LOG, segmentPath } from '../paths.js';
import type { StorageRules } from '../rules.js';
import type { DiskOperation, Owner } from '../types.js';
import { syncDirectory, replaceFile } from '../disk/file-operations.js';

/** A new segment starts at the first entry that would begin at or after this size, in bytes. */
export const SEGMENT_BYTES = 16 * 1024 * 1024;

export const lastIndexIn = (segment: Segment): number => segment.first + segment.offsets.length - 1;

export function newSegment(
  owner: Owner,
  after: ChainPosition,
): { segment: Segment; header: Uint8Array } {
  const header = encodeHeader({ owner, after });
  return { segment: { first: after.index + 1, after, size: header.length, offsets: [] }, header };
}

/**
 * Plans the removal of the entries from the index `from` on, and updates `segments` in place. Whole segments go first,
 * from the newest to the oldest, with a directory sync after each. Then the last remaining file is truncated.
 */
export function planTruncation(
  owner: Owner,
  segments: Segment[],
  from: number,
  rules: StorageRules,
): DiskOperation[] {
  const operations: DiskOperation[] = [];
  for (let last = segments.at(-1); last !== undefined; last = segments.at(-1)) {
    if (last.first < from || segments.length === 1) {
      operations.push(...truncateSegment(owner, last, from, rules));
      break;
    }
    segments.pop();
    operations.push({ op: 'remove', path: segmentPath(last.first) }, ...syncDirectory(LOG, rules));
  }
  return operations;
}

function truncateSegment(
  owner: Owner,
  segment: Segment,
  from: number,
  rules: StorageRules,
): DiskOperation[] {
  const offset = segment.offsets[from - segment.first];
  if (offset === undefined) return [];
  segment.offsets.length = from - segment.first;
  segment.size = offset;
  const path = segmentPath(segment.first);
  const operations: DiskOperation[] = [{ op: 'truncate', path, size: offset }];
  if (rules.syncsTruncation()) operations.push({ op: 'sync', path });
  if (!rules.announcesCut()) return operations;
  // The file `CUT` records the truncation first, so that recovery does not report a half-truncated file as damage.
  const writeRecord = replaceFile(CUT, encodeTruncation({ owner, from }), LOG, rules);
  return [...writeRecord, ...operations, ...finishTruncation(rules)];
}

/** Removes the truncation record, durably. Otherwise a restart would also truncate the entries written after this. */
export const finishTruncation = (rules: StorageRules): DiskOperation[] => [
  { op: 'remove', path: CUT },
  ...syncDirectory(LOG, rules),
];

/**
 * Plans an empty log that begins after `after`, the last entry of a snapshot. It removes the later segments, creates
 * the new segment, and only then removes the earlier segments. So a log without any segment is always a sign of damage.
 */
export function planReplacement(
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
  const earlier = segments.filter((old) => old.first <= after.index);
  for (const { first } of earlier) operations.push({ op: 'remove', path: segmentPath(first) });
  if (earlier.length > 0) operations.push(...syncDirectory(LOG, rules));
  return { segment, operations };
}
