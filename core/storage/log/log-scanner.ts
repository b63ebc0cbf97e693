/**
 * Reads and verifies the files of a log (its segments), for recovery and for `relevo inspect`. It finds the valid
 * entries, the first invalid line, and how far the notes confirm that the log was synced. An invalid line before that
 * point is damage. After it, it is a write that a crash interrupted, and can be removed.
 */
import type { Entry } from '../../raft/index.js';
import type { ChainPosition, Segment } from './log-state.js';
import {
  BEGINNING,
  isOtherFormat,
  readHeader,
  readNote,
  type SegmentHeader,
} from './notes-and-headers.js';
import { RecoveredPiece, type PieceReader } from './evicted-lines.js';
import { segmentPath } from '../paths.js';
import { readEntry, skipLine, type LineCursor } from './entry-line.js';
import { LINE_FEED, startsWith, TAIL_BYTES, TAIL_START } from '../sealed-line.js';
import type { StorageRules } from '../rules.js';
import { StoredEntry, withLazyText } from './stored-entry.js';

export interface SegmentFile {
  /** The index in its name. */
  readonly first: number;
  readonly bytes: Uint8Array;
}

/** The first invalid line of the log. */
export interface BadLine {
  readonly path: string;
  /** The position of its file in the order of the files. */
  readonly file: number;
  /** The number of the line in its file, from 1. */
  readonly line: number;
  /** The start of the line in its file, in bytes. */
  readonly offset: number;
  /** The index of the entry that should be here, or that should come next. */
  readonly expected: number;
  readonly why: string;
  /** True if no crash can cause this, whatever the notes say. */
  readonly isImpossible: boolean;
  /** True if a truncation from this entry on was in progress. */
  readonly isCut: boolean;
}

/** What the files contain. */
export class Scan {
  base = BEGINNING;
  last = BEGINNING;
  /** The valid segments. The last one ends before the invalid line. */
  segments: Segment[] = [];
  pieces: RecoveredPiece[] = [];
  entries: Entry[] = [];
  bad: BadLine | null = null;
  /** Valid notes and headers, anywhere in the files, confirm that entries up to here were synced. */
  confirmed = 0;
  committed = 0;
  /** How many files, from the first on, belong to a log that a snapshot has replaced. */
  superseded = 0;
}

/** Returns whether the log has an invalid line that no crash can explain. */
export const isDamaged = ({ bad, confirmed }: Scan, rules: StorageRules): boolean =>
  bad !== null && (bad.isImpossible || rules.isDamage(bad.expected, confirmed));

/** How many bytes are decoded, and kept as one piece, at a time. */
const BLOCK_BYTES = 256 * 1024;
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Returns the header of a segment, or null if it is not a valid header of this format. */
export function readFirstLine(bytes: Uint8Array): SegmentHeader | null {
  const feed = bytes.indexOf(LINE_FEED);
  return feed < 0 ? null : readHeader(bytes, 0, feed);
}

/** Reads the files of a log one by one, in the order of their names. It keeps only their entries. */
export class LogScanner {
  readonly #snapshot: ChainPosition | null;
  readonly #cutFrom: number | null;
  readonly scan = new Scan();
  readonly #reader: PieceReader | null;
  /** The position of the file that is being read, in the order of the files. */
  #fileNumber = -1;
  /** How many pieces, from the first on, are not in memory. */
  #evicted = 0;

  /**
   * `snapshot` is the position of the newest valid snapshot. `cutFrom` is the start of an interrupted truncation, or
   * null. With a `reader`, most committed lines do not stay in memory.
   */
  constructor(
    snapshot: ChainPosition | null,
    cutFrom: number | null,
    reader: PieceReader | null = null,
  ) {
    this.#reader = reader;
    this.#snapshot = snapshot;
    this.#cutFrom = cutFrom;
  }

  /** True until the first valid segment was found. */
  get #isFirst(): boolean {
    return this.scan.segments.length === 0;
  }

  add(file: SegmentFile): void {
    this.#fileNumber++;
    if (this.scan.bad === null || this.#isReplacedBy(file)) this.#read(file);
    else if (!this.scan.bad.isCut) this.#searchConfirmations(file.bytes, 0);
  }

  /**
   * Returns true if the invalid line belongs to a log that a snapshot had replaced, and a crash interrupted the removal
   * of its files. Then `file` begins the new log, directly after the snapshot. The end of the old log may be
   * incomplete, if none of its notes confirms it.
   */
  #isReplacedBy(file: SegmentFile): boolean {
    const [after, snapshot] = [readFirstLine(file.bytes)?.after ?? null, this.#snapshot];
    if (this.scan.bad === null || this.scan.bad.isImpossible || this.scan.bad.isCut) return false;
    if (this.scan.confirmed >= this.scan.bad.expected) return false;
    if (after === null || snapshot === null || after.index + 1 !== file.first) return false;
    return after.index > this.scan.last.index && samePosition(after, snapshot);
  }

  #read(file: SegmentFile): void {
    this.scan.bad = null;
    const feed = file.bytes.indexOf(LINE_FEED);
    const after = readFirstLine(file.bytes)?.after ?? null;
    const why = this.#checkHeader(file, feed, after);
    if (why !== null) {
      // A crash may leave a new segment incomplete, which is created with one write. The first one was synced long ago.
      const isImpossible = this.#isFirst || after !== null;
      this.#reject(file, 0, 1, why, isImpossible);
      return;
    }
    if (after === null) return;
    this.#begin(after);
    this.scan.confirmed = Math.max(this.scan.confirmed, after.index);
    this.#readLines(file, feed + 1);
  }

  #checkHeader(file: SegmentFile, feed: number, after: ChainPosition | null): string | null {
    if (after === null) {
      return isOtherFormat(file.bytes, 0, feed)
        ? 'another version of Relevo wrote it, in another format'
        : 'it is not a segment header with a correct checksum';
    }
    if (after.index + 1 !== file.first) return `it begins with entry ${after.index + 1}`;
    const last = this.scan.last;
    if (this.#isFirst || samePosition(after, last) || this.#supersedes(after)) return null;
    if (after.index > last.index) return `entries ${last.index + 1} to ${after.index} are missing`;
    if (after.index < last.index) return `entry ${file.first} is also in the previous segment`;
    return `its header does not match entry ${last.index} at the end of the previous segment`;
  }

  /**
   * Returns true if `after` starts a log that follows a snapshot. Then the earlier files remain from an interrupted
   * removal.
   */
  #supersedes(after: ChainPosition): boolean {
    const snapshot = this.#snapshot;
    // That snapshot may be removed already. A newer one covers everything that it covered.
    if (snapshot === null || after.index > snapshot.index) return false;
    return after.index < snapshot.index || samePosition(after, snapshot);
  }

  #begin(after: ChainPosition): void {
    if (!this.#isFirst && samePosition(after, this.scan.last)) return;
    this.scan.base = after;
    this.scan.last = after;
    this.scan.superseded = this.#fileNumber;
    this.scan.segments = [];
    this.scan.pieces = [];
    this.#evicted = 0;
    this.scan.entries = [];
  }

  #readLines(file: SegmentFile, header: number): void {
    const segment: Segment = {
      first: file.first,
      after: this.scan.last,
      size: header,
      positions: [],
    };
    this.scan.segments.push(segment);
    let line = 2;
    while (segment.size < file.bytes.length && this.scan.bad === null) {
      line += this.#readBlock(file, segment, line);
    }
  }

  /**
   * Reads some complete lines from `segment.size` on, and returns how many. Each block becomes its own piece, so memory
   * can be released in small steps, and no decoded text is longer than a block and a line.
   */
  #readBlock(file: SegmentFile, segment: Segment, first: number): number {
    const { bytes } = file;
    const from = segment.size;
    const block = bytes.subarray(from, endOfBlock(bytes, from));
    const text = decoder.decode(block);
    const cursor = { bytes: block, text, at: 0, textAt: 0, chain: this.scan.last.chain };
    const run = new RecoveredPiece(segment, this.scan.last.index + 1, block.length);
    let line = first;
    for (; cursor.at < block.length; line++) {
      const why = this.#readLine(bytes, segment, cursor, run);
      if (why !== null) {
        this.#reject(file, segment.size, line, why, false);
        break;
      }
      segment.size = from + cursor.at;
    }
    if (run.starts.length > 1) this.#addPiece(run);
    return line - first;
  }

  /** Reads the line at `segment.size`, and copies it into `run` if it is an entry. Returns why it is invalid, or null. */
  #readLine(
    bytes: Uint8Array,
    segment: Segment,
    cursor: LineCursor,
    run: RecoveredPiece,
  ): string | null {
    const start = segment.size;
    const expected = this.scan.last.index + 1;
    if (this.#isCutAt(bytes, start))
      return `the removal of the entries from ${expected} on was interrupted`;
    if (isNoteAt(bytes, start))
      return this.#readNote(bytes, start, cursor)
        ? null
        : 'it is not a note with a correct checksum';
    const startInBlock = cursor.at;
    const entry = readEntry(cursor);
    if (typeof entry === 'string') return entry;
    const { index, term, body } = entry;
    if (index !== expected) return `it is entry ${index}, but entry ${expected} was expected`;
    const lineInRun = run.addLine(cursor.bytes.subarray(startInBlock, cursor.at));
    this.scan.entries.push(new StoredEntry(index, term, body, run, lineInRun));
    segment.positions.push(start);
    this.scan.last = { index, term, chain: cursor.chain };
    return null;
  }

  #addPiece(piece: RecoveredPiece): void {
    const { entries, pieces } = this.scan;
    pieces.push(piece);
    for (let at = entries.length - piece.starts.length + 1; at < entries.length; at++) {
      const entry = entries[at];
      if (entry !== undefined) entries[at] = withLazyText(entry, piece);
    }
    // Committed lines are never cut, so their files keep them. The newest piece stays, because its file is being written.
    while (
      this.#reader !== null &&
      (pieces[this.#evicted + 1]?.first ?? Infinity) <= this.scan.committed
    )
      pieces[this.#evicted++]?.evict(this.#reader);
  }

  /**
   * Returns true at the first entry of an interrupted truncation, whose bytes may be partly cleared. A valid note
   * before it is kept.
   */
  #isCutAt(bytes: Uint8Array, start: number): boolean {
    if (this.scan.last.index + 1 !== this.#cutFrom) return false;
    const feed = bytes.indexOf(LINE_FEED, start);
    return feed < 0 || readNote(bytes, start, feed) === null;
  }

  #readNote(bytes: Uint8Array, start: number, cursor: LineCursor): boolean {
    const feed = bytes.indexOf(LINE_FEED, start);
    const note = feed < 0 ? null : readNote(bytes, start, feed);
    if (note === null || note.synced > this.scan.last.index) return false;
    this.scan.confirmed = Math.max(this.scan.confirmed, note.synced);
    this.scan.committed = Math.max(this.scan.committed, note.committed);
    skipLine(cursor);
    return true;
  }

  #reject(
    { first, bytes }: SegmentFile,
    offset: number,
    line: number,
    why: string,
    isImpossible: boolean,
  ): void {
    const expected = this.scan.last.index + 1;
    const path = segmentPath(first);
    const isCut = expected === this.#cutFrom;
    this.scan.bad = {
      path,
      file: this.#fileNumber,
      line,
      offset,
      expected,
      why,
      isImpossible,
      isCut,
    };
    if (!isCut) this.#searchConfirmations(bytes, offset);
  }

  /**
   * Searches the bytes after an invalid line for notes and headers. It does not rely on line feeds, because one may be
   * damaged.
   */
  #searchConfirmations(bytes: Uint8Array, from: number): void {
    for (let at = bytes.indexOf(BRACE, from); at >= 0; at = bytes.indexOf(BRACE, at + 1)) {
      const isNote = isNoteAt(bytes, at);
      if (!isNote && !isHeaderAt(bytes, at)) continue;
      const end = endOfSealed(bytes, at);
      const synced = isNote
        ? readNote(bytes, at, end)?.synced
        : readHeader(bytes, at, end)?.after.index;
      this.scan.confirmed = Math.max(this.scan.confirmed, synced ?? 0);
    }
  }
}

/** Returns the end of the last line that fits completely into a block. A longer line forms its own block. */
function endOfBlock(bytes: Uint8Array, from: number): number {
  const within = bytes.lastIndexOf(LINE_FEED, from + BLOCK_BYTES - 1);
  const feed = within >= from ? within : bytes.indexOf(LINE_FEED, from + BLOCK_BYTES);
  return feed < 0 ? bytes.length : feed + 1;
}

const BRACE = '{'.charCodeAt(0);
const encoder = new TextEncoder();
const NOTE_START = encoder.encode('{"note":');
const HEADER_START = encoder.encode('{"log":');
/** No note or header is larger than this. */
const SEALED_BYTES_MAX = 512;

const isNoteAt = (bytes: Uint8Array, at: number): boolean => startsWith(bytes, at, NOTE_START);
const isHeaderAt = (bytes: Uint8Array, at: number): boolean => startsWith(bytes, at, HEADER_START);

/** Returns the end of a sealed line that starts at `at`, without its line feed. */
function endOfSealed(bytes: Uint8Array, at: number): number {
  const limit = Math.min(bytes.length, at + SEALED_BYTES_MAX);
  for (let offset = at; offset < limit; offset++) {
    if (startsWith(bytes, offset, TAIL_START)) return offset + TAIL_BYTES;
  }
  return at;
}

const samePosition = (a: ChainPosition, b: ChainPosition): boolean =>
  a.index === b.index && a.term === b.term && a.chain === b.chain;
