/**
 * Recovery of the log: check it, truncate entries that were never synced, and replace it by a snapshot if necessary.
 */
import type { ChainPosition, LogState, LogLines, Segment } from '../log/log-state.js';
import { LogCache } from '../log/log-cache.js';
import type { SegmentHeader } from '../log/notes-and-headers.js';
import { LOG, numberInName, QUARANTINE, segmentPath } from '../paths.js';
import { setAside } from './quarantine.js';
import type { StorageRules } from '../rules.js';
import {
  headerOf,
  type BadLine,
  type LogScanner,
  type Scan,
  type SegmentFile,
} from '../log/log-scanner.js';
import { replacement, syncDirectory } from '../log/segments.js';
import { damaged, perform, performAll, readFile, type Steps } from '../disk/steps.js';
import type { Owner } from '../types.js';

const NOTHING = new Uint8Array(0);

/**
 * Reads the segments one by one. Only the bytes from the first file with an invalid line on stay in memory, because
 * they may have to be moved to the quarantine.
 */
export function* readSegments(
  names: readonly string[],
  scanner: LogScanner,
  look: (first: number, header: SegmentHeader | null) => void,
): Steps<SegmentFile[]> {
  const found = names.map(numberInName).filter((first) => first !== null);
  if (found.length === 0) throw damaged(`${LOG}/ holds no segment, and a node always has one`);
  const files: SegmentFile[] = [];
  for (const first of found.sort((one, other) => one - other)) {
    const bytes = (yield* readFile(segmentPath(first))) ?? NOTHING;
    look(first, headerOf(bytes));
    scanner.take({ first, bytes });
    files.push({ first, bytes: scanner.scan.bad === null ? NOTHING : bytes });
  }
  return files;
}

export function validateLog(scan: Scan, rules: StorageRules): void {
  const { bad, confirmed } = scan;
  if (bad === null || !(bad.isImpossible || rules.isDamage(bad.expected, confirmed))) return;
  const place = `${bad.path}, line ${bad.line}: ${bad.why}`;
  const because =
    confirmed >= bad.expected
      ? `Entry ${bad.expected} belongs there or behind, and entries up to ${confirmed} were synced: this is damage, not a write that a crash cut short`
      : 'This is damage: no crash leaves it so';
  throw damaged(`${place}. ${because}`);
}

/** Truncates the end that was never synced, and removes segments that a snapshot has replaced. */
export function* repairLog(
  files: readonly SegmentFile[],
  scan: Scan,
  rules: StorageRules,
  remarks: string[],
): Steps<void> {
  const { bad, superseded } = scan;
  for (const { first } of files.slice(0, superseded)) {
    remarks.push(`removed ${segmentPath(first)}: the snapshot stands for it`);
    yield* perform({ op: 'remove', path: segmentPath(first) });
  }
  if (superseded > 0) yield* performAll(syncDirectory(LOG, rules));
  if (bad === null) return;
  for (let number = files.length - 1; number >= bad.file; number--) {
    const file = files[number];
    if (file !== undefined) yield* cutFile(file, number === bad.file ? bad.offset : 0, bad, rules);
  }
  remarks.push(
    `cut ${bad.path} from line ${bad.line} on (${bad.why})${bad.isCut ? '' : ': it was never synced'}; it is kept in ${QUARANTINE}/`,
  );
}

function* cutFile(
  { first, bytes }: SegmentFile,
  offset: number,
  bad: BadLine,
  rules: StorageRules,
): Steps<void> {
  const path = segmentPath(first);
  const because = bad.isCut
    ? 'They contradicted their leader, and had to go.'
    : `No note confirms entry ${bad.expected}: this was never synced, so nothing was acknowledged from it.`;
  const reason = `Cut from ${path} at byte ${offset} when the node started. ${bad.path}, line ${bad.line}: ${bad.why}. ${because}`;
  yield* setAside(path, bytes.subarray(offset), reason, rules);
  if (offset === 0) {
    yield* performAll([{ op: 'remove', path }, ...syncDirectory(LOG, rules)]);
    return;
  }
  yield* performAll([
    { op: 'truncate', path, size: offset },
    { op: 'sync', path },
  ]);
}

/**
 * The state of the recovered log. If the log does not contain the last entry of the snapshot, the snapshot replaces it.
 */
export function* settleLog(
  owner: Owner,
  scan: Scan,
  snapshot: ChainPosition | null,
  rules: StorageRules,
  remarks: string[],
): Steps<LogState> {
  const { base, last, pieces, entries, segments } = scan;
  if (snapshot !== null && !holds(scan, snapshot, rules)) {
    const replaced = replacement(owner, segments, snapshot, rules);
    yield* performAll(replaced.operations);
    remarks.push(`the log ended at ${last.index}: the snapshot of ${snapshot.index} replaces it`);
    return logState(
      { base: snapshot, pieces: [] },
      [replaced.segment],
      snapshot.index,
      snapshot.index,
      snapshot.index,
      [],
    );
  }
  const committed = Math.min(last.index, Math.max(scan.committed, snapshot?.index ?? 0));
  const markers = entries.at(-1)?.body.kind === 'snapshot' ? [last.index] : [];
  return logState({ base, pieces }, segments, last.index, committed, scan.confirmed, markers);
}

function holds({ base, pieces }: Scan, at: ChainPosition, rules: StorageRules): boolean {
  const cache = new LogCache({ base, pieces });
  const isThere = base.index <= at.index && at.index <= cache.last.index;
  const own = isThere ? cache.position(at.index) : null;
  return !rules.snapshotReplacesLog(own?.term ?? null, at.term) && own?.chain === at.chain;
}

function logState(
  lines: LogLines,
  segments: readonly Segment[],
  last: number,
  committed: number,
  noted: number,
  markers: readonly number[],
): LogState {
  return {
    lines,
    segments,
    markers,
    durable: last,
    submitted: last,
    committed,
    noted: { synced: noted, committed: Math.min(noted, committed) },
    writing: null,
    noteAt: null,
    now: 0,
    unsynced: false,
  };
}
