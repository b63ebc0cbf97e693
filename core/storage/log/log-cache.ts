/**
 * The newest lines of the log in memory, with the same bytes as in the files. `LogWriter` writes these bytes, and
 * replication sends them, so each entry is encoded only once. Older lines are evicted, and are read again on demand.
 *
 * A piece is one buffer with consecutive lines. The position of an entry is its index, its term and its chain value:
 * the checksum of its line, which also covers all earlier entries.
 *
 * After a start, the cache has the pieces that recovery has found. Most of the committed ones are lazy: they keep only
 * the offsets of their lines, and read `bytes` from the disk on demand (`RecoveredPiece`). The cache treats them like
 * any other piece, so here they count as "in memory".
 */
import { LeaderLacksEntries, type Entry, type EntrySource } from '../../raft/index.js';
import type { ChainPosition, LogLines, Piece } from './log-state.js';
import { computeChain, formatLines, writeChecksums, readChain, readTerm } from './entry-line.js';
import { TAIL_BYTES } from '../sealed-line.js';
import { StoredEntry, type PieceLines, createLazyEntry } from './stored-entry.js';
import { TextArena } from './text-arena.js';
import { binarySearch } from '../../collections/binary-search.js';
import { concatenate } from '../../collections/concatenate.js';
import { check, checkEqual, sumOf } from '../../invariants/checks.js';

/** Eviction begins only at this multiple of `bytesMax`, so that it removes pieces in batches. */
const EVICTION_SLACK = 1.125;
const READ_BYTES_MIN = 1024 * 1024;

const countLines = (piece: Piece): number => piece.starts.length - 1;
const endOffset = (piece: Piece): number => piece.starts[piece.starts.length - 1] ?? 0;
const countBytes = (piece: Piece): number => endOffset(piece) - (piece.starts[0] ?? 0);
const countLineBytes = ({ starts }: Piece, line: number): number =>
  (starts[line + 1] ?? 0) - (starts[line] ?? 0);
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
  #last: ChainPosition;
  /** The pieces in order, without gaps. */
  #pieces: Piece[];
  #cachedBytes: number;
  readonly #arena = new TextArena();
  /** The last result of `sourceOf`. The entries of a term share this source. */
  #lastSource: EntrySource | null = null;
  readonly #evictedLines: EvictedLines;
  readonly #readBack = new ReadBackCache();

  constructor({ base, pieces }: LogLines, evictedLines = NO_EVICTED_LINES) {
    this.#evictedLines = evictedLines;
    this.#cachedBytes = pieces.reduce((sum, piece) => sum + countBytes(piece), 0);
    this.#base = base;
    this.#pieces = [...pieces];
    this.#last = this.#findLastPosition();
  }

  /** The position of the last entry. */
  get last(): ChainPosition {
    return this.#last;
  }

  /**
   * Throws if the indexes do not continue the log, and `LeaderLacksEntries` if received lines do not continue the log's
   * chain.
   */
  append(entries: readonly Entry[]): void {
    for (let from = 0; from < entries.length;) {
      const to = findEndOfRun(entries, from);
      this.#checkIndexes(entries, from, to);

      // New entries must be encoded. Entries from another node already have their lines.
      const received = StoredEntry.pieceOf(entries[from]);
      if (received === null) this.#appendNew(entries, from, to);
      else this.#appendReceived(received, StoredEntry.lineInPiece(entries[from]), to - from);
      from = to;
    }
  }

  #checkIndexes(entries: readonly Entry[], from: number, to: number): void {
    for (let at = from, expected = this.#last.index + 1; at < to; at++, expected++) {
      if (entries[at]?.index !== expected) {
        throw new Error(
          `entry ${entries[at]?.index} was appended, but entry ${expected} was expected`,
        );
      }
    }
  }

  #appendNew(entries: readonly Entry[], from: number, to: number): void {
    const first = this.#last.index + 1;
    const { bytes, start, end } = this.#arena.encode(formatLines(entries, from, to));
    const piece = this.#extendOrAddPiece(first, bytes, start);
    this.#cachedBytes += end - start;
    const chain = writeChecksums(bytes, start, end, to - from, this.#last.chain, piece.starts);
    this.#last = { index: first + to - from - 1, term: entries[to - 1]?.term ?? 0, chain };
  }

  /**
   * Adds lines from another node without copying them, after verifying that they continue the chain of this log. It is
   * enough to verify the first line, because `decodeLines` has verified each later line against the line before it.
   */
  #appendReceived(received: PieceLines, from: number, count: number): void {
    const start = received.starts[from] ?? 0;
    const firstLineEnd = received.starts[from + 1] ?? 0;
    const checksumStart = firstLineEnd - 1 - TAIL_BYTES;
    const chain = computeChain(this.#last.chain, received.bytes, start, checksumStart);
    const first = this.#last.index + 1;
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
    this.#cachedBytes += countBytes(piece);
    this.#last = positionIn(piece, count - 1);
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
      this.#cachedBytes -= countBytes(last);
      if (keep > 0) {
        if (keep < countLines(last)) last.starts.length = keep + 1;
        this.#cachedBytes += countBytes(last);
        break;
      }
      this.#pieces.pop();
    }
    this.#last = this.#findLastPosition();
  }

  /** Removes all lines. The next entry follows `base`. */
  reset(base: ChainPosition): void {
    this.#base = base;
    this.#last = base;
    this.#pieces = [];
    this.#readBack.clear();
    this.#cachedBytes = 0;
  }

  /** The size of the lines after `evicted`, including the lines of lazy pieces. */
  get bytes(): number {
    return this.#cachedBytes;
  }

  /** The lines up to this entry are not in memory. */
  get evicted(): number {
    return this.#base.index;
  }

  /**
   * Evicts the oldest pieces until at most `bytesMax` bytes remain, but no piece with an entry after `index`. It also
   * raises the limit for lines that are read back to half of `bytesMax`.
   */
  evict(index: number, bytesMax = 0): void {
    this.#readBack.raiseLimit(bytesMax / 2);
    if (this.#cachedBytes <= bytesMax * EVICTION_SLACK) return;

    let count = 0;
    for (const piece of this.#pieces) {
      if (this.#cachedBytes <= bytesMax || piece.first + countLines(piece) - 1 > index) break;
      this.#cachedBytes -= countBytes(piece);
      count++;
    }

    const last = this.#pieces[count - 1];
    if (last === undefined) return;
    this.#base = positionIn(last, countLines(last) - 1);
    this.#pieces.splice(0, count);
    this.#readBack.clear();
  }

  /**
   * Counts back from `last` while the lines fit into `bytesMax`. Returns the index before these lines, and the unused
   * bytes.
   */
  measureTail(last: number, bytesMax: number): [index: number, bytesLeft: number] {
    let index = last;
    let bytesLeft = bytesMax;
    for (let at = this.#findPiece(last); at >= 0; at--) {
      const piece = this.#pieces[at] as Piece;
      for (; index >= piece.first; index--) {
        bytesLeft -= countLineBytes(piece, index - piece.first);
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
    const piece = this.#pieces[this.#findPiece(index)] ?? this.#readBack.find(index);
    if (piece !== undefined) return piece;

    const read = this.#evictedLines.pieceAt(index);
    this.#readBack.add(read);
    return read;
  }

  /** Returns where in `#pieces` the entry is, or -1 if it is not in memory. */
  #findPiece(index: number): number {
    if (index > this.#last.index) return -1;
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
        lineOffset += countLineBytes(piece, line);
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
    checkEqual('the log ends with its last cached line', this.#last.index, lastIndex);
    checkEqual('the cached bytes are the sum of the cached lines', this.#cachedBytes, bytes);

    this.#readBack.checkInvariants();
  }
}

/** Keeps the evicted pieces that were last read from the disk, because a message to a follower needs a piece twice. */
class ReadBackCache {
  /** The newest first. */
  #pieces: Piece[] = [];
  /** The newest piece always stays, and does not count towards this limit. */
  #bytesMax = READ_BYTES_MIN;

  find(index: number): Piece | undefined {
    return this.#pieces.find((piece) => hasLine(piece, index));
  }

  add(newest: Piece): void {
    const kept = [newest];
    let bytes = 0;
    for (const piece of this.#pieces) {
      bytes += countBytes(piece);
      if (bytes > this.#bytesMax) break;
      kept.push(piece);
    }
    this.#pieces = kept;
  }

  raiseLimit(bytesMax: number): void {
    this.#bytesMax = Math.max(this.#bytesMax, bytesMax);
  }

  clear(): void {
    this.#pieces = [];
  }

  checkInvariants(): void {
    const bytes = sumOf(this.#pieces.slice(1), countBytes);
    check('the lines that were read back fit into their limit', bytes <= this.#bytesMax);
  }
}

/**
 * Returns the end (exclusive) of the run that begins at `entries[from]`. The entries of a run are either all new, or
 * consecutive lines of one received piece.
 */
function findEndOfRun(entries: readonly Entry[], from: number): number {
  const piece = StoredEntry.pieceOf(entries[from]);
  const firstLine = StoredEntry.lineInPiece(entries[from]);
  for (let at = from + 1; at < entries.length; at++) {
    if (StoredEntry.pieceOf(entries[at]) !== piece) return at;
    const expectedLine = firstLine + (at - from);
    if (piece !== null && StoredEntry.lineInPiece(entries[at]) !== expectedLine) return at;
  }
  return entries.length;
}

function positionIn({ first, bytes, starts }: Piece, line: number): ChainPosition {
  const chain = readChain(bytes, starts[line + 1] ?? 0);
  return { index: first + line, term: readTerm(bytes, starts[line] ?? 0), chain };
}
