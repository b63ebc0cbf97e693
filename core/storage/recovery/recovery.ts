/**
 * Recovers a data directory at the start of a node. It reads and checks all files before it changes anything.
 * Everything that it keeps is synced before the node sends messages. FORMAT.md describes the cases.
 */
import { isOfCluster } from '../../session/cluster-id.js';
import { logIndex, term, type SnapshotMeta } from '../../raft/index.js';
import { checkCommitted } from '../committed.js';
import { NO_READER, SnapshotReader, type SnapshotContents } from '../snapshot/snapshot-file.js';
import { readCut, readIdentity, readVote, type Cut } from '../metadata-files.js';
import { checkCluster, checkOwner, readHeaderOf, shownId } from './owner-checks.js';
import {
  snapshotPath,
  COMMITTED,
  CUT,
  DATA,
  IDENTITY,
  LOG,
  numberInName,
  PARTIAL,
  QUARANTINE,
  segmentPath,
  UNFINISHED,
  VOTE,
} from '../paths.js';
import { moveAside } from './quarantine.js';
import { RULES, type StorageRules } from '../rules.js';
import { PieceReader, type LineReader } from '../log/evicted-lines.js';
import { validateLog, repairLog, readSegments, settleLog } from './log-recovery.js';
import { LogScanner, type Scan } from '../log/log-scanner.js';
import { LINE_FEED } from '../sealed-line.js';
import { endOfCut } from '../log/segments.js';
import {
  damaged,
  listDirectory,
  perform,
  performAll,
  readFile,
  readParts,
  Refused,
  RESTORE,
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

/** With `disk`, the older lines of the log are read from it when they are needed, instead of staying in memory. */
export function* recover(
  expect: ExpectedIdentity,
  rules: StorageRules = RULES,
  reader: StateReader = NO_READER,
  disk?: LineReader,
): Steps<Recovered | Refusal | Blank> {
  try {
    return yield* recoverOrThrow(expect, rules, reader, disk);
  } catch (error) {
    if (error instanceof Refused) return error.refusal;
    throw error;
  }
}

function* recoverOrThrow(
  expect: ExpectedIdentity,
  rules: StorageRules,
  reader: StateReader,
  disk: LineReader | undefined,
): Steps<Recovered | Blank> {
  const root = yield* listDirectory('.');
  // Before the log, because both grow while `inspect` reads the directory of a running node.
  const committed = root.includes(COMMITTED) ? yield* readFile(COMMITTED) : null;
  const names = {
    root,
    log: yield* listDirectory(LOG),
    data: yield* listDirectory(DATA),
  };
  const remarks: string[] = [];
  const identityBytes = yield* readFile(IDENTITY);
  if (identityBytes === null) return yield* blank(names.log, names.data);
  const identity = checkIdentity(identityBytes, expect, remarks);
  const vote = yield* recoverVote(identity, names.log, names.data);
  const found = yield* findSnapshot(names.data, reader);
  const cutBytes = yield* readFile(CUT);
  const scanner = new LogScanner(
    found.newest?.header.at ?? null,
    (cutBytes === null ? null : readCut(cutBytes))?.from ?? null,
    disk === undefined ? null : new PieceReader(disk),
  );
  // A file that another directory wrote is not damage, and must not be truncated. The operator must replace it.
  const files = yield* readSegments(names.log, scanner, (first, header) => {
    if (header !== null) checkOwner(segmentPath(first), header.owner, identity);
  });
  yield* judgeSnapshotOwners(identity, found);
  const cut = cutBytes === null ? null : checkCut(cutBytes, identity);
  const { scan } = scanner;
  validateLog(scan, rules);
  judgeSnapshots(found, scan);
  const last = Math.max(scan.last.index, found.newest?.meta.index ?? 0);
  if (committed !== null) checkCommitted(committed, identity, last);
  // If the process was killed, the files may exist only in the page cache, and all later changes depend on them.
  yield* syncAll([], files, found.newest?.meta ?? null);
  yield* removeUnfinished(names);
  yield* repairLog(files, scan, rules, remarks);
  if (cut !== null) yield* performAll(endOfCut(rules));
  const snapshot = found.newest;
  const log = yield* settleLog(identity, scan, snapshot?.header.at ?? null, rules, remarks);
  yield* clearSnapshots(found, rules, remarks);
  yield* syncAll([IDENTITY, VOTE], log.segments, snapshot?.meta ?? null);
  const { base } = log.lines;
  return {
    identity,
    vote,
    entries: log.lines.pieces.length === 0 ? [] : scan.entries,
    base: { index: logIndex(base.index), term: term(base.term) },
    commitIndex: logIndex(log.committed),
    snapshot: snapshot?.meta ?? null,
    snapshotHash: snapshot?.hash ?? null,
    remarks,
    log,
  };
}

/** Without identity.json the directory counts as blank, unless it has files that only a complete directory can have. */
function* blank(log: readonly string[], data: readonly string[]): Steps<Blank> {
  const used = data.find((name) => numberInName(name) !== null);
  const segments = log.filter((name) => numberInName(name) !== null);
  let trace = used === undefined ? null : `${DATA}/${used}`;
  for (const name of segments) {
    const bytes = yield* readFile(`${LOG}/${name}`);
    if (bytes !== null && holdsMoreThanHeader(bytes)) trace ??= `${LOG}/${name}`;
  }
  const vote = yield* readFile(VOTE);
  if (vote !== null && readVote(vote)?.vote.term !== 0) trace ??= VOTE;
  if (trace !== null) throw damaged(`${IDENTITY} is missing beside ${trace}`);
  return { code: 'blank', message: 'the directory holds no node yet' };
}

/**
 * True if a line after the first one begins like an entry or a note. Other bytes there may remain from the longer
 * header of an earlier attempt: after a crash, a file may have its length, but not its content.
 */
function holdsMoreThanHeader(bytes: Uint8Array): boolean {
  for (let feed = bytes.indexOf(LINE_FEED); feed >= 0; feed = bytes.indexOf(LINE_FEED, feed + 1)) {
    if (bytes[feed + 1] === OPENING_BRACE && bytes[feed + 2] === QUOTE) return true;
  }
  return false;
}

function checkIdentity(bytes: Uint8Array, expect: ExpectedIdentity, remarks: string[]): Identity {
  const identity = readIdentity(bytes);
  if (identity === null) {
    throw damaged(`${IDENTITY}, line 1: it is no identity whose checksum holds`);
  }
  if (typeof identity === 'number') {
    throw new Refused({
      code: 'other-format',
      message: `${IDENTITY}: the directory has format ${identity}, and this program reads format 1. Use the version of Relevo that wrote it.`,
    });
  }
  if (!isOfCluster(identity.clusterId, expect.clusterId)) {
    throw new Refused({
      code: 'other-cluster',
      message: `${IDENTITY}: the directory belongs to cluster ${shownId(identity.clusterId)}, and this node is configured for cluster ${expect.clusterId}. Correct CLUSTER_NAME, or point the node at its own directory.`,
    });
  }
  if (identity.nodeId !== expect.nodeId) {
    throw new Refused({
      code: 'other-node',
      message: `${IDENTITY}: the directory belongs to node ${identity.nodeId} (${identity.name}), and this is node ${expect.nodeId} (${expect.name}). Point each node at its own directory.`,
    });
  }
  if (identity.name !== expect.name) {
    remarks.push(
      `the node is called ${expect.name} now; its directory was made for ${identity.name}`,
    );
  }
  return identity;
}

function* recoverVote(
  identity: Identity,
  log: readonly string[],
  data: readonly string[],
): Steps<Recovered['vote']> {
  const bytes = yield* readFile(VOTE);
  if (bytes === null) {
    const beside = log.length > 0 ? LOG : data.length > 0 ? DATA : IDENTITY;
    throw new Refused({
      code: 'vote-missing',
      message: `${VOTE} is missing beside ${beside}: the node may have voted, and must not vote twice. ${RESTORE}`,
    });
  }
  const found = readVote(bytes);
  if (found === null) throw damaged(`${VOTE}, line 1: it is no vote whose checksum holds`);
  checkOwner(VOTE, found.owner, identity);
  return found.vote;
}

interface FoundSnapshots {
  readonly newest: SnapshotContents | null;
  /** A damaged snapshot that is newer than `newest`, or null. */
  readonly bad: { readonly index: number; readonly why: string } | null;
  /** The indexes of the snapshots older than `newest`. They are not read. */
  readonly older: readonly number[];
}

/** Finds the newest valid snapshot. If the newest file is damaged, it tries only the one before it. */
function* findSnapshot(names: readonly string[], reader: StateReader): Steps<FoundSnapshots> {
  const indexes = names.map(numberInName).filter((index) => index !== null);
  indexes.sort((one, other) => other - one);
  let bad: FoundSnapshots['bad'] = null;
  for (const [at, index] of indexes.entries()) {
    const contents: SnapshotContents | string = yield* readSnapshot(index, reader);
    if (typeof contents !== 'string')
      return { newest: contents, bad, older: indexes.slice(at + 1) };
    if (bad !== null) break;
    bad = { index, why: contents };
  }
  if (bad !== null) throw damaged(`${snapshotPath(bad.index)}: ${bad.why}`);
  return { newest: null, bad: null, older: [] };
}

function* readSnapshot(index: number, state: StateReader): Steps<SnapshotContents | string> {
  const reader = new SnapshotReader(state);
  yield* readParts(snapshotPath(index), (part) => {
    reader.feed(part);
  });
  const contents = reader.finish();
  if (typeof contents === 'string' || contents.header.at.index === index) return contents;
  return `line 1 says that it is of index ${contents.header.at.index}`;
}

function checkCut(bytes: Uint8Array, identity: Identity): Cut {
  const cut = readCut(bytes);
  if (cut === null) throw damaged(`${CUT}, line 1: it is no cut whose checksum holds`);
  checkOwner(CUT, cut.owner, identity);
  return cut;
}

function* judgeSnapshotOwners(identity: Identity, { newest, older }: FoundSnapshots): Steps<void> {
  if (newest !== null) {
    checkCluster(snapshotPath(newest.header.at.index), newest.header.clusterId, identity);
  }
  for (const index of older) {
    const header = yield* readHeaderOf(snapshotPath(index));
    if (header !== null) checkCluster(snapshotPath(index), header.clusterId, identity);
  }
}

/** Checks that snapshot and log fit together, so that no entry is missing between them. */
function judgeSnapshots({ newest, bad }: FoundSnapshots, scan: Scan): void {
  const { base, last } = scan;
  if (bad !== null && (newest === null || last.index < bad.index)) {
    throw damaged(`${snapshotPath(bad.index)}: ${bad.why}`);
  }
  const index = newest?.header.at.index ?? 0;
  if (base.index > index) {
    const has = newest === null ? 'there is no snapshot' : `the newest snapshot is of ${index}`;
    throw damaged(
      `${segmentPath(base.index + 1)}, line 1: the log begins behind entry ${base.index}, and ${has}`,
    );
  }
}

function* removeUnfinished(names: Record<'root' | 'log' | 'data', readonly string[]>): Steps<void> {
  const isUnfinished = (name: string): boolean =>
    name.endsWith(UNFINISHED) || name.endsWith(PARTIAL);
  for (const [folder, prefix] of [
    [names.root, ''],
    [names.log, `${LOG}/`],
    [names.data, `${DATA}/`],
  ] as const) {
    for (const name of folder.filter(isUnfinished)) {
      yield* perform({ op: 'remove', path: prefix + name });
    }
  }
}

/** Moves a damaged newest snapshot to the quarantine, and removes older ones. */
function* clearSnapshots(
  { bad, older }: FoundSnapshots,
  rules: StorageRules,
  remarks: string[],
): Steps<void> {
  if (bad !== null) {
    const path = snapshotPath(bad.index);
    const reason = `${path}: ${bad.why}. An older snapshot and the whole log behind it were there, so it was not needed.`;
    yield* moveAside(path, DATA, reason, rules);
    remarks.push(`set ${path} aside in ${QUARANTINE}/: ${bad.why}`);
  }
  for (const index of older) yield* perform({ op: 'remove', path: snapshotPath(index) });
}

/** Syncs the files, and then the names in all directories. */
function* syncAll(
  others: readonly string[],
  segments: readonly { readonly first: number }[],
  snapshot: SnapshotMeta | null,
): Steps<void> {
  const paths = [...others, ...segments.map(({ first }) => segmentPath(first))];
  if (snapshot !== null) paths.push(snapshotPath(snapshot.index));
  for (const path of paths) yield* perform({ op: 'sync', path });
  for (const path of [LOG, DATA, '.']) yield* perform({ op: 'sync-directory', path });
}
