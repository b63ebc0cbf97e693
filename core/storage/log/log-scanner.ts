/**
 * Reads and verifies the files of a log (its segments), for recovery and for `relevo inspect`. It finds the valid
 * entries and the first invalid line.
 *
 * A segment has a header line, entries, and notes: lines that record up to which entry the log was synced. An invalid
 * line in the synced part is corruption. An invalid line after that part is a torn write, which recovery may remove.
 */
import type { Entry, RecoveredEntry } from '../../raft/index.js';
import type { ChainPosition, Segment } from './log-state.js';
import { BEGINNING, readHeader, readNote, type SegmentHeader } from './notes-and-headers.js';
import { RecoveredPiece, type PieceReader } from './evicted-lines.js';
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
import { createLazyEntry, StoredEntry, withLazyText } from './stored-entry.js';

export interface SegmentFile {
  /** The index of the file's first entry, from the file name. */
  readonly first: number;
  readonly bytes: Uint8Array;
}

/** The first invalid line of the log. */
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
  /** The bytes of the entries. A piece is one buffer with consecutive lines. */
  pieces: RecoveredPiece[] = [];
  entries: RecoveredEntry[] = [];
  bad: BadLine | null = null;
  /** The highest indexes that valid notes or headers record as synced (`confirmed`) and as committed. */
  confirmed = 0;
  committed = 0;
  /** How many files, from the first on, belong to a log that a snapshot has replaced. */
  superseded = 0;
}

/** Returns whether the log has an invalid line that no crash can explain. */
export const isDamaged = ({ bad, confirmed }: Scan, rules: StorageRules): boolean =>
  bad !== null && (bad.isCorrupt || rules.isDamage(bad.expected, confirmed));

/**
 * An entry takes about 300 bytes of the heap. After this many entries, commands are omitted, so that any log fits into
 * the heap.
 */
const COMPLETE_ENTRIES_MAX = 50_000;
/** Only pieces with short lines omit commands. Creating a batch of long commands would read too much from the disk. */
const OMITTING_LINES_MIN = 32;
const LINE_AFTER_HEADER = 2;
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Returns the header of a segment, or null if it is not a valid header of this format. */
export function readSegmentHeader(bytes: Uint8Array): SegmentHeader | null {
  const lineEnd = bytes.indexOf(LINE_FEED);
  return lineEnd < 0 ? null : readHeader(bytes, 0, lineEnd);
}

/** What a scanner needs to keep only a part of the log in memory. */
interface LazyReader {
  readonly pieces: PieceReader;
  readonly isReadEarly: ((text: string) => boolean) | undefined;
}

/**
 * Reads the files of a log one by one, in the order of their names. The scanner keeps only the entries of the files.
 */
export class LogScanner {
  readonly #snapshot: ChainPosition | null;
  readonly #truncationFrom: number | null;
  readonly scan = new Scan();
  readonly #pieceReader: PieceReader | null;
  readonly #isReadEarly: LazyReader['isReadEarly'];
  readonly #stateReader: StateReader | undefined;
  /** How many files come before the current file. The first `add` raises this number to 0. */
  #fileNumber = -1;
  #evictedPieceCount = 0;

  /**
   * `snapshot` is the position of the newest valid snapshot. `truncationFrom` is the start of an interrupted
   * truncation, or null. With a `reader`, most committed lines do not stay in memory. Without `keepsEntries`,
   * the scanner only verifies, and its memory does not grow with the log. `stateReader` gets each command.
   */
  constructor(
    snapshot: ChainPosition | null,
    truncationFrom: number | null,
    reader: LazyReader | null = null,
    readonly keepsEntries = true,
    stateReader?: StateReader,
  ) {
    this.#stateReader = stateReader;
    this.#pieceReader = reader?.pieces ?? null;
    this.#isReadEarly = reader?.isReadEarly;
    this.#snapshot = snapshot;
    this.#truncationFrom = truncationFrom;
  }

  get #hasNoSegment(): boolean {
    return this.scan.segments.length === 0;
  }

  /** Throws `Refused` if the file needs another release. */
  add(file: SegmentFile): void {
    checkFormat(segmentPath(file.first), file.bytes);
    this.#fileNumber++;
    if (this.scan.bad === null || this.#startsReplacementLog(file)) this.#readSegment(file);
    // The notes after an interrupted truncation describe removed entries, so they do not count.
    else if (!this.scan.bad.isCut) this.#scanForSyncedIndex(file.bytes, 0);
  }

  /**
   * Returns true if `file` begins a new log directly after the snapshot, and the invalid line is only the unsynced end
   * of the old log. A crash during the installation of a snapshot leaves both logs.
   */
  #startsReplacementLog(file: SegmentFile): boolean {
    const [after, snapshot] = [readSegmentHeader(file.bytes)?.after ?? null, this.#snapshot];
    if (this.scan.bad === null || this.scan.bad.isCorrupt || this.scan.bad.isCut) return false;
    if (this.scan.confirmed >= this.scan.bad.expected) return false;
    if (after === null || snapshot === null || after.index + 1 !== file.first) return false;
    return after.index > this.scan.last.index && samePosition(after, snapshot);
  }

  #readSegment(file: SegmentFile): void {
    // An earlier invalid line was in the log that this file replaces.
    this.scan.bad = null;
    const lineEnd = file.bytes.indexOf(LINE_FEED);
    const after = readSegmentHeader(file.bytes)?.after ?? null;
    const why = this.#headerProblem(file, after);
    if (why !== null) {
      // A crash explains only an unreadable header, and not in the oldest segment, whose header is always synced.
      const isCorrupt = this.#hasNoSegment || after !== null;
      this.#recordBadLine(file, 0, 1, why, isCorrupt);
      return;
    }
    if (after === null) return;
    this.#continueOrRestart(after);
    this.scan.confirmed = Math.max(this.scan.confirmed, after.index);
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
    this.scan.superseded = this.#fileNumber;
    this.scan.segments = [];
    this.scan.pieces = [];
    this.#evictedPieceCount = 0;
    this.scan.entries = [];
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
        this.#recordBadLine(file, segment.size, line, why, false);
        break;
      }
      segment.size = from + cursor.at;
    }
    if (piece.starts.length > 1) this.#addPiece(piece);
    this.#evictCommittedPieces();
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
    if (isNoteAt(bytes, start))
      return this.#tryReadNote(bytes, start, cursor)
        ? null
        : 'it is not a note with a correct checksum';
    const startInBlock = cursor.at;
    const entry = readEntry(cursor);
    if (typeof entry === 'string') return entry;
    const { index, term, body } = entry;
    if (index !== expected) return `it is entry ${index}, but entry ${expected} was expected`;
    this.scan.last = { index, term, chain: cursor.chain };
    if (body.kind === 'command') this.#stateReader?.addCommand?.(body.text);
    if (!this.keepsEntries) return null;
    const lineInPiece = piece.addLine(cursor.bytes.subarray(startInBlock, cursor.at));
    this.scan.entries.push(new StoredEntry(index, term, body, piece, lineInPiece));
    segment.offsets.push(start);
    return null;
  }

  /** Adds the piece, and saves memory: long commands drop their decoded text. */
  #addPiece(piece: RecoveredPiece): void {
    const { entries, pieces } = this.scan;
    pieces.push(piece);
    const added = entries.splice(entries.length - piece.starts.length + 1);
    const isLong = entries.length >= COMPLETE_ENTRIES_MAX && added.length >= OMITTING_LINES_MIN;
    if (isLong && this.#isReadEarly)
      for (const entry of omitCommands(added, piece, this.#isReadEarly)) entries.push(entry);
    else for (const entry of added) entries.push(withLazyText(entry, piece));
  }

  /**
   * Committed lines are never truncated, so they can be read from the disk again. The newest piece always stays in
   * memory.
   */
  #evictCommittedPieces(): void {
    const { pieces } = this.scan;
    while (
      this.#pieceReader !== null &&
      (pieces[this.#evictedPieceCount + 1]?.first ?? Infinity) <= this.scan.committed
    )
      pieces[this.#evictedPieceCount++]?.evict(this.#pieceReader);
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
    this.scan.confirmed = Math.max(this.scan.confirmed, note.synced);
    this.scan.committed = Math.max(this.scan.committed, note.committed);
    skipLine(cursor);
    return true;
  }

  #recordBadLine(
    { first, bytes }: SegmentFile,
    offset: number,
    line: number,
    why: string,
    isCorrupt: boolean,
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
   * Raises `confirmed` from the notes and headers after an invalid line. The search ignores line feeds, which may be
   * damaged.
   */
  #scanForSyncedIndex(bytes: Uint8Array, from: number): void {
    for (let at = bytes.indexOf(BRACE, from); at >= 0; at = bytes.indexOf(BRACE, at + 1)) {
      const isNote = isNoteAt(bytes, at);
      if (!isNote && !isHeaderAt(bytes, at)) continue;
      const end = endOfNoteOrHeader(bytes, at);
      const synced = isNote
        ? readNote(bytes, at, end)?.synced
        : readHeader(bytes, at, end)?.after.index;
      this.scan.confirmed = Math.max(this.scan.confirmed, synced ?? 0);
    }
  }
}

/** Returns the entries of the piece that must stay objects. The last entry of each term always stays an object. */
function omitCommands(
  entries: readonly Entry[],
  piece: RecoveredPiece,
  isReadEarly: (text: string) => boolean,
): RecoveredEntry[] {
  const kept: RecoveredEntry[] = [];
  for (let at = 0; at < entries.length; at++) {
    const { index, term, body } = entries[at] as Entry;
    if (body.kind === 'command' && entries[at + 1]?.term === term && !isReadEarly(body.text))
      continue;
    const entryAt = (wanted: Entry['index']): Entry => createLazyEntry(piece, wanted, term);
    // A decoded command would keep the text of the whole piece in memory.
    const entry = body.kind === 'command' ? entryAt(index) : { index, term, body };
    kept.push(Object.assign(entry, { omittedBefore: { term, entryAt } }));
  }
  return kept;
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
