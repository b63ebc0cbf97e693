/**
 * The lines of the log in memory, with the same bytes as in the files, but without the notes. Replication sends these
 * bytes. Entries that have no line yet are encoded here. Older lines are read from the files when they are needed.
 */
import { InvariantBroken, type Entry, type EntrySource } from '../../raft/index.js';
import { readHex } from '../crc32.js';
import type { ChainPosition, LogLines, Piece } from './log-state.js';
import { chained, commandIn, draft, finish, StoredEntry, type LineRun } from './entry-line.js';
import { TAIL_BYTES, bytesOfLines } from '../sealed-line.js';

const ARENA_BYTES = 256 * 1024;
const encoder = new TextEncoder();

const countOf = (piece: Piece): number => piece.starts.length - 1;
const endOf = (piece: Piece): number => piece.starts[piece.starts.length - 1] ?? 0;
const bytesOf = (piece: Piece): number => endOf(piece) - (piece.starts[0] ?? 0);
const hasLine = (piece: Piece, index: number): boolean =>
  index >= piece.first && index - piece.first < countOf(piece);

/** The lines that `evict` has removed from memory. */
export interface OldLines {
  /** Lines from this entry on. Throws if it is not in the log. */
  pieceAt(index: number): Piece;
  /** The position of this entry, if it is the one before a segment. */
  positionBefore(index: number): ChainPosition | undefined;
}

const NO_OLD_LINES: OldLines = {
  pieceAt: (index) => {
    throw new Error(`entry ${index} is not in memory`);
  },
  positionBefore: () => undefined,
};

/** One message to a follower takes its lines from a few pieces, and uses each twice. */
const READ_PIECES_MAX = 48;

export class LogCache {
  /** The position before the first line in memory. */
  #base: ChainPosition;
  /** The position of the last line. */
  last: ChainPosition;
  /** Contiguous: each piece begins after the previous one. */
  #pieces: Piece[];
  #arena = new Uint8Array(0);
  /** The bytes of the arena before this offset are in use, and never change. */
  #arenaAt = 0;
  /** The last result of `sourceOf`. The entries of a term share it. */
  #source: EntrySource | null = null;
  readonly #old: OldLines;
  /** The pieces that were last read from `#old`, the newest first. */
  #read: Piece[] = [];
  /** The size of the lines in `#pieces`. */
  #bytes: number;

  constructor({ base, pieces }: LogLines, old = NO_OLD_LINES) {
    this.#old = old;
    this.#bytes = pieces.reduce((sum, piece) => sum + bytesOf(piece), 0);
    this.#base = base;
    this.#pieces = [...pieces];
    this.last = this.#newest();
  }

  /**
   * Appends entries. Throws if they do not continue the log. Throws InvariantBroken if entries from another node have a
   * chain value that does not match.
   */
  append(entries: readonly Entry[]): void {
    for (let at = 0; at < entries.length;) {
      const run = StoredEntry.runOf(entries[at]);
      let end = at + 1;
      if (run === null) {
        while (end < entries.length && StoredEntry.runOf(entries[end]) === null) end++;
        this.#checkIndexes(entries, at, end);
        this.#encode(entries, at, end);
      } else {
        const shift = StoredEntry.placeOf(entries[at]) - at;
        while (
          StoredEntry.runOf(entries[end]) === run &&
          StoredEntry.placeOf(entries[end]) === end + shift
        ) {
          end++;
        }
        this.#checkIndexes(entries, at, end);
        this.#adopt(run, at + shift, end - at, entries[end - 1]);
      }
      at = end;
    }
  }

  #checkIndexes(entries: readonly Entry[], from: number, to: number): void {
    for (let at = from, expected = this.last.index + 1; at < to; at++, expected++) {
      if (entries[at]?.index !== expected) {
        throw new Error(`entry ${entries[at]?.index} was appended where ${expected} has to stand`);
      }
    }
  }

  #encode(entries: readonly Entry[], from: number, to: number): void {
    const text = draft(entries, from, to);
    const first = this.last.index + 1;
    const { bytes, start, end } = this.#store(text);
    const piece = this.#pieceAt(first, bytes, start);
    this.#bytes += end - start;
    const chain = finish(bytes, start, end, to - from, this.last.chain, piece.starts);
    this.last = { index: first + to - from - 1, term: entries[to - 1]?.term ?? 0, chain };
  }

  /** Encodes the text into the arena. It gets its own bytes if it is long, or does not fit because it is not ASCII. */
  #store(text: string): { bytes: Uint8Array; start: number; end: number } {
    if (text.length <= ARENA_BYTES / 8) {
      if (text.length > this.#arena.length - this.#arenaAt) {
        this.#arena = new Uint8Array(ARENA_BYTES);
        this.#arenaAt = 0;
      }
      const start = this.#arenaAt;
      const { read, written } = encoder.encodeInto(text, this.#arena.subarray(start));
      this.#arenaAt += written;
      if (read === text.length) return { bytes: this.#arena, start, end: this.#arenaAt };
    }
    const bytes = bytesOfLines(text);
    return { bytes, start: 0, end: bytes.length };
  }

  #adopt(run: LineRun, from: number, count: number, last: Entry | undefined): void {
    const start = run.starts[from] ?? 0;
    const second = run.starts[from + 1] ?? 0;
    const tail = second - 1 - TAIL_BYTES;
    const chain = chained(this.last.chain, run.bytes, start, tail);
    const first = this.last.index + 1;
    if (chain !== readHex(run.bytes, tail + 8)) {
      throw new InvariantBroken(
        `entry ${first} came with the chain value of another log, though entry ${first - 1} is of the same term in ` +
          'both: one of the two disks was altered. Compare them with `relevo inspect`',
      );
    }
    // Its size is exact, so that many short pieces need little memory.
    this.#pieces.push({
      first,
      bytes: run.bytes,
      starts: run.starts.slice(from, from + count + 1),
    });
    const end = run.starts[from + count] ?? 0;
    this.#bytes += end - start;
    this.last = {
      index: first + count - 1,
      term: last?.term ?? 0,
      chain: readHex(run.bytes, end - 11),
    };
  }

  /** The last piece if the bytes at `start` continue it, otherwise a new piece. */
  #pieceAt(first: number, bytes: Uint8Array, start: number): Piece {
    const last = this.#pieces[this.#pieces.length - 1];
    if (last !== undefined && last.bytes === bytes && endOf(last) === start) return last;
    const piece: Piece = { first, bytes, starts: [start] };
    this.#pieces.push(piece);
    return piece;
  }

  /** The position of the last line of the last piece. */
  #newest(): ChainPosition {
    const last = this.#pieces.at(-1);
    return last === undefined ? this.#base : positionIn(last, countOf(last) - 1);
  }

  /** Removes the lines from `from` on. */
  truncate(from: number): void {
    if (from <= this.#base.index) throw new Error(`entry ${from} is no longer in memory to be cut`);
    for (let last = this.#pieces.at(-1); last !== undefined; last = this.#pieces.at(-1)) {
      const keep = from - last.first;
      this.#bytes -= bytesOf(last);
      if (keep > 0) {
        if (keep < countOf(last)) last.starts.length = keep + 1;
        this.#bytes += bytesOf(last);
        break;
      }
      this.#pieces.pop();
    }
    this.last = this.#newest();
  }

  /** Removes all lines. The next entry follows `base`. */
  reset(base: ChainPosition): void {
    this.#base = base;
    this.last = base;
    this.#pieces = [];
    this.#read = [];
    this.#bytes = 0;
  }

  /** The lines up to this entry are not in memory. */
  get evicted(): number {
    return this.#base.index;
  }

  /** Removes lines up to `index` from memory, only complete pieces, until the others have at most `bytesMax` bytes. */
  evict(index: number, bytesMax = 0): void {
    // With some slack, so that the list of pieces is not moved for each entry.
    if (this.#bytes <= bytesMax * 1.125) return;
    let pieces = 0;
    for (const piece of this.#pieces) {
      if (this.#bytes <= bytesMax || piece.first + countOf(piece) - 1 > index) break;
      this.#bytes -= bytesOf(piece);
      pieces++;
    }
    const last = this.#pieces[pieces - 1];
    if (last === undefined) return;
    this.#base = positionIn(last, countOf(last) - 1);
    this.#pieces.splice(0, pieces);
    this.#read = [];
  }

  /** Goes back from `last` through the lines in memory while they fit into `bytesMax`. Returns the entry before them, and the bytes left. */
  reach(last: number, bytesMax: number): [index: number, left: number] {
    let index = last;
    let left = bytesMax;
    for (let at = this.#find(last); at >= 0; at--) {
      const piece = this.#pieces[at];
      for (let line = index - (piece?.first ?? Infinity); line >= 0; line--, index--) {
        left -= (piece?.starts[line + 1] ?? 0) - (piece?.starts[line] ?? 0);
        if (left < 0) return [index, 0];
      }
    }
    return [index, left];
  }

  /** A source that decodes this command from its line. It keeps no line in memory. */
  sourceOf({ term }: Entry): EntrySource {
    if (this.#source?.term !== term) {
      this.#source = { term, entryAt: (index) => commandIn(this.#pieceOf(index), index, term) };
    }
    return this.#source;
  }

  /** Throws if the entry is not in the log. */
  #pieceOf(index: number): Piece {
    const piece =
      this.#pieces[this.#find(index)] ?? this.#read.find((each) => hasLine(each, index));
    if (piece !== undefined) return piece;
    const read = this.#old.pieceAt(index);
    this.#read = [read, ...this.#read.slice(0, READ_PIECES_MAX - 1)];
    return read;
  }

  /** The position of the piece with the line of the entry, or -1. */
  #find(index: number): number {
    let low = 0;
    let high = this.#pieces.length - 1;
    // A fast path, because most calls are about the newest lines.
    if ((this.#pieces[high]?.first ?? Infinity) <= index)
      return index <= this.last.index ? high : -1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.#pieces[middle]?.first ?? Infinity) <= index) low = middle;
      else high = middle - 1;
    }
    return (this.#pieces[low]?.first ?? Infinity) <= index && index <= this.last.index ? low : -1;
  }

  /** The position of the entry, with its term and chain value. Throws if it is not in the log. */
  position(index: number): ChainPosition {
    if (index === this.#base.index) return this.#base;
    const known = index < this.#base.index ? this.#old.positionBefore(index) : undefined;
    if (known !== undefined) return known;
    const piece = this.#pieceOf(index);
    return positionIn(piece, index - piece.first);
  }

  /**
   * The lines of the entries [first, last], after the bytes in `front`. Throws if one of them is not in the log. Do not
   * change the bytes.
   */
  lines(first: number, last: number, front: readonly Uint8Array[] = []): Uint8Array {
    const parts = [...front];
    for (let index = first; index <= last;) {
      const piece = this.#pieceOf(index);
      const end = Math.min(last + 1 - piece.first, countOf(piece));
      parts.push(piece.bytes.subarray(piece.starts[index - piece.first], piece.starts[end]));
      index = piece.first + end;
    }
    return concatenate(parts);
  }

  /**
   * Computes the positions of the lines from `first` on, if they are written at `offset`, and adds them to `positions`.
   * It stops after `last`, or before the first line that would start at or after `limit`. Returns the last index that
   * fits, or first - 1 if there is none.
   */
  place(first: number, last: number, offset: number, limit: number, positions: number[]): number {
    let at = offset;
    let index = first;
    for (let number = this.#find(first); index <= last; number++) {
      const piece = this.#pieces[number];
      if (piece === undefined) break;
      for (
        let line = index - piece.first;
        line < countOf(piece) && index <= last;
        line++, index++
      ) {
        if (at >= limit) return index - 1;
        positions.push(at);
        at += (piece.starts[line + 1] ?? 0) - (piece.starts[line] ?? 0);
      }
    }
    return index - 1;
  }
}

/** The position of a line, with its term and chain value. */
function positionIn({ first, bytes, starts }: Piece, line: number): ChainPosition {
  const chain = readHex(bytes, (starts[line + 1] ?? 0) - 11);
  return { index: first + line, term: termAt(bytes, starts[line] ?? 0), chain };
}

export function concatenate(parts: readonly Uint8Array[]): Uint8Array {
  const only = parts[0];
  if (parts.length === 1 && only !== undefined) return only;
  const joined = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    joined.set(part, at);
    at += part.length;
  }
  return joined;
}

/** The term of a valid line `{"index":12,"term":2,…`. */
function termAt(bytes: Uint8Array, start: number): number {
  const comma = bytes.indexOf(44, start);
  let value = 0;
  for (let at = comma + 8; ; at++) {
    const digit = (bytes[at] ?? 0) - 48;
    if (digit < 0 || digit > 9) return value;
    value = value * 10 + digit;
  }
}
