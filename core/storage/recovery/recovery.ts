/**
 * Recovers a data directory at the start of a node, in two phases. FORMAT.md describes the cases.
 * 1. `readAndCheck` reads and checks all files, and changes nothing. So a directory that it refuses stays as it was.
 * 2. `repair` removes what a crash has left behind, and syncs everything else before the node sends messages.
 */
import { matchesCluster } from '../../identity/cluster-id.js';
import { logIndex, term, type SnapshotMeta } from '../../raft/index.js';
import { NO_READER, SnapshotReader, type SnapshotContents } from '../snapshot/snapshot-file.js';
import {
  readTruncation,
  readIdentity,
  readVote,
  type Truncation,
  checkCommitted,
} from '../metadata-files.js';
import { checkCluster, checkOwner, loadSnapshotHeader, printableId } from './owner-checks.js';
import {
  snapshotPath,
  COMMITTED,
  CUT,
  SNAPSHOTS,
  IDENTITY,
  LOG,
  numberInName,
  PARTIAL,
  QUARANTINE,
  RESTORING,
  segmentPath,
  UNFINISHED,
  VOTE,
  parseFileNumbers,
} from '../paths.js';
import { checkFormat, checkLayout, refuseFormat } from '../other-format.js';
import { moveToQuarantine } from './quarantine.js';
import { RULES, type StorageRules } from '../rules.js';
import { EntryCollector } from '../log/entry-collector.js';
import type { LineReader } from '../log/evicted-lines.js';
import { validateLog, repairLog, readSegments, reconcileWithSnapshot } from './log-recovery.js';
import { copyLastSegment } from './last-segment.js';
import { LogScanner, type Scan, type SegmentFile } from '../log/log-scanner.js';
import { LINE_FEED } from '../sealed-line.js';
import { finishTruncation } from '../log/segments.js';
import {
  damageError,
  listDirectory,
  perform,
  performAll,
  readFile,
  readParts,
  Refused,
  RESTORE_ADVICE,
  type Steps,
} from '../disk/steps.js';
import type {
  Blank,
  ExpectedIdentity,
  Identity,
  Recovered,
  Refusal,
  StateReader,
} from '../types.js';

/** Every line in a log begins with these two characters. */
const OPENING_BRACE = 0x7b;
const QUOTE = 0x22;

const BLANK: Blank = { code: 'blank', message: 'the directory has no data of a node yet' };

/** The names in the data directory, and in its two subdirectories. */
type FileNames = Record<'root' | 'log' | 'snapshots', readonly string[]>;

/** The contents of a directory that has passed all checks. */
interface CheckedDirectory {
  readonly names: FileNames;
  readonly identity: Identity;
  readonly vote: Recovered['vote'];
  readonly snapshots: FoundSnapshots;
  readonly files: readonly SegmentFile[];
  readonly scan: Scan;
  /** The truncation of the log that a crash has interrupted, or null. */
  readonly truncation: Truncation | null;
}

/**
 * Recovers the directory, or returns why it cannot be used. `reader` receives the lines of the snapshot. With `disk`,
 * older lines of the log are read again on demand, instead of staying in memory.
 */
export function* recover(
  expected: ExpectedIdentity,
  rules: StorageRules = RULES,
  reader: StateReader = NO_READER,
  disk?: LineReader,
): Steps<Recovered | Refusal | Blank> {
  try {
    const collector = new EntryCollector(disk, reader.isReadEarly);
    const directory = yield* readAndCheck(expected, rules, reader, collector);
    if (directory === 'blank') return BLANK;
    return yield* repair(directory, collector, expected.name, rules);
  } catch (error) {
    if (error instanceof Refused) return error.refusal;
    throw error;
  }
}

/** Runs only the checks of `recover`, and keeps no entries. Returns null if the directory has data and passes them. */
export function* dryRunRecovery(expected: ExpectedIdentity): Steps<Refusal | Blank | null> {
  try {
    const directory = yield* readAndCheck(expected, RULES, NO_READER, null);
    return directory === 'blank' ? BLANK : null;
  } catch (error) {
    if (error instanceof Refused) return error.refusal;
    throw error;
  }
}

/** The first phase. It yields only `list` and `read` operations. Throws `Refused` if the node must not start. */
function* readAndCheck(
  expected: ExpectedIdentity,
  rules: StorageRules,
  reader: StateReader,
  collector: EntryCollector | null,
): Steps<CheckedDirectory | 'blank'> {
  const root = yield* listDirectory('.');
  checkLayout(root);
  checkNoUnfinishedRestore(root);

  // This file must be read before the log, because `inspect` also checks a running node. In the other order:
  // 1. The scan finds that the log ends at entry 10.
  // 2. The node appends and commits entry 11, and records that in this file.
  // 3. `checkCommitted` reports that the intact log has lost an entry.
  const committedBytes = root.includes(COMMITTED) ? yield* readFile(COMMITTED) : null;
  const names = {
    root,
    log: yield* listDirectory(LOG),
    snapshots: yield* listDirectory(SNAPSHOTS),
  };

  const identity = yield* recoverIdentity(expected, names);
  if (identity === 'blank') return 'blank';
  const vote = yield* recoverVote(identity, names);
  const snapshots = yield* findSnapshot(names.snapshots, reader);

  const record = yield* readTruncationRecord();
  const truncation = record.state === 'valid' ? record.truncation : null;
  const scanner = new LogScanner({
    snapshot: snapshots.newest?.header.at ?? null,
    truncationFrom: truncation?.from ?? null,
    collector,
    stateReader: reader,
  });
  const files = yield* readSegments(names.log, scanner, identity);
  const { scan } = scanner;

  yield* checkSnapshotOwners(identity, snapshots);
  checkTruncationRecord(record, identity);
  validateLog(scan, rules);
  checkSnapshotFitsLog(snapshots, scan);
  const last = Math.max(scan.last.index, snapshots.newest?.meta.index ?? 0);
  if (committedBytes !== null) checkCommitted(committedBytes, identity, last);

  return { names, identity, vote, snapshots, files, scan, truncation };
}

/** The second phase. `collector` has the entries that the first phase has read. */
function* repair(
  { names, identity, vote, snapshots, files, scan, truncation }: CheckedDirectory,
  collector: EntryCollector,
  nodeName: string,
  rules: StorageRules,
): Steps<Recovered> {
  const snapshot = snapshots.newest?.meta ?? null;
  const position = snapshots.newest?.header.at ?? null;
  const remarks: string[] = [];
  if (identity.name !== nodeName) {
    remarks.push(`the node is called ${nodeName} now; its directory was made for ${identity.name}`);
  }

  // This comes first, because the next step needs room.
  yield* removeTempFiles(names);

  // The repairs rely on files that a killed process or a failed sync may have left only in the page cache.
  yield* copyLastSegment(files, scan, rules);
  yield* syncAll([], files, snapshot);

  yield* repairLog(files, scan, rules, remarks);
  if (truncation !== null) yield* performAll(finishTruncation(rules));
  const log = yield* reconcileWithSnapshot(identity, { scan, collector }, position, rules, remarks);
  yield* removeUnusedSnapshots(snapshots, rules, remarks);

  // The node treats everything that it has recovered as durable.
  yield* syncAll([IDENTITY, VOTE], log.segments, snapshot);

  const { base } = log.lines;
  return {
    identity,
    vote,
    // If the snapshot has replaced the log, no lines remain, and the scanned entries are obsolete.
    entries: log.lines.pieces.length === 0 ? [] : collector.entries,
    base: { index: logIndex(base.index), term: term(base.term) },
    commitIndex: logIndex(log.committed),
    snapshot,
    snapshotHash: snapshots.newest?.hash ?? null,
    remarks,
    log,
  };
}

function checkNoUnfinishedRestore(root: readonly string[]): void {
  if (!root.includes(RESTORING)) return;
  throw new Refused({
    code: 'unfinished-restore',
    message: `${RESTORING}: a restore of this directory has failed or was interrupted. Run relevo restore again. Only if another node has the data, delete the directory instead.`,
  });
}

/** Returns the identity if it is the expected one. Otherwise the directory is blank, or is refused if it has data. */
function* recoverIdentity(expected: ExpectedIdentity, names: FileNames): Steps<Identity | 'blank'> {
  const bytes = yield* readFile(IDENTITY);
  const identity = bytes && decodeIdentity(bytes);
  const mismatch = identity && identityMismatch(identity, expected);
  if (identity !== null && mismatch === null) return identity;

  // A directory that has never had a term or an entry has no data to protect, so a node with other settings may take
  // the directory over.
  const fileWithData = yield* findFileWithData(names);
  if (fileWithData === null) return 'blank';
  throw mismatch ?? damageError(`${IDENTITY} is missing beside ${fileWithData}`);
}

/** Returns a file with a snapshot, an entry or a term, or null if there is none. */
function* findFileWithData({ log, snapshots }: FileNames): Steps<string | null> {
  const snapshotName = snapshots.find((name) => numberInName(name) !== null);
  const segments = log.filter((name) => numberInName(name) !== null);
  let fileWithData = snapshotName === undefined ? null : `${SNAPSHOTS}/${snapshotName}`;

  for (const name of segments) {
    const bytes = yield* readFile(`${LOG}/${name}`);
    checkFormat(`${LOG}/${name}`, bytes);
    if (bytes !== null && holdsMoreThanHeader(bytes)) fileWithData ??= `${LOG}/${name}`;
  }

  const vote = yield* readFile(VOTE);
  if (vote !== null && readVote(vote)?.vote.term !== 0) fileWithData ??= VOTE;
  return fileWithData;
}

/**
 * Returns true if a line after the header begins like a log line. Other bytes there do not count: a crash during an
 * earlier initialisation may have left them.
 */
function holdsMoreThanHeader(bytes: Uint8Array): boolean {
  for (let end = bytes.indexOf(LINE_FEED); end >= 0; end = bytes.indexOf(LINE_FEED, end + 1)) {
    if (bytes[end + 1] === OPENING_BRACE && bytes[end + 2] === QUOTE) return true;
  }
  return false;
}

function decodeIdentity(bytes: Uint8Array): Identity {
  checkFormat(IDENTITY, bytes);
  const identity = readIdentity(bytes);
  if (identity === null) {
    throw damageError(`${IDENTITY}, line 1: it is not an identity with a correct checksum`);
  }
  return identity;
}

/** Returns a refusal if the directory belongs to another cluster or node, and otherwise null. */
function identityMismatch(identity: Identity, expected: ExpectedIdentity): Refused | null {
  if (!matchesCluster(identity.clusterId, expected.clusterId)) {
    return new Refused({
      code: 'other-cluster',
      message: `${IDENTITY}: the directory belongs to cluster ${printableId(identity.clusterId)}, and this node is configured for cluster ${expected.clusterId}. Correct CLUSTER_NAME, or point the node at its own directory.`,
    });
  }
  if (identity.nodeId !== expected.nodeId) {
    return new Refused({
      code: 'other-node',
      message: `${IDENTITY}: the directory belongs to node ${identity.nodeId} (${identity.name}), and this is node ${expected.nodeId} (${expected.name}). If directories were swapped, swap them back. Otherwise correct NODE_ID, the order of NODES or DATA_DIR, so that each node finds its own data.`,
    });
  }
  return null;
}

function* recoverVote(identity: Identity, { log, snapshots }: FileNames): Steps<Recovered['vote']> {
  const bytes = yield* readFile(VOTE);
  if (bytes === null) {
    const withoutLog = snapshots.length > 0 ? SNAPSHOTS : IDENTITY;
    const beside = log.length > 0 ? LOG : withoutLog;
    throw new Refused({
      code: 'vote-missing',
      message: `${VOTE} is missing beside ${beside}: the node may have voted, and must not vote twice. ${RESTORE_ADVICE}`,
    });
  }

  checkFormat(VOTE, bytes);
  const found = readVote(bytes);
  if (found === null)
    throw damageError(`${VOTE}, line 1: it is not a vote with a correct checksum`);
  checkOwner(VOTE, found.owner, identity);
  return found.vote;
}

interface FoundSnapshots {
  readonly newest: SnapshotContents | null;
  /** A damaged snapshot that is newer than `newest`, or null. */
  readonly damaged: { readonly index: number; readonly why: string } | null;
  /** The indexes of the snapshots older than `newest`. They are not read. */
  readonly older: readonly number[];
}

/** Finds the newest valid snapshot. If the newest file is damaged, only the snapshot before that file is tried. */
function* findSnapshot(names: readonly string[], reader: StateReader): Steps<FoundSnapshots> {
  const indexes = parseFileNumbers(names).reverse();
  let damaged: FoundSnapshots['damaged'] = null;
  for (const [at, index] of indexes.entries()) {
    const contents: SnapshotContents | string = yield* readSnapshot(index, reader);
    if (typeof contents !== 'string')
      return { newest: contents, damaged, older: indexes.slice(at + 1) };
    if (damaged !== null) break;
    damaged = { index, why: contents };
  }

  if (damaged !== null) throw damageError(`${snapshotPath(damaged.index)}: ${damaged.why}`);
  return { newest: null, damaged: null, older: [] };
}

/** A string result says why the file is invalid. */
function* readSnapshot(index: number, stateReader: StateReader): Steps<SnapshotContents | string> {
  const reader = new SnapshotReader(stateReader);
  yield* readParts(snapshotPath(index), (part) => reader.feed(part));
  const contents = reader.finish();

  refuseFormat(snapshotPath(index), reader.formatProblem);
  if (typeof contents === 'string' || contents.header.at.index === index) return contents;
  return `line 1 says that it has index ${contents.header.at.index}`;
}

/** The file `CUT`. It exists only if a crash has interrupted a truncation of the log. */
type TruncationRecord =
  | { readonly state: 'absent' }
  | { readonly state: 'damaged' }
  | { readonly state: 'valid'; readonly truncation: Truncation };

function* readTruncationRecord(): Steps<TruncationRecord> {
  const bytes = yield* readFile(CUT);
  if (bytes === null) return { state: 'absent' };

  const truncation = readTruncation(bytes);
  return truncation === null ? { state: 'damaged' } : { state: 'valid', truncation };
}

function checkTruncationRecord(record: TruncationRecord, identity: Identity): void {
  if (record.state === 'damaged')
    throw damageError(`${CUT}, line 1: it is not a truncation record with a correct checksum`);
  if (record.state === 'valid') checkOwner(CUT, record.truncation.owner, identity);
}

function* checkSnapshotOwners(identity: Identity, { newest, older }: FoundSnapshots): Steps<void> {
  if (newest !== null) {
    checkCluster(snapshotPath(newest.header.at.index), newest.header.clusterId, identity);
  }
  for (const index of older) {
    const header = yield* loadSnapshotHeader(snapshotPath(index));
    if (header !== null) checkCluster(snapshotPath(index), header.clusterId, identity);
  }
}

/** Checks that snapshot and log fit together, so that no entry is missing between them. */
function checkSnapshotFitsLog({ newest, damaged }: FoundSnapshots, scan: Scan): void {
  const { base, last } = scan;
  if (damaged !== null && (newest === null || last.index < damaged.index)) {
    throw damageError(`${snapshotPath(damaged.index)}: ${damaged.why}`);
  }

  const index = newest?.header.at.index ?? 0;
  if (base.index > index) {
    const snapshotText =
      newest === null ? 'there is no snapshot' : `the newest snapshot ends at entry ${index}`;
    throw damageError(
      `${segmentPath(base.index + 1)}, line 1: the log begins after entry ${base.index}, and ${snapshotText}`,
    );
  }
}

function* removeTempFiles(names: FileNames): Steps<void> {
  const paths = [
    ...names.root,
    ...names.log.map((name) => `${LOG}/${name}`),
    ...names.snapshots.map((name) => `${SNAPSHOTS}/${name}`),
  ];
  for (const path of paths) {
    if (path.endsWith(UNFINISHED) || path.endsWith(PARTIAL)) yield* perform({ op: 'remove', path });
  }
}

/** Moves a damaged newest snapshot to the quarantine, and removes the snapshots before the newest valid snapshot. */
function* removeUnusedSnapshots(
  { damaged, older }: FoundSnapshots,
  rules: StorageRules,
  remarks: string[],
): Steps<void> {
  if (damaged !== null) {
    const path = snapshotPath(damaged.index);
    const reason = `${path}: ${damaged.why}. An older snapshot and the whole log after it exist, so it was not needed.`;
    yield* moveToQuarantine(path, SNAPSHOTS, reason, rules);
    remarks.push(`set ${path} aside in ${QUARANTINE}/: ${damaged.why}`);
  }
  for (const index of older) yield* perform({ op: 'remove', path: snapshotPath(index) });
}

/** Syncs the files, and then the names in all directories. */
function* syncAll(
  otherPaths: readonly string[],
  segments: readonly { readonly first: number }[],
  snapshot: SnapshotMeta | null,
): Steps<void> {
  const paths = [...otherPaths, ...segments.map(({ first }) => segmentPath(first))];
  if (snapshot !== null) paths.push(snapshotPath(snapshot.index));
  for (const path of paths) yield* perform({ op: 'sync', path });
  for (const path of [LOG, SNAPSHOTS, '.']) yield* perform({ op: 'sync-directory', path });
}
