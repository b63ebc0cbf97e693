/**
 * Recovers a data directory at the start of a node. It reads and checks all files before it changes anything.
 * Everything that it keeps is synced before the node sends messages. FORMAT.md describes the cases.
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
import { LogScanner, type Scan } from '../log/log-scanner.js';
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

/**
 * Recovers the directory, or returns why it cannot be used. `reader` receives the lines of the snapshot. With `disk`,
 * older lines of the log are read again on demand, instead of staying in memory. A dry run keeps no
 * entries, so its caller must stop at the first operation that does not read.
 */
export function* recover(
  expected: ExpectedIdentity,
  rules: StorageRules = RULES,
  reader: StateReader = NO_READER,
  disk?: LineReader,
  isDryRun = false,
): Steps<Recovered | Refusal | Blank> {
  try {
    return yield* recoverOrThrow(expected, rules, reader, disk, isDryRun);
  } catch (error) {
    if (error instanceof Refused) return error.refusal;
    throw error;
  }
}

function* recoverOrThrow(
  expected: ExpectedIdentity,
  rules: StorageRules,
  reader: StateReader,
  disk: LineReader | undefined,
  isDryRun: boolean,
): Steps<Recovered | Blank> {
  const root = yield* listDirectory('.');
  checkLayout(root);
  if (root.includes(RESTORING)) {
    throw new Refused({
      code: 'unfinished-restore',
      message: `${RESTORING}: a restore of this directory has failed or was interrupted. Run relevo restore again, or delete the directory to start this node empty.`,
    });
  }
  // This file is read before the log, because this file and the log both advance while `inspect` reads the directory of
  // a running node.
  const committedBytes = root.includes(COMMITTED) ? yield* readFile(COMMITTED) : null;
  const names = {
    root,
    log: yield* listDirectory(LOG),
    snapshots: yield* listDirectory(SNAPSHOTS),
  };
  const remarks: string[] = [];
  const identityBytes = yield* readFile(IDENTITY);
  const identity = identityBytes && decodeIdentity(identityBytes);
  const mismatch = identity && checkIdentity(identity, expected);
  if (identity === null || mismatch !== null) {
    // A directory that has never had a term or an entry has no data to protect, so a node with other settings may take
    // the directory over.
    const fileWithData = yield* findFileWithData(names.log, names.snapshots);
    if (fileWithData === null) return BLANK;
    throw mismatch ?? damageError(`${IDENTITY} is missing beside ${fileWithData}`);
  }
  if (identity.name !== expected.name) {
    remarks.push(
      `the node is called ${expected.name} now; its directory was made for ${identity.name}`,
    );
  }
  const vote = yield* recoverVote(identity, names.log, names.snapshots);
  const snapshots = yield* findSnapshot(names.snapshots, reader);
  const snapshot = snapshots.newest;
  const snapshotPosition = snapshot?.header.at ?? null;
  // This file exists only if a crash has interrupted a truncation of the log.
  const truncationBytes = yield* readFile(CUT);
  const truncation = truncationBytes && readTruncation(truncationBytes);
  const collector = new EntryCollector(disk, reader.isReadEarly);
  const scanner = new LogScanner({
    snapshot: snapshotPosition,
    truncationFrom: truncation?.from ?? null,
    collector: isDryRun ? null : collector,
    stateReader: reader,
  });
  const files = yield* readSegments(names.log, scanner, identity);
  yield* checkSnapshotOwners(identity, snapshots);
  if (truncationBytes !== null) checkTruncation(truncation, identity);
  const { scan } = scanner;
  validateLog(scan, rules);
  checkSnapshotFitsLog(snapshots, scan);
  const last = Math.max(scan.last.index, snapshot?.meta.index ?? 0);
  if (committedBytes !== null) checkCommitted(committedBytes, identity, last);
  // All checks have passed. The repairs rely on files that a killed process may have left only in the page cache.
  yield* syncAll([], files, snapshot?.meta ?? null);
  yield* removeTempFiles(names);
  yield* repairLog(files, scan, rules, remarks);
  if (truncation !== null) yield* performAll(finishTruncation(rules));
  const log = yield* reconcileWithSnapshot(
    identity,
    { scan, collector },
    snapshotPosition,
    rules,
    remarks,
  );
  yield* removeUnusedSnapshots(snapshots, rules, remarks);
  yield* syncAll([IDENTITY, VOTE], log.segments, snapshot?.meta ?? null);
  const { base } = log.lines;
  return {
    identity,
    vote,
    // If the snapshot has replaced the log, no lines remain, and the scanned entries are obsolete.
    entries: log.lines.pieces.length === 0 ? [] : collector.entries,
    base: { index: logIndex(base.index), term: term(base.term) },
    commitIndex: logIndex(log.committed),
    snapshot: snapshot?.meta ?? null,
    snapshotHash: snapshot?.hash ?? null,
    remarks,
    log,
  };
}

/** Returns a file with a snapshot, an entry or a term, or null if there is none. */
function* findFileWithData(
  log: readonly string[],
  snapshots: readonly string[],
): Steps<string | null> {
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
function checkIdentity(identity: Identity, expected: ExpectedIdentity): Refused | null {
  if (!matchesCluster(identity.clusterId, expected.clusterId)) {
    return new Refused({
      code: 'other-cluster',
      message: `${IDENTITY}: the directory belongs to cluster ${printableId(identity.clusterId)}, and this node is configured for cluster ${expected.clusterId}. Correct CLUSTER_NAME, or point the node at its own directory.`,
    });
  }
  if (identity.nodeId !== expected.nodeId) {
    return new Refused({
      code: 'other-node',
      message: `${IDENTITY}: the directory belongs to node ${identity.nodeId} (${identity.name}), and this is node ${expected.nodeId} (${expected.name}). Point each node at its own directory.`,
    });
  }
  return null;
}

function* recoverVote(
  identity: Identity,
  log: readonly string[],
  snapshots: readonly string[],
): Steps<Recovered['vote']> {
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

function checkTruncation(truncation: Truncation | null, identity: Identity): void {
  if (truncation === null)
    throw damageError(`${CUT}, line 1: it is not a truncation record with a correct checksum`);
  checkOwner(CUT, truncation.owner, identity);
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

function* removeTempFiles(
  names: Record<'root' | 'log' | 'snapshots', readonly string[]>,
): Steps<void> {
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
