/** Describes a data directory without changing it, and compares several directories. All results are plain data. */
import { nodeId, type Membership } from '../raft/index.js';
import { SnapshotReader, NO_READER } from './snapshot/snapshot-file.js';
import { crc32, hex } from './crc32.js';
import { readCut, readIdentity, readVote } from './metadata-files.js';
import type { ChainPosition, Note } from './log/log-state.js';
import { readNote } from './log/notes-and-headers.js';
import {
  snapshotPath,
  CUT,
  DATA,
  IDENTITY,
  LOG,
  numberInName,
  segmentPath,
  VOTE,
} from './paths.js';
import { recover } from './recovery/recovery.js';
import { RULES } from './rules.js';
import { headerOf, LogScanner, type BadLine, type Scan, type SegmentFile } from './log/log-scanner.js';
import { listDirectory, readFile, readParts, type Steps } from './disk/steps.js';
import type { ExpectedIdentity, Identity, Owner, Recovered, StateReader } from './types.js';

/**
 * `committed`: a note says that the entry is committed. `confirmed`: a note or a later segment says that it was synced.
 * `unconfirmed`: neither of them, so a restart after a crash may remove it.
 */
export type EntryStatus = 'committed' | 'confirmed' | 'unconfirmed';

export interface InspectedEntry {
  readonly index: number;
  readonly term: number;
  readonly kind: 'empty' | 'command' | 'snapshot' | 'membership';
  readonly standing: EntryStatus;
  readonly chain: string;
  readonly path: string;
  /** The number of the line in its file, from 1. */
  readonly line: number;
  /** The text in the file, without the line feed. */
  readonly text: string;
}

export interface InspectedNote extends Note {
  readonly path: string;
  readonly line: number;
}

export interface InspectedSnapshot {
  readonly path: string;
  readonly index: number;
  readonly size: number;
  /** CRC-32 of the whole file. */
  readonly checksum: string;
  /** The cluster in its header. This and the next three members are null if the file is damaged. */
  readonly clusterId: string | null;
  readonly term: number | null;
  readonly chain: string | null;
  readonly membership: Membership | null;
  readonly fault: string | null;
}

export interface Inspection {
  readonly identity: Identity | null;
  readonly vote: Recovered['vote'] | null;
  readonly segments: readonly {
    readonly path: string;
    readonly size: number;
    readonly checksum: string;
    /** The owner in its header. Null if the header is damaged. */
    readonly owner: Owner | null;
  }[];
  /** The index before the first entry of the log. */
  readonly base: number;
  readonly entries: readonly InspectedEntry[];
  readonly notes: readonly InspectedNote[];
  readonly confirmed: number;
  readonly committed: number;
  /** The first invalid line, or null. */
  readonly bad: (BadLine & { readonly isDamage: boolean }) | null;
  /** Newest first. */
  readonly snapshots: readonly InspectedSnapshot[];
  /** Whether the node would start with this directory. If not, the message of the refusal. */
  readonly verdict:
    | { readonly code: 'sound' | 'tail-will-be-cut' | 'blank'; readonly message: string }
    | { readonly code: 'refused'; readonly message: string };
}

/**
 * Inspects a directory. It yields only `list` and `read` operations. If the directory cannot be used, `verdict` has the
 * message of the refusal.
 */
export function* inspect(): Steps<Inspection> {
  const identityBytes = yield* readFile(IDENTITY);
  const voteBytes = yield* readFile(VOTE);
  const identity = identityBytes === null ? null : readIdentity(identityBytes);
  const snapshots = yield* inspectSnapshots(yield* listDirectory(DATA));
  const files = yield* segmentFiles(yield* listDirectory(LOG));
  const newest = snapshots.find(({ fault }) => fault === null);
  const cutBytes = yield* readFile(CUT);
  const cutFrom = cutBytes === null ? null : (readCut(cutBytes)?.from ?? null);
  const scan = files.length === 0 ? null : scanLog(files, positionOf(newest), cutFrom);
  const known = identity === null || typeof identity === 'number' ? null : identity;
  return {
    identity: known,
    vote: voteBytes === null ? null : (readVote(voteBytes)?.vote ?? null),
    segments: files.map(({ first, bytes }) => ({
      path: segmentPath(first),
      size: bytes.length,
      checksum: hex(crc32(bytes)),
      owner: headerOf(bytes)?.owner ?? null,
    })),
    base: scan?.base.index ?? 0,
    ...linesOf(files, scan),
    confirmed: scan?.confirmed ?? 0,
    committed: scan?.committed ?? 0,
    bad: badOf(scan),
    snapshots,
    verdict: yield* judge(known, scan),
  };
}

/** Passes the lines of the snapshot at `index` to `reader`. It yields only `read` operations. */
export function* readState(index: number, reader: StateReader): Steps<void> {
  const snapshot = new SnapshotReader(reader);
  yield* readParts(snapshotPath(index), (part) => {
    snapshot.feed(part);
  });
}

function scanLog(
  files: readonly SegmentFile[],
  snapshot: ChainPosition | null,
  cutFrom: number | null,
): Scan {
  const scanner = new LogScanner(snapshot, cutFrom);
  for (const file of files) scanner.take(file);
  return scanner.scan;
}

function badOf(scan: Scan | null): Inspection['bad'] {
  if (scan === null || scan.bad === null) return null;
  return { ...scan.bad, isDamage: isDamage(scan) };
}

const isDamage = ({ bad, confirmed }: Scan): boolean =>
  bad !== null && (bad.isImpossible || RULES.isDamage(bad.expected, confirmed));

function positionOf(snapshot: InspectedSnapshot | undefined): ChainPosition | null {
  if (snapshot === undefined || snapshot.term === null || snapshot.chain === null) return null;
  const chain = Number.parseInt(snapshot.chain, 16);
  return { index: snapshot.index, term: snapshot.term, chain };
}

function* inspectSnapshots(names: readonly string[]): Steps<InspectedSnapshot[]> {
  const indexes = names.map(numberInName).filter((index) => index !== null);
  const found: InspectedSnapshot[] = [];
  for (const index of indexes.sort((one, other) => other - one)) {
    const reader = new SnapshotReader(NO_READER);
    let crc = 0;
    let size = 0;
    yield* readParts(snapshotPath(index), (part) => {
      reader.feed(part);
      crc = crc32(part, 0, part.length, crc);
      size += part.length;
    });
    found.push(inspectedSnapshot(index, size, hex(crc), reader));
  }
  return found;
}

function inspectedSnapshot(
  index: number,
  size: number,
  checksum: string,
  reader: SnapshotReader,
): InspectedSnapshot {
  const contents = reader.finish();
  const file = { path: snapshotPath(index), index, size, checksum };
  const none = { clusterId: null, term: null, chain: null, membership: null };
  if (typeof contents === 'string') return { ...file, ...none, fault: contents };
  const { clusterId, at, membership } = contents.header;
  if (at.index !== index) return { ...file, ...none, fault: `it is of index ${at.index}` };
  const chain = hex(at.chain);
  return { ...file, clusterId, term: at.term, chain, membership, fault: null };
}

function* segmentFiles(names: readonly string[]): Steps<SegmentFile[]> {
  const files: SegmentFile[] = [];
  for (const name of names) {
    const first = numberInName(name);
    const bytes = first === null ? null : yield* readFile(`${LOG}/${name}`);
    if (first !== null && bytes !== null) files.push({ first, bytes });
  }
  return files.sort((one, other) => one.first - other.first);
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

function linesOf(
  files: readonly SegmentFile[],
  scan: Scan | null,
): Pick<Inspection, 'entries' | 'notes'> {
  const entries: InspectedEntry[] = [];
  const notes: InspectedNote[] = [];
  for (const segment of scan?.segments ?? []) {
    const bytes = files
      .find(({ first }) => first === segment.first)
      ?.bytes.subarray(0, segment.size);
    const lines = decoder.decode(bytes).split('\n').slice(0, -1);
    for (const [at, text] of lines.entries()) {
      const place = { path: segmentPath(segment.first), line: at + 1 };
      const note = text.startsWith('{"note"') ? noteOf(text) : null;
      if (note !== null) notes.push({ ...note, ...place });
      const entry = scan?.entries[entries.length];
      if (!text.startsWith('{"index"') || scan === null || entry === undefined) continue;
      const { index, term, body } = entry;
      const chain = text.slice(-10, -2);
      const standing = entryStatusOf(index, scan);
      entries.push({ index, term, kind: body.kind, standing, chain, ...place, text });
    }
  }
  return { entries, notes };
}

function noteOf(text: string): Note | null {
  const bytes = new TextEncoder().encode(text);
  return readNote(bytes, 0, bytes.length);
}

function entryStatusOf(index: number, { committed, confirmed }: Scan): EntryStatus {
  if (index <= committed) return 'committed';
  return index <= confirmed ? 'confirmed' : 'unconfirmed';
}

/** The result that recovery would have. Recovery checks everything before its first change, and is stopped there. */
function* judge(identity: Identity | null, scan: Scan | null): Steps<Inspection['verdict']> {
  const expect: ExpectedIdentity = identity ?? { clusterId: '', nodeId: nodeId(0), name: '' };
  const steps = recover(expect, RULES, NO_READER);
  let step = steps.next();
  while (step.done !== true) {
    const operation = step.value;
    if (operation.op !== 'read' && operation.op !== 'list') {
      steps.return({ code: 'blank', message: '' });
      const bad = scan?.bad ?? null;
      return bad === null ? SOUND : { code: 'tail-will-be-cut', message: tailOf(bad) };
    }
    step = steps.next(yield operation);
  }
  if (!('code' in step.value)) return SOUND;
  const { code, message } = step.value;
  return code === 'blank' ? { code, message } : { code: 'refused', message };
}

const SOUND = { code: 'sound', message: 'the files are intact' } as const;

const tailOf = ({ path, line, why, expected, isCut }: BadLine): string =>
  `${path}, line ${line}: ${why}${isCut ? '' : `. No note confirms entry ${expected}`}: the next start cuts from here on`;

export interface NamedInspection {
  readonly name: string;
  readonly inspection: Inspection;
}

export interface Difference {
  readonly kind: 'cluster' | 'node' | 'entry' | 'snapshot';
  /** The index of the entry or the snapshot. Null for the other kinds. */
  readonly index: number | null;
  readonly message: string;
  /** The value in each of the two directories. */
  readonly values: readonly { readonly name: string; readonly value: string }[];
}

export interface Comparison {
  /** The newest entry and the newest snapshot of each directory. */
  readonly positions: readonly {
    readonly name: string;
    readonly last: number;
    readonly committed: number;
    readonly snapshot: number;
  }[];
  readonly differences: readonly Difference[];
}

/** Finds differences between directories of one cluster in data that must be the same. One log may be shorter. */
export function compare(inspections: readonly NamedInspection[]): Comparison {
  const positions = inspections.map(({ name, inspection }) => ({
    name,
    last: inspection.entries.at(-1)?.index ?? inspection.base,
    committed: inspection.committed,
    snapshot: inspection.snapshots[0]?.index ?? 0,
  }));
  const differences: Difference[] = [];
  for (const [at, one] of inspections.entries()) {
    for (const other of inspections.slice(at + 1)) {
      differences.push(...identities(one, other), ...firstEntry(one, other), ...data(one, other));
    }
  }
  return { positions, differences };
}

function pair(
  [one, its]: readonly [NamedInspection, string],
  [other, others]: readonly [NamedInspection, string],
): Difference['values'] {
  return [
    { name: one.name, value: its },
    { name: other.name, value: others },
  ];
}

function identities(one: NamedInspection, other: NamedInspection): Difference[] {
  const [mine, others] = [one.inspection.identity, other.inspection.identity];
  if (mine === null || others === null) return [];
  if (mine.clusterId !== others.clusterId) {
    const values = pair([one, mine.clusterId], [other, others.clusterId]);
    return [{ kind: 'cluster', index: null, message: 'they belong to different clusters', values }];
  }
  if (mine.nodeId !== others.nodeId) return [];
  const values = pair([one, mine.storeId], [other, others.storeId]);
  return [{ kind: 'node', index: null, message: `both are node ${mine.nodeId}`, values }];
}

/** Returns only the first different entry. All entries after it differ too, because their checksums form a chain. */
function firstEntry(one: NamedInspection, other: NamedInspection): Difference[] {
  const others = new Map(other.inspection.entries.map((entry) => [entry.index, entry]));
  for (const entry of one.inspection.entries) {
    const found = others.get(entry.index);
    if (found === undefined || found.text === entry.text) continue;
    const values = pair([one, entry.text], [other, found.text]);
    const isGrave = entry.standing === 'committed' && found.standing === 'committed';
    const message = isGrave
      ? `entry ${entry.index} differs, and both call it committed`
      : `entry ${entry.index} differs; the one that is not committed will be replaced`;
    return [{ kind: 'entry', index: entry.index, message, values }];
  }
  return [];
}

function data(one: NamedInspection, other: NamedInspection): Difference[] {
  return one.inspection.snapshots.flatMap(({ index, checksum }) => {
    const found = other.inspection.snapshots.find((snapshot) => snapshot.index === index);
    if (found === undefined || found.checksum === checksum) return [];
    const values = pair([one, checksum], [other, found.checksum]);
    const message = `the data as of ${index} differs`;
    return [{ kind: 'snapshot' as const, index, message, values }];
  });
}
