/**
 * Reads and verifies the files of a log (its segments), for recovery and for `relevo inspect`. It finds the valid
 * entries and the first invalid line.
 *
 * A segment has a header line, entries, and notes: lines that record up to which entry the log was synced. An invalid
 * line in the synced part is corruption. An invalid line after that part is a torn write, which recovery may remove.
 */
import type { EntryCollector } from './entry-collector.js';
import type { ChainPosition, Segment } from './log-state.js';
import { BEGINNING, readHeader, readNote, type SegmentHeader } from './notes-and-headers.js';
import { RecoveredPiece } from './evicted-lines.js';
import { segmentPath } from '../paths.js';
import { readEntry, skipLine, type LineCursor } from './entry-line.js';
import {
  endOfBlock,
  LINE_FEED,
  startsWith,
  TAIL_BYTES,
  TAIL_START,
  TEXT_BLOCK_BYTES,
} from '../sealed-line.js';
import type { StorageRules } from '../rules.js';
import type { StateReader } from '../types.js';
import { checkFormat } from '../other-format.js';

export interface SegmentFile {
  /** The index of the file's first entry, from the file name. */
  readonly first: number;
  readonly bytes: Uint8Array;
}

/**
 * The first invalid line of the log. `relevo inspect --json` prints these fields. There are three causes:
 * - Damage: the line `isCorrupt`, or the log records its entry as synced (see `isDamaged`). The node refuses to start.
 * - An interrupted truncation (`isCut`). Recovery completes the truncation.
 * - Otherwise, a torn write. Recovery removes this line and all later lines.
 */
export interface BadLine {
  readonly path: string;
  /** How many files come before the file with this line. */
  readonly file: number;
  /** The number of the line in its file, from 1. */
  readonly line: number;
  /** The start of the line in its file, in bytes. */
  readonly offset: number;
  /** The index of the entry that should be here, or that should come next. */
  readonly expected: number;
  readonly why: string;
  /** True if a crash cannot cause this fault, so the fault is corruption even if no note confirms the entry. */
  readonly isCorrupt: boolean;
  /** True if a crash interrupted a truncation from this entry on (log/cut.json). */
  readonly isCut: boolean;
}

/** The result of a scan. A position is an entry's index and term, with the checksum of the log up to it (`chain`). */
export class Scan {
  /** The valid entries are those after `base`, up to `last`. */
  base = BEGINNING;
  last = BEGINNING;
  /** The valid segments. The last segment ends before the invalid line. */
  segments: Segment[] = [];
  bad: BadLine | null = null;
  /** The highest indexes that valid notes or headers record as synced and as committed. */
  synced = 0;
  committed = 0;
  /** How many files, from the first on, belong to a log that a snapshot has replaced. */
  superseded = 0;
}

/** Returns whether the log has an invalid line that no crash can explain. */
export const isDamaged = ({ bad, synced }: Scan, rules: StorageRules): boolean =>
  bad !== null && (bad.isCorrupt || rules.isDamage(bad.expected, synced));

const LINE_AFTER_HEADER = 2;
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Returns the header of a segment, or null if it is not a valid header of this format. */
export function readSegmentHeader(bytes: Uint8Array): SegmentHeader | null {
  const lineEnd = bytes.indexOf(LINE_FEED);
  return lineEnd < 0 ? null : readHeader(bytes, 0, lineEnd);
}

interface ScanOptions {
  /** The position of the newest valid snapshot, or null. */
  readonly snapshot: ChainPosition | null;
  /** The first entry of a truncation that a crash has interrupted, or null. */
  readonly truncationFrom: number | null;
  /** Keeps the valid entries. With null, the scanner only verifies, and its memory does not grow with the log. */
  readonly collector: EntryCollector | null;
  /** Receives the text of each valid command. */
  readonly stateReader: StateReader;
}

/** Reads the files of a log one by one, in the order of their names. The result is in `scan`. */
export class LogScanner {
  readonly scan = new Scan();
  readonly #snapshot: ChainPosition | null;
  readonly #truncationFrom: number | null;
  readonly #collector: EntryCollector | null;
  readonly #stateReader: StateReader;
  /** How many files come before the current file. The first `add` raises this number to 0. */
  #fileNumber = -1;

  constructor({ snapshot, truncationFrom, collector, stateReader }: ScanOptions) {
    this.#snapshot = snapshot;
    this.#truncationFrom = truncationFrom;
    this.#collector = collector;
    this.#stateReader = stateReader;
  }

  get keepsEntries(): boolean {
    return this.#collector !== null;
  }

  get #hasNoSegment(): boolean {
    return this.scan.segments.length === 0;
  }

  /** Throws `Refused` if the file needs another release. */
  add(file: SegmentFile): void {
    checkFormat(segmentPath(file.first), file.bytes);
    this.#fileNumber++;

    const { bad } = this.scan;
    if (bad === null) {
      this.#readSegment(file);
    } else if (this.#startsReplacementLog(file, bad)) {
      this.scan.bad = null;
      this.#readSegment(file);
    } else if (!bad.isCut) {
      this.#scanForSyncedIndex(file.bytes, 0);
    }
  }

  /**
   * Returns true if `file` begins a new log directly after the snapshot, and `bad` is only the torn end of the old log:
   * 1. The log ends at entry 10, with a note that is not synced.
   * 2. The node installs a snapshot at entry 50, and creates the segment that begins with entry 51.
   * 3. The power fails before the old segment is removed, and the note is torn.
   * The new header records entry 50 as synced. Without this rule, the torn note would therefore count as damage.
   */
  #startsReplacementLog(file: SegmentFile, bad: BadLine): boolean {
    const isTornWrite = !bad.isCorrupt && !bad.isCut && bad.expected > this.scan.synced;
    if (!isTornWrite) return false;

    const after = readSegmentHeader(file.bytes)?.after ?? null;
    const hasValidHeader = after !== null && after.index + 1 === file.first;
    if (!hasValidHeader) return false;

    const followsSnapshot = this.#snapshot !== null && samePosition(after, this.#snapshot);
    return followsSnapshot && after.index > this.scan.last.index;
  }

  #readSegment(file: SegmentFile): void {
    const lineEnd = file.bytes.indexOf(LINE_FEED);
    const after = readSegmentHeader(file.bytes)?.after ?? null;
    const why = this.#headerProblem(file, after);
    if (why !== null) {
      // A crash explains only an unreadable header, and not in the oldest segment, whose header is always synced.
      const isCorrupt = this.#hasNoSegment || after !== null;
      this.#recordBadLine(file, { offset: 0, line: 1, why, isCorrupt });
      return;
    }
    if (after === null) return;

    this.#continueOrRestart(after);
    this.scan.synced = Math.max(this.scan.synced, after.index);
    this.#readLines(file, lineEnd + 1);
  }

  /** Returns why the header is invalid, or null. `after` is the entry before the segment, or null if unreadable. */
  #headerProblem(file: SegmentFile, after: ChainPosition | null): string | null {
    if (after === null) return 'it is not a segment header with a correct checksum';
    if (after.index + 1 !== file.first) return `it begins with entry ${after.index + 1}`;

    const last = this.scan.last;
    if (this.#hasNoSegment || samePosition(after, last) || this.#isCoveredBySnapshot(after))
      return null;

    if (after.index > last.index) return `entries ${last.index + 1} to ${after.index} are missing`;
    if (after.index < last.index) return `entry ${file.first} is also in the previous segment`;
    return `its header does not match entry ${last.index} at the end of the previous segment`;
  }

  /** Returns true if the snapshot covers all entries up to `after`. The earlier files are then obsolete. */
  #isCoveredBySnapshot(after: ChainPosition): boolean {
    const snapshot = this.#snapshot;
    if (snapshot === null || after.index > snapshot.index) return false;
    return after.index < snapshot.index || samePosition(after, snapshot);
  }

  /** Discards the earlier segments, unless the segment that begins after `after` continues them. */
  #continueOrRestart(after: ChainPosition): void {
    if (!this.#hasNoSegment && samePosition(after, this.scan.last)) return;

    this.scan.base = after;
    this.scan.last = after;
    // The discarded log may have been longer, and its notes confirm no entry of this one.
    this.scan.synced = 0;
    this.scan.superseded = this.#fileNumber;
    this.scan.segments = [];
    this.#collector?.clear();
  }

  #readLines(file: SegmentFile, headerBytes: number): void {
    const segment: Segment = {
      first: file.first,
      after: this.scan.last,
      size: headerBytes,
      offsets: [],
    };
    this.scan.segments.push(segment);

    let line = LINE_AFTER_HEADER;
    while (segment.size < file.bytes.length && this.scan.bad === null) {
      line += this.#readBlock(file, segment, line);
    }
  }

  /**
   * Reads one block from `segment.size` on, and returns the number of its valid lines. Each block becomes one piece, so
   * that memory can be released in small steps.
   */
  #readBlock(file: SegmentFile, segment: Segment, firstLine: number): number {
    const { bytes } = file;
    const from = segment.size;
    const block = bytes.subarray(from, endOfBlock(bytes, from, TEXT_BLOCK_BYTES));
    const text = decoder.decode(block);
    const cursor = { bytes: block, text, at: 0, textAt: 0, chain: this.scan.last.chain };
    const piece = new RecoveredPiece(segment, this.scan.last.index + 1, block.length);

    let line = firstLine;
    for (; cursor.at < block.length; line++) {
      const why = this.#readLine(bytes, segment, cursor, piece);
      if (why !== null) {
        this.#recordBadLine(file, { offset: segment.size, line, why, isCorrupt: false });
        break;
      }
      segment.size = from + cursor.at;
    }

    this.#collector?.finishPiece(piece);
    this.#collector?.evictCommitted(this.scan.committed);
    return line - firstLine;
  }

  /** Reads the line at `segment.size`, and copies an entry into `piece`. Returns why the line is invalid, or null. */
  #readLine(
    bytes: Uint8Array,
    segment: Segment,
    cursor: LineCursor,
    piece: RecoveredPiece,
  ): string | null {
    const start = segment.size;
    const expected = this.scan.last.index + 1;
    if (this.#isTruncationAt(bytes, start))
      return `the removal of the entries from ${expected} on was interrupted`;
    if (isNoteAt(bytes, start)) {
      const isValid = this.#tryReadNote(bytes, start, cursor);
      return isValid ? null : 'it is not a note with a correct checksum';
    }

    const startInBlock = cursor.at;
    const entry = readEntry(cursor);
    if (typeof entry === 'string') return entry;
    const { index, term, body } = entry;
    if (index !== expected) return `it is entry ${index}, but entry ${expected} was expected`;

    this.scan.last = { index, term, chain: cursor.chain };
    if (body.kind === 'command') this.#stateReader.addCommand?.(body.text);
    if (this.#collector !== null) {
      this.#collector.add(entry, cursor.bytes.subarray(startInBlock, cursor.at), piece);
      segment.offsets.push(start);
    }
    return null;
  }

  /** Returns true at the first entry of an interrupted truncation. A valid note before that entry is kept. */
  #isTruncationAt(bytes: Uint8Array, start: number): boolean {
    if (this.scan.last.index + 1 !== this.#truncationFrom) return false;
    const lineEnd = bytes.indexOf(LINE_FEED, start);
    return lineEnd < 0 || readNote(bytes, start, lineEnd) === null;
  }

  #tryReadNote(bytes: Uint8Array, start: number, cursor: LineCursor): boolean {
    const lineEnd = bytes.indexOf(LINE_FEED, start);
    const note = lineEnd < 0 ? null : readNote(bytes, start, lineEnd);
    if (note === null || note.synced > this.scan.last.index) return false;

    this.scan.synced = Math.max(this.scan.synced, note.synced);
    this.scan.committed = Math.max(this.scan.committed, note.committed);
    skipLine(cursor);
    return true;
  }

  #recordBadLine(
    { first, bytes }: SegmentFile,
    { offset, line, why, isCorrupt }: Pick<BadLine, 'offset' | 'line' | 'why' | 'isCorrupt'>,
  ): void {
    const expected = this.scan.last.index + 1;
    const path = segmentPath(first);
    const isCut = expected === this.#truncationFrom;
    this.scan.bad = {
      path,
      file: this.#fileNumber,
      line,
      offset,
      expected,
      why,
      isCorrupt,
      isCut,
    };

    if (!isCut) this.#scanForSyncedIndex(bytes, offset);
  }

  /**
   * Raises `synced` from the notes and headers after an invalid line, because only they can prove damage:
   * 1. The node syncs entries 5 to 9, acknowledges them, and writes a note after them.
   * 2. The disk damages entry 7.
   * 3. A scan that stopped at entry 7 would see a torn write, and recovery would remove acknowledged entries.
   *
   * The search ignores line feeds, which may be damaged. It must not run after an interrupted truncation: the notes
   * there describe removed entries.
   */
  #scanForSyncedIndex(bytes: Uint8Array, from: number): void {
    for (let at = bytes.indexOf(BRACE, from); at >= 0; at = bytes.indexOf(BRACE, at + 1)) {
      const isNote = isNoteAt(bytes, at);
      if (!isNote && !isHeaderAt(bytes, at)) continue;

      const end = endOfNoteOrHeader(bytes, at);
      const synced = isNote
        ? readNote(bytes, at, end)?.synced
        : readHeader(bytes, at, end)?.after.index;
      this.scan.synced = Math.max(this.scan.synced, synced ?? 0);
    }
  }
}

const BRACE = '{'.charCodeAt(0);
const encoder = new TextEncoder();
const NOTE_START = encoder.encode('{"note":');
const HEADER_START = encoder.encode('{"log":');
const NOTE_OR_HEADER_BYTES_MAX = 512;

const isNoteAt = (bytes: Uint8Array, at: number): boolean => startsWith(bytes, at, NOTE_START);
const isHeaderAt = (bytes: Uint8Array, at: number): boolean => startsWith(bytes, at, HEADER_START);

/** Returns the offset after the checksum of the note or header at `at`. Returns `at` if that line has no checksum. */
function endOfNoteOrHeader(bytes: Uint8Array, at: number): number {
  const limit = Math.min(bytes.length, at + NOTE_OR_HEADER_BYTES_MAX);
  for (let offset = at; offset < limit; offset++) {
    if (startsWith(bytes, offset, TAIL_START)) return offset + TAIL_BYTES;
  }
  return at;
}

const samePosition = (a: ChainPosition, b: ChainPosition): boolean =>
  a.index === b.index && a.term === b.term && a.chain === b.chain;
