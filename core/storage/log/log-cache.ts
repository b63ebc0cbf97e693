/**
 * The newest lines of the log in memory, with the same bytes as in the files. `LogWriter` writes these bytes, and
 * replication sends them, so each entry is encoded only once. Older lines are evicted, and are read again on demand.
 *
 * A piece is one buffer with consecutive lines. The position of an entry is its index, its term and its chain value:
 * the checksum of its line, which also covers all earlier entries.
 */
import { LeaderLacksEntries, type Entry, type EntrySource } from '../../raft/index.js';
import type { ChainPosition, LogLines, Piece } from './log-state.js';
import { computeChain, formatLines, writeChecksums, readChain, readTerm } from './entry-line.js';
import { TAIL_BYTES, encodeUtf8 } from '../sealed-line.js';
import { StoredEntry, type PieceLines, createLazyEntry } from './stored-entry.js';
import { binarySearch } from '../../collections/binary-search.js';
import { concatenate } from '../../collections/concatenate.js';
import { check, checkEqual, sumOf } from '../../invariants/checks.js';

/** Short batches of lines share one buffer, the arena, to save allocations. */
const ARENA_BYTES = 256 * 1024;
const ARENA_TEXT_MAX = ARENA_BYTES / 8;
/** Eviction begins only at this multiple of `bytesMax`, so that it removes pieces in batches. */
const EVICTION_SLACK = 1.125;
const READ_BYTES_MIN = 1024 * 1024;
const encoder = new TextEncoder();

const countLines = (piece: Piece): number => piece.starts.length - 1;
const endOffset = (piece: Piece): number => piece.starts[piece.starts.length - 1] ?? 0;
const countBytes = (piece: Piece): number => endOffset(piece) - (piece.starts[0] ?? 0);
const hasLine = (piece: Piece, index: number): boolean =>
  index >= piece.first && index - piece.first < countLines(piece);

/** The lines that `evict` has removed from memory. */
export interface EvictedLines {
  /** Reads a piece that begins with this entry. Throws if the entry is not in the log. */
  pieceAt(index: number): Piece;
  /** Returns the position of this entry if a log file begins right after it. The file's header has that position. */
  positionBefore(index: number): ChainPosition | undefined;
}

const NO_EVICTED_LINES: EvictedLines = {
  pieceAt: (index) => {
    throw new Error(`entry ${index} is not in memory`);
  },
  positionBefore: () => undefined,
};

export class LogCache {
  /** The position before the first line in memory. */
  #base: ChainPosition;
  last: ChainPosition;
  /** The pieces in order, without gaps. */
  #pieces: Piece[];
  #arena = new Uint8Array(0);
  /** The bytes of the arena before this offset are in use, and never change. */
  #arenaOffset = 0;
  /** The last result of `sourceOf`. The entries of a term share this source. */
  #lastSource: EntrySource | null = null;
  readonly #evictedLines: EvictedLines;
  /** The pieces that were last read from `#evictedLines`, the newest first. */
  #recentlyRead: Piece[] = [];
  /**
   * The size limit for `#recentlyRead`: half of the limit for the newest lines, but at least `READ_BYTES_MIN`. A
   * message to a follower needs each piece twice.
   */
  #readBytesMax = READ_BYTES_MIN;
  #bytesInMemory: number;

  constructor({ base, pieces }: LogLines, evictedLines = NO_EVICTED_LINES) {
    this.#evictedLines = evictedLines;
    this.#bytesInMemory = pieces.reduce((sum, piece) => sum + countBytes(piece), 0);
    this.#base = base;
    this.#pieces = [...pieces];
    this.last = this.#findLastPosition();
  }

  /**
   * Throws if the indexes do not continue the log, and `LeaderLacksEntries` if received lines do not continue the log's
   * chain.
   */
  append(entries: readonly Entry[]): void {
    for (let at = 0; at < entries.length;) {
      const received = StoredEntry.pieceOf(entries[at]);
      let end = at + 1;
      // New entries must be encoded. Entries from another node already have their lines.
      if (received === null) {
        while (end < entries.length && StoredEntry.pieceOf(entries[end]) === null) end++;
        this.#checkIndexes(entries, at, end);
        this.#appendNew(entries, at, end);
      } else {
        // Finds the following entries that are consecutive lines of the same piece.
        const shift = StoredEntry.lineInPiece(entries[at]) - at;
        while (
          StoredEntry.pieceOf(entries[end]) === received &&
          StoredEntry.lineInPiece(entries[end]) === end + shift
        ) {
          end++;
        }
        this.#checkIndexes(entries, at, end);
        this.#appendReceived(received, at + shift, end - at);
      }
      at = end;
    }
  }

  #checkIndexes(entries: readonly Entry[], from: number, to: number): void {
    for (let at = from, expected = this.last.index + 1; at < to; at++, expected++) {
      if (entries[at]?.index !== expected) {
        throw new Error(
          `entry ${entries[at]?.index} was appended, but entry ${expected} was expected`,
        );
      }
    }
  }

  #appendNew(entries: readonly Entry[], from: number, to: number): void {
    const first = this.last.index + 1;
    const { bytes, start, end } = this.#encodeText(formatLines(entries, from, to));
    const piece = this.#extendOrAddPiece(first, bytes, start);
    this.#bytesInMemory += end - start;
    const chain = writeChecksums(bytes, start, end, to - from, this.last.chain, piece.starts);
    this.last = { index: first + to - from - 1, term: entries[to - 1]?.term ?? 0, chain };
  }

  /**
   * Encodes the text into the arena. A long text gets its own buffer, and so does a text whose UTF-8 overflows the
   * arena.
   */
  #encodeText(blocks: readonly string[]): { bytes: Uint8Array; start: number; end: number } {
    const text = blocks[0] ?? '';
    if (blocks.length === 1 && text.length <= ARENA_TEXT_MAX) {
      if (text.length > this.#arena.length - this.#arenaOffset) {
        this.#arena = new Uint8Array(ARENA_BYTES);
        this.#arenaOffset = 0;
      }
      const start = this.#arenaOffset;
      const { read, written } = encoder.encodeInto(text, this.#arena.subarray(start));
      this.#arenaOffset += written;
      if (read === text.length) return { bytes: this.#arena, start, end: this.#arenaOffset };
    }
    const bytes = encodeUtf8(blocks);
    return { bytes, start: 0, end: bytes.length };
  }

  /** Adds lines from another node without copying them, after verifying that they continue the chain of this log. */
  #appendReceived(received: PieceLines, from: number, count: number): void {
    const start = received.starts[from] ?? 0;
    const firstLineEnd = received.starts[from + 1] ?? 0;
    const checksumStart = firstLineEnd - 1 - TAIL_BYTES;
    const chain = computeChain(this.last.chain, received.bytes, start, checksumStart);
    const first = this.last.index + 1;
    if (chain !== readChain(received.bytes, firstLineEnd)) {
      throw new LeaderLacksEntries(
        `entry ${first} came with the chain value of another log, though entry ${first - 1} has the same term in both`,
      );
    }
    // The slice has no spare capacity, so many short pieces need little memory.
    const piece = {
      first,
      bytes: received.bytes,
      starts: received.starts.slice(from, from + count + 1),
    };
    this.#pieces.push(piece);
    this.#bytesInMemory += countBytes(piece);
    this.last = positionIn(piece, count - 1);
  }

  /** Returns the last piece if the bytes at `start` continue it, otherwise a new piece. */
  #extendOrAddPiece(first: number, bytes: Uint8Array, start: number): Piece {
    const last = this.#pieces[this.#pieces.length - 1];
    if (last !== undefined && last.bytes === bytes && endOffset(last) === start) return last;
    const piece: Piece = { first, bytes, starts: [start] };
    this.#pieces.push(piece);
    return piece;
  }

  #findLastPosition(): ChainPosition {
    const last = this.#pieces.at(-1);
    return last === undefined ? this.#base : positionIn(last, countLines(last) - 1);
  }

  /** Removes the lines from `from` on. */
  truncate(from: number): void {
    if (from <= this.#base.index)
      throw new Error(`entry ${from} cannot be truncated, because it is no longer in memory`);
    for (let last = this.#pieces.at(-1); last !== undefined; last = this.#pieces.at(-1)) {
      const keep = from - last.first;
      this.#bytesInMemory -= countBytes(last);
      if (keep > 0) {
        if (keep < countLines(last)) last.starts.length = keep + 1;
        this.#bytesInMemory += countBytes(last);
        break;
      }
      this.#pieces.pop();
    }
    this.last = this.#findLastPosition();
  }

  /** Removes all lines. The next entry follows `base`. */
  reset(base: ChainPosition): void {
    this.#base = base;
    this.last = base;
    this.#pieces = [];
    this.#recentlyRead = [];
    this.#bytesInMemory = 0;
  }

  /** The size of the lines after `evicted`. After a start, the size includes lines that are still only on the disk. */
  get bytes(): number {
    return this.#bytesInMemory;
  }

  /** The lines up to this entry are not in memory. */
  get evicted(): number {
    return this.#base.index;
  }

  /** Evicts the oldest pieces until at most `bytesMax` bytes remain, but no piece with an entry after `index`. */
  evict(index: number, bytesMax = 0): void {
    this.#readBytesMax = Math.max(this.#readBytesMax, bytesMax / 2);
    if (this.#bytesInMemory <= bytesMax * EVICTION_SLACK) return;
    let count = 0;
    for (const piece of this.#pieces) {
      if (this.#bytesInMemory <= bytesMax || piece.first + countLines(piece) - 1 > index) break;
      this.#bytesInMemory -= countBytes(piece);
      count++;
    }
    const last = this.#pieces[count - 1];
    if (last === undefined) return;
    this.#base = positionIn(last, countLines(last) - 1);
    this.#pieces.splice(0, count);
    this.#recentlyRead = [];
  }

  /**
   * Counts back from `last` while the lines fit into `bytesMax`. Returns the index before these lines, and the unused
   * bytes.
   */
  measureTail(last: number, bytesMax: number): [index: number, bytesLeft: number] {
    let index = last;
    let bytesLeft = bytesMax;
    for (let at = this.#findPiece(last); at >= 0; at--) {
      const piece = this.#pieces[at];
      for (let line = index - (piece?.first ?? Infinity); line >= 0; line--, index--) {
        bytesLeft -= (piece?.starts[line + 1] ?? 0) - (piece?.starts[line] ?? 0);
        if (bytesLeft < 0) return [index, 0];
      }
    }
    return [index, bytesLeft];
  }

  /** Returns a source that decodes this command from its line. The source keeps no line in memory. */
  sourceOf({ term }: Entry): EntrySource {
    if (this.#lastSource?.term !== term) {
      this.#lastSource = {
        term,
        entryAt: (index) => createLazyEntry(this.#getPiece(index), index, term),
      };
    }
    return this.#lastSource;
  }

  /** Throws if the entry is not in the log. */
  #getPiece(index: number): Piece {
    const piece =
      this.#pieces[this.#findPiece(index)] ??
      this.#recentlyRead.find((each) => hasLine(each, index));
    if (piece !== undefined) return piece;
    const read = this.#evictedLines.pieceAt(index);
    let bytes = 0;
    const earlier = this.#recentlyRead.filter(
      (each) => (bytes += countBytes(each)) <= this.#readBytesMax,
    );
    this.#recentlyRead = [read, ...earlier];
    return read;
  }

  /** Returns where in `#pieces` the entry is, or -1 if it is not in memory. */
  #findPiece(index: number): number {
    if (index > this.last.index) return -1;
    const pieces = this.#pieces;
    // Most calls are about the newest lines.
    if ((pieces[pieces.length - 1]?.first ?? Infinity) <= index) return pieces.length - 1;
    return binarySearch(0, pieces.length, (at) => (pieces[at] as Piece).first > index) - 1;
  }

  /** Throws if the entry is not in the log. */
  position(index: number): ChainPosition {
    if (index === this.#base.index) return this.#base;
    const known = index < this.#base.index ? this.#evictedLines.positionBefore(index) : undefined;
    if (known !== undefined) return known;
    const piece = this.#getPiece(index);
    return positionIn(piece, index - piece.first);
  }

  /** Returns `prefix` and the lines of the entries [first, last], as read-only bytes. Throws if an entry is missing. */
  lines(first: number, last: number, prefix: readonly Uint8Array[] = []): Uint8Array {
    const parts = [...prefix];
    for (let index = first; index <= last;) {
      const piece = this.#getPiece(index);
      const end = Math.min(last + 1 - piece.first, countLines(piece));
      parts.push(piece.bytes.subarray(piece.starts[index - piece.first], piece.starts[end]));
      index = piece.first + end;
    }
    return concatenate(parts);
  }

  /**
   * Computes the file offsets of the lines from `first` on, if they are written at `offset`, and adds the offsets to
   * `offsets`. Stops after `last`, or before the first line that would start at or after `limit`. Returns the last
   * index that fits, or first - 1 if no line fits.
   */
  layOut(first: number, last: number, offset: number, limit: number, offsets: number[]): number {
    let lineOffset = offset;
    let index = first;
    for (let pieceNumber = this.#findPiece(first); index <= last; pieceNumber++) {
      const piece = this.#pieces[pieceNumber];
      if (piece === undefined) break;
      for (
        let line = index - piece.first;
        line < countLines(piece) && index <= last;
        line++, index++
      ) {
        if (lineOffset >= limit) return index - 1;
        offsets.push(lineOffset);
        lineOffset += (piece.starts[line + 1] ?? 0) - (piece.starts[line] ?? 0);
      }
    }
    return index - 1;
  }

  /** It reads no line, because that may need the disk. */
  checkInvariants(): void {
    let lastIndex = this.#base.index;
    let bytes = 0;
    for (const { first, starts } of this.#pieces) {
      checkEqual('the cached lines have no gap', first, lastIndex + 1);
      check('a cached piece has a line', starts.length > 1);
      lastIndex += starts.length - 1;
      bytes += (starts.at(-1) as number) - (starts[0] as number);
    }
    checkEqual('the log ends with its last cached line', this.last.index, lastIndex);
    checkEqual('the cached bytes are the sum of the cached lines', this.#bytesInMemory, bytes);

    const readBytes = sumOf(this.#recentlyRead.slice(1), countBytes);
    check('the lines that were read back fit into their limit', readBytes <= this.#readBytesMax);
  }
}

function positionIn({ first, bytes, starts }: Piece, line: number): ChainPosition {
  const chain = readChain(bytes, starts[line + 1] ?? 0);
  return { index: first + line, term: readTerm(bytes, starts[line] ?? 0), chain };
}
