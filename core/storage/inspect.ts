/**
 * Describes a data directory for `relevo inspect`: its entries, its snapshots, and whether a node would start with it.
 * The inspection uses the same checks as recovery, but changes nothing. So it also works on the directory of a running
 * node. It holds one file of the log at a time.
 */
import { nodeId, type Membership } from '../raft/index.js';
import { SnapshotReader, NO_READER } from './snapshot/snapshot-file.js';
import { crc32, hex } from './crc32.js';
import { readTruncation, readIdentity, readVote } from './metadata-files.js';
import type { ChainPosition, Note } from './log/log-state.js';
import { extractContent, parseBody, readChain, readTerm } from './log/entry-line.js';
import { LINE_FEED, startsWith } from './sealed-line.js';
import { readNote } from './log/notes-and-headers.js';
import {
  snapshotPath,
  CUT,
  SNAPSHOTS,
  IDENTITY,
  LOG,
  segmentPath,
  VOTE,
  parseFileNumbers,
} from './paths.js';
import { checkFormat, checkLayout, refuseFormat } from './other-format.js';
import { dryRunRecovery } from './recovery/recovery.js';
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
 * An entry is `committed`, or only `synced`. A restart after a crash may remove an entry that is only `written`.
 * The status comes from the notes: the log lines in which a node records how far it has synced and committed.
 */
export type EntryStatus = 'committed' | 'synced' | 'written';

export interface InspectedEntry {
  readonly index: number;
  readonly term: number;
  readonly kind: 'no-op' | 'command' | 'snapshot' | 'membership';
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

export type InspectedSnapshot = ValidSnapshot | DamagedSnapshot;

interface SnapshotFile {
  readonly path: string;
  readonly index: number;
  readonly size: number;
  /** CRC-32 of the whole file. */
  readonly checksum: string;
}

/** A valid file, with the fields of its header. */
interface ValidSnapshot extends SnapshotFile {
  readonly clusterId: string;
  readonly term: number;
  readonly chain: string;
  readonly membership: Membership;
  readonly fault: null;
}

/** `fault` says why the file is damaged. The nulls give each snapshot the same fields in the output of `--json`. */
interface DamagedSnapshot extends SnapshotFile {
  readonly clusterId: null;
  readonly term: null;
  readonly chain: null;
  readonly membership: null;
  readonly fault: string;
}

export interface InspectedSegment {
  readonly path: string;
  readonly size: number;
  readonly checksum: string;
  /** The ids of the cluster and the directory that wrote this log file. Null if the header is damaged. */
  readonly owner: Owner | null;
  /** The index of the file's first entry. */
  readonly first: number;
  /**
   * How many bytes of the file are valid lines of the log. The number is 0 if the file comes after an invalid line, or
   * if a snapshot has replaced the file.
   */
  readonly validBytes: number;
}

export interface Inspection {
  readonly identity: Identity | null;
  readonly vote: Recovered['vote'] | null;
  readonly segments: readonly InspectedSegment[];
  /** The index before the first entry of the log. */
  readonly base: number;
  /** The index of the last valid entry, or `base` if there is none. */
  readonly last: number;
  /** The newest entries and notes. `readEntries` also returns the older entries. */
  readonly entries: readonly InspectedEntry[];
  readonly notes: readonly InspectedNote[];
  /** The highest indexes that the log records as synced and as committed. */
  readonly synced: number;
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

/**
 * Inspects a directory, and returns at most `linesMax` entries and as many notes.
 * It yields only `list` and `read` operations. Throws `Refused` if a file has another format.
 *
 * `reader` receives the lines of every snapshot, the newest first. Then it gets a call of `begin`, and the commands of
 * the log.
 */
export function* inspect(linesMax = Infinity, reader = NO_READER): Steps<Inspection> {
  checkLayout(yield* listDirectory('.'));
  const identityBytes = yield* readFile(IDENTITY);
  const voteBytes = yield* readFile(VOTE);
  checkFormat(IDENTITY, identityBytes);
  checkFormat(VOTE, voteBytes);
  const identity = identityBytes === null ? null : readIdentity(identityBytes);

  const snapshots: InspectedSnapshot[] = [];
  for (const index of parseFileNumbers(yield* listDirectory(SNAPSHOTS)).reverse()) {
    snapshots.push(yield* inspectSnapshot(index, reader));
  }
  // The reader has seen the lines of all snapshots, even of damaged ones. This call declares those lines invalid.
  reader.begin?.();

  const newestValid = snapshots.find((snapshot) => snapshot.fault === null);
  const truncationBytes = yield* readFile(CUT);
  const truncation = truncationBytes === null ? null : readTruncation(truncationBytes);
  const scanner = new LogScanner({
    snapshot: newestValid === undefined ? null : snapshotPosition(newestValid),
    truncationFrom: truncation?.from ?? null,
    collector: null,
    stateReader: reader,
  });
  const log = yield* inspectLog(scanner, linesMax);
  const { scan } = scanner;

  return {
    identity,
    vote: voteBytes === null ? null : (readVote(voteBytes)?.vote ?? null),
    base: scan.base.index,
    last: scan.last.index,
    ...log,
    synced: scan.synced,
    committed: scan.committed,
    bad: scan.bad ? { ...scan.bad, isDamage: isDamaged(scan, RULES) } : null,
    snapshots,
    verdict: yield* findVerdict(identity, scan),
  };
}

/** Passes the lines of the snapshot at `index` to `reader`. It yields only `read` operations. */
export function* readState(index: number, reader: StateReader): Steps<void> {
  const snapshot = new SnapshotReader(reader);
  yield* readParts(snapshotPath(index), (part) => snapshot.feed(part));
}

function snapshotPosition({ index, term, chain }: ValidSnapshot): ChainPosition {
  return { index, term, chain: Number.parseInt(chain, 16) };
}

function* inspectSnapshot(index: number, stateReader: StateReader): Steps<InspectedSnapshot> {
  const path = snapshotPath(index);
  const reader = new SnapshotReader(stateReader);
  let crc = 0;
  const size = yield* readParts(path, (part) => {
    reader.feed(part);
    crc = crc32(part, 0, part.length, crc);
  });
  const contents = reader.finish();
  refuseFormat(path, reader.formatProblem);

  const file = { path, index, size: size ?? 0, checksum: hex(crc) };
  if (typeof contents === 'string') return damagedSnapshot(file, contents);
  const { clusterId, at, membership } = contents.header;
  if (at.index !== index) return damagedSnapshot(file, `it has index ${at.index}`);
  return { ...file, clusterId, term: at.term, chain: hex(at.chain), membership, fault: null };
}

function damagedSnapshot(file: SnapshotFile, fault: string): DamagedSnapshot {
  return { ...file, clusterId: null, term: null, chain: null, membership: null, fault };
}

/** Passes each file of the log to `scanner`, and keeps the newest `linesMax` entries and notes. */
function* inspectLog(
  scanner: LogScanner,
  linesMax: number,
): Steps<Pick<Inspection, 'segments' | 'entries' | 'notes'>> {
  const { scan } = scanner;
  let segments: InspectedSegment[] = [];
  let entries: InspectedEntry[] = [];
  let notes: InspectedNote[] = [];

  for (const first of parseFileNumbers(yield* listDirectory(LOG))) {
    const bytes = yield* readFile(segmentPath(first));
    if (bytes === null) continue;

    scanner.add({ first, bytes });
    if (scan.segments[0]?.first === first) {
      // The log begins here, so a snapshot has replaced the earlier files.
      segments = segments.map((segment) => ({ ...segment, validBytes: 0 }));
      entries = [];
      notes = [];
    }

    const segment = describeSegment({ first, bytes }, scan);
    segments.push(segment);
    for (const line of parseLines(segment, bytes, scan, scan.last.index - linesMax)) {
      if ('index' in line) entries.push(line);
      else notes.push(line);
    }
    for (const lines of [entries, notes]) lines.splice(0, lines.length - linesMax);
  }

  // A later file may record these entries as synced or committed.
  entries = entries.map((entry) => ({ ...entry, status: classifyEntry(entry.index, scan) }));
  return { segments, entries, notes };
}

/** `scan` must already include the file. */
function describeSegment({ first, bytes }: SegmentFile, scan: Scan): InspectedSegment {
  return {
    path: segmentPath(first),
    size: bytes.length,
    checksum: hex(crc32(bytes)),
    owner: readSegmentHeader(bytes)?.owner ?? null,
    first,
    validBytes: scan.segments.findLast((each) => each.first === first)?.size ?? 0,
  };
}

/**
 * Reads the valid entries of one segment again. The entries are decoded while the caller iterates. Returns null if a
 * running node has removed or truncated the file since the inspection.
 */
export function* readEntries(
  inspection: Inspection,
  segment: InspectedSegment,
): Steps<Iterable<InspectedEntry> | null> {
  if (segment.validBytes === 0) return [];
  const bytes = (yield* readFile(segment.path))?.subarray(0, segment.size);
  if (bytes === undefined || hex(crc32(bytes)) !== segment.checksum) return null;
  return withoutNotes(parseLines(segment, bytes, inspection, 0));
}

function* withoutNotes(lines: Iterable<InspectedEntry | InspectedNote>): Iterable<InspectedEntry> {
  for (const line of lines) if ('index' in line) yield line;
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const ENTRY_START = new TextEncoder().encode('{"index"');

type Progress = Pick<Scan, 'committed' | 'synced'>;

/** Yields the lines that follow the entry `after`. The scanner has verified them. */
function* parseLines(
  { path, first, validBytes }: InspectedSegment,
  bytes: Uint8Array,
  progress: Progress,
  after: number,
): Iterable<InspectedEntry | InspectedNote> {
  let index = first - 1;
  for (let start = 0, line = 1; start < validBytes; line++) {
    const end = bytes.indexOf(LINE_FEED, start);
    const isHeader = line === 1;
    const isEntry = startsWith(bytes, start, ENTRY_START);
    if (isEntry) index += 1;

    if (isEntry && index > after) {
      const text = decoder.decode(bytes.subarray(start, end));
      const term = readTerm(bytes, start);
      const kind = parseBody(extractContent(text))?.kind ?? 'command';
      const chain = hex(readChain(bytes, end + 1));
      yield { index, term, kind, status: classifyEntry(index, progress), chain, path, line, text };
    } else if (!isEntry && !isHeader && index >= after) {
      const note = readNote(bytes, start, end);
      if (note !== null) yield { ...note, path, line };
    }
    start = end + 1;
  }
}

function classifyEntry(index: number, { committed, synced }: Progress): EntryStatus {
  if (index <= committed) return 'committed';
  return index <= synced ? 'synced' : 'written';
}

/** Returns what a start of the node would do with this directory. */
function* findVerdict(identity: Identity | null, { bad }: Scan): Steps<Inspection['verdict']> {
  // Without a valid identity, recovery ends before it compares these placeholders.
  const expected: ExpectedIdentity = identity ?? { clusterId: '', nodeId: nodeId(0), name: '' };
  const obstacle = yield* dryRunRecovery(expected);
  if (obstacle !== null) {
    return { code: obstacle.code === 'blank' ? 'blank' : 'refused', message: obstacle.message };
  }

  if (bad !== null) return { code: 'tail-will-be-cut', message: describeTornTail(bad) };
  return { code: 'sound', message: 'the files are intact' };
}

function describeTornTail({ path, line, why, expected, isCut }: BadLine): string {
  const reason = isCut ? why : `${why}. No note confirms entry ${expected}`;
  return `${path}, line ${line}: ${reason}: the next start cuts from here on`;
}
