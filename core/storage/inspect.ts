/**
 * Describes a data directory for `relevo inspect`: its entries, its snapshots, and whether a node would start with it.
 * It uses the same checks as recovery, but changes nothing. So it also works on the directory of a running node.
 */
import { nodeId, type Membership } from '../raft/index.js';
import { SnapshotReader, NO_READER } from './snapshot/snapshot-file.js';
import { crc32, hex, CHECKSUM_DIGITS } from './crc32.js';
import { readTruncation, readIdentity, readVote } from './metadata-files.js';
import type { ChainPosition, Note } from './log/log-state.js';
import { readNote } from './log/notes-and-headers.js';
import {
  snapshotPath,
  CUT,
  DATA,
  IDENTITY,
  LOG,
  segmentPath,
  VOTE,
  parseFileNumbers,
} from './paths.js';
import { recover } from './recovery/recovery.js';
import { RULES } from './rules.js';
import {
  readSegmentHeader,
  LogScanner,
  type BadLine,
  type Scan,
  type SegmentFile,
  isDamaged,
} from './log/log-scanner.js';
import { listDirectory, readFile, readParts, type Steps } from './disk/steps.js';
import type { ExpectedIdentity, Identity, Owner, Recovered, StateReader } from './types.js';

/**
 * An entry is `committed`, or only `confirmed` as synced. A restart after a crash may remove an `unconfirmed` entry.
 * The status comes from the notes: the log lines in which a node records how far it has synced and committed.
 */
export type EntryStatus = 'committed' | 'confirmed' | 'unconfirmed';

export interface InspectedEntry {
  readonly index: number;
  readonly term: number;
  readonly kind: 'empty' | 'command' | 'snapshot' | 'membership';
  readonly status: EntryStatus;
  /** The checksum of the line, which also covers all earlier entries. */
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
  /** This field and the next three come from the header. If the file is damaged, they are null and `fault` says why. */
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
    /** The ids of the cluster and the directory that wrote this log file. It is null if the header is damaged. */
    readonly owner: Owner | null;
  }[];
  /** The index before the first entry of the log. */
  readonly base: number;
  readonly entries: readonly InspectedEntry[];
  readonly notes: readonly InspectedNote[];
  /** The highest indexes that the log records as synced and as committed. */
  readonly confirmed: number;
  readonly committed: number;
  /** The first invalid line, or null. */
  readonly bad: (BadLine & { readonly isDamage: boolean }) | null;
  /** The snapshots, the newest first. */
  readonly snapshots: readonly InspectedSnapshot[];
  /** Whether the node would start with this directory. If not, the message of the refusal. */
  readonly verdict: {
    readonly code: 'sound' | 'tail-will-be-cut' | 'blank' | 'refused';
    readonly message: string;
  };
}

/** Inspects a directory. It yields only `list` and `read` operations. */
export function* inspect(): Steps<Inspection> {
  const identityBytes = yield* readFile(IDENTITY);
  const voteBytes = yield* readFile(VOTE);
  const identity = identityBytes === null ? null : readIdentity(identityBytes);
  const snapshots: InspectedSnapshot[] = [];
  for (const index of parseFileNumbers(yield* listDirectory(DATA)).reverse()) {
    snapshots.push(yield* inspectSnapshot(index));
  }
  const files = yield* readSegmentFiles(yield* listDirectory(LOG));
  const newestValid = snapshots.find(({ fault }) => fault === null);
  const truncationBytes = yield* readFile(CUT);
  const truncationFrom =
    truncationBytes === null ? null : (readTruncation(truncationBytes)?.from ?? null);
  const scanner = new LogScanner(snapshotPosition(newestValid), truncationFrom);
  for (const file of files) scanner.add(file);
  const { scan } = scanner;
  // A number is the version of another file format.
  const validIdentity = identity === null || typeof identity === 'number' ? null : identity;
  return {
    identity: validIdentity,
    vote: voteBytes === null ? null : (readVote(voteBytes)?.vote ?? null),
    segments: files.map(({ first, bytes }) => ({
      path: segmentPath(first),
      size: bytes.length,
      checksum: hex(crc32(bytes)),
      owner: readSegmentHeader(bytes)?.owner ?? null,
    })),
    base: scan.base.index,
    ...inspectLines(files, scan),
    confirmed: scan.confirmed,
    committed: scan.committed,
    bad: scan.bad ? { ...scan.bad, isDamage: isDamaged(scan, RULES) } : null,
    snapshots,
    verdict: yield* dryRunRecovery(validIdentity, scan),
  };
}

/** Passes the lines of the snapshot at `index` to `reader`. It yields only `read` operations. */
export function* readState(index: number, reader: StateReader): Steps<void> {
  const snapshot = new SnapshotReader(reader);
  yield* readParts(snapshotPath(index), (part) => snapshot.feed(part));
}

function snapshotPosition(snapshot: InspectedSnapshot | undefined): ChainPosition | null {
  if (snapshot === undefined || snapshot.term === null || snapshot.chain === null) return null;
  const chain = Number.parseInt(snapshot.chain, 16);
  return { index: snapshot.index, term: snapshot.term, chain };
}

function* inspectSnapshot(index: number): Steps<InspectedSnapshot> {
  const path = snapshotPath(index);
  const reader = new SnapshotReader(NO_READER);
  let crc = 0;
  const size = yield* readParts(path, (part) => {
    reader.feed(part);
    crc = crc32(part, 0, part.length, crc);
  });
  const contents = reader.finish();
  const file = { path, index, size: size ?? 0, checksum: hex(crc) };
  const noHeader = { clusterId: null, term: null, chain: null, membership: null };
  if (typeof contents === 'string') return { ...file, ...noHeader, fault: contents };
  const { clusterId, at, membership } = contents.header;
  if (at.index !== index) return { ...file, ...noHeader, fault: `it has index ${at.index}` };
  const chain = hex(at.chain);
  return { ...file, clusterId, term: at.term, chain, membership, fault: null };
}

function* readSegmentFiles(names: readonly string[]): Steps<SegmentFile[]> {
  const files: SegmentFile[] = [];
  for (const first of parseFileNumbers(names)) {
    const bytes = yield* readFile(segmentPath(first));
    if (bytes !== null) files.push({ first, bytes });
  }
  return files;
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

function inspectLines(
  files: readonly SegmentFile[],
  scan: Scan,
): Pick<Inspection, 'entries' | 'notes'> {
  const entries: InspectedEntry[] = [];
  const notes: InspectedNote[] = [];
  for (const segment of scan.segments) {
    const bytes = files
      .find(({ first }) => first === segment.first)
      ?.bytes.subarray(0, segment.size);
    const lines = decoder.decode(bytes).split('\n').slice(0, -1);
    for (const [at, text] of lines.entries()) {
      const location = { path: segmentPath(segment.first), line: at + 1 };
      const note = text.startsWith('{"note"') ? parseNote(text) : null;
      if (note !== null) notes.push({ ...note, ...location });
      // The scan has the parsed entries in the order of their lines, so this is the next one.
      const entry = scan.entries[entries.length];
      if (!text.startsWith('{"index"') || entry === undefined) continue;
      const { index, term, body } = entry;
      const chain = text.slice(0, -'"}'.length).slice(-CHECKSUM_DIGITS);
      const status = classifyEntry(index, scan);
      entries.push({ index, term, kind: body.kind, status, chain, ...location, text });
    }
  }
  return { entries, notes };
}

function parseNote(text: string): Note | null {
  const bytes = new TextEncoder().encode(text);
  return readNote(bytes, 0, bytes.length);
}

function classifyEntry(index: number, { committed, confirmed }: Scan): EntryStatus {
  if (index <= committed) return 'committed';
  return index <= confirmed ? 'confirmed' : 'unconfirmed';
}

/** Runs recovery up to its first write. Recovery checks everything before that, so the verdict is known by then. */
function* dryRunRecovery(identity: Identity | null, scan: Scan): Steps<Inspection['verdict']> {
  // Without a valid identity, recovery ends before it compares these placeholders.
  const expected: ExpectedIdentity = identity ?? { clusterId: '', nodeId: nodeId(0), name: '' };
  const steps = recover(expected, RULES, NO_READER);
  let step = steps.next();
  while (step.done !== true) {
    const operation = step.value;
    if (operation.op !== 'read' && operation.op !== 'list') {
      // This only closes the generator. The value is not used.
      steps.return({ code: 'blank', message: '' });
      const { bad } = scan;
      return bad === null ? INTACT : { code: 'tail-will-be-cut', message: describeTornTail(bad) };
    }
    step = steps.next(yield operation);
  }
  if (!('code' in step.value)) return INTACT;
  const { code, message } = step.value;
  return code === 'blank' ? { code, message } : { code: 'refused', message };
}

const INTACT = { code: 'sound', message: 'the files are intact' } as const;

const describeTornTail = ({ path, line, why, expected, isCut }: BadLine): string =>
  `${path}, line ${line}: ${why}${isCut ? '' : `. No note confirms entry ${expected}`}: the next start cuts from here on`;
