/**
 * The steps of `recovery.ts` that concern the log, in their order: read its files (segments), refuse damage,
 * truncate a torn write, and replace the log if it lacks the last entry of the snapshot.
 */
import type { ChainPosition, LogLines, LogState, LogProgress } from '../log/log-state.js';
import type { EntryCollector } from '../log/entry-collector.js';
import { LogCache } from '../log/log-cache.js';
import { LOG, QUARANTINE, segmentPath, parseFileNumbers } from '../paths.js';
import { copyToQuarantine } from './quarantine.js';
import type { StorageRules } from '../rules.js';
import {
  readSegmentHeader,
  type BadLine,
  type LogScanner,
  type Scan,
  type SegmentFile,
  isDamaged,
} from '../log/log-scanner.js';
import { planReplacement } from '../log/segments.js';
import { damageError, perform, performAll, readFile, type Steps } from '../disk/steps.js';
import type { Owner, Identity } from '../types.js';
import { checkOwner } from './owner-checks.js';
import { syncDirectory } from '../disk/file-operations.js';

const NO_BYTES = new Uint8Array(0);

/**
 * Reads the segments one by one. Only the bytes of the last valid segment and of all later files stay in memory:
 * recovery writes that segment to a new file, and copies what it removes to quarantine/.
 */
export function* readSegments(
  names: readonly string[],
  scanner: LogScanner,
  identity: Identity,
): Steps<SegmentFile[]> {
  const firstIndexes = parseFileNumbers(names);
  if (firstIndexes.length === 0)
    throw damageError(`${LOG}/ has no log file, but a node always has at least one`);
  let files: SegmentFile[] = [];
  for (const first of firstIndexes) {
    const bytes = (yield* readFile(segmentPath(first))) ?? NO_BYTES;
    // A file that another directory wrote is not damage, and must not be truncated.
    // The operator must replace that file.
    const header = readSegmentHeader(bytes);
    if (header !== null) checkOwner(segmentPath(first), header.owner, identity);
    scanner.add({ first, bytes });
    if (scanner.scan.segments.at(-1)?.first === first)
      files = files.map((earlier) => ({ ...earlier, bytes: NO_BYTES }));
    files.push({ first, bytes: scanner.keepsEntries ? bytes : NO_BYTES });
  }
  return files;
}

/** Throws `Refused` if the log is damaged. */
export function validateLog(scan: Scan, rules: StorageRules): void {
  const { bad, synced } = scan;
  if (bad === null || !isDamaged(scan, rules)) return;
  const location = `${bad.path}, line ${bad.line}: ${bad.why}`;
  const explanation =
    synced >= bad.expected
      ? `Entry ${bad.expected} should be at or after that line, and entries up to ${synced} were synced: this is damage, not a write that a crash interrupted`
      : 'This is damage: a crash cannot cause it';
  throw damageError(`${location}. ${explanation}`);
}

/** Removes segments that a snapshot has replaced, and truncates the log at `scan.bad`, its first invalid line. */
export function* repairLog(
  files: readonly SegmentFile[],
  scan: Scan,
  rules: StorageRules,
  remarks: string[],
): Steps<void> {
  const { bad, superseded } = scan;
  for (const { first } of files.slice(0, superseded)) {
    remarks.push(`removed ${segmentPath(first)}: the snapshot replaces it`);
    yield* perform({ op: 'remove', path: segmentPath(first) });
  }
  if (superseded > 0) yield* performAll(syncDirectory(LOG, rules));
  if (bad === null) return;
  // The newest file goes first, so that a crash leaves no gap in the log.
  for (let fileNumber = files.length - 1; fileNumber >= bad.file; fileNumber--) {
    const file = files[fileNumber];
    if (file !== undefined)
      yield* truncateFile(file, fileNumber === bad.file ? bad.offset : 0, bad, rules);
  }
  remarks.push(
    `cut ${bad.path} from line ${bad.line} on (${bad.why})${bad.isCut ? '' : ': no note confirms it'}; it is kept in ${QUARANTINE}/`,
  );
}

function* truncateFile(
  { first, bytes }: SegmentFile,
  offset: number,
  bad: BadLine,
  rules: StorageRules,
): Steps<void> {
  const path = segmentPath(first);
  const explanation = bad.isCut
    ? 'These entries conflicted with the log of the leader.'
    : `No note confirms entry ${bad.expected}, so this looks like a write that a crash interrupted.`;
  const reason = `Cut from ${path} at byte ${offset} when the node started. ${bad.path}, line ${bad.line}: ${bad.why}. ${explanation}`;
  yield* copyToQuarantine(path, bytes.subarray(offset), reason, rules);
  if (offset === 0) {
    yield* performAll([{ op: 'remove', path }, ...syncDirectory(LOG, rules)]);
    return;
  }
  yield* performAll([
    { op: 'truncate', path, size: offset },
    { op: 'sync', path },
  ]);
}

interface ScannedLog {
  readonly scan: Scan;
  readonly collector: EntryCollector;
}

/** Returns the state of the log. If the log lacks the snapshot's last entry, a new log starts after the snapshot. */
export function* reconcileWithSnapshot(
  owner: Owner,
  { scan, collector }: ScannedLog,
  snapshot: ChainPosition | null,
  rules: StorageRules,
  remarks: string[],
): Steps<LogState> {
  const { base, last, segments } = scan;
  const { pieces, entries } = collector;
  if (snapshot !== null && !hasPosition({ base, pieces }, snapshot, rules)) {
    const replacement = planReplacement(owner, segments, snapshot, rules);
    yield* performAll(replacement.operations);
    remarks.push(
      `the log ended at ${last.index}: the snapshot at entry ${snapshot.index} replaces it`,
    );
    const { index } = snapshot;
    const progress = initialProgress(index, index, index);
    return {
      lines: { base: snapshot, pieces: [] },
      segments: [replacement.segment],
      markers: [],
      ...progress,
    };
  }
  const committed = Math.min(last.index, Math.max(scan.committed, snapshot?.index ?? 0));
  // The writer may start a new segment after an entry that marks a snapshot. Only the last entry can still cause that.
  const markers = entries.at(-1)?.body.kind === 'snapshot' ? [last.index] : [];
  const progress = initialProgress(last.index, committed, scan.synced);
  return { lines: { base, pieces }, segments, markers, ...progress };
}

/** Whether the log has an entry with this index, term and `chain` (the checksum of the log up to that entry). */
function hasPosition(
  { base, pieces }: LogLines,
  wanted: ChainPosition,
  rules: StorageRules,
): boolean {
  const cache = new LogCache({ base, pieces });
  const isInRange = base.index <= wanted.index && wanted.index <= cache.last.index;
  const inLog = isInRange ? cache.position(wanted.index) : null;
  return (
    !rules.snapshotReplacesLog(inLog?.term ?? null, wanted.term) && inLog?.chain === wanted.chain
  );
}

/** `noted` is the last entry that the files record as synced. */
function initialProgress(last: number, committed: number, noted: number): LogProgress {
  return {
    durable: last,
    submitted: last,
    committed,
    noted: { synced: noted, committed: Math.min(noted, committed) },
    durableAfterWrite: null,
    noteAt: null,
    now: 0,
    unsynced: false,
  };
}
