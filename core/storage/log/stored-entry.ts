/**
 * Raft entries that refer to the bytes of their log line. With such entries, a follower writes the leader's lines
 * without encoding the entries again. A long command is also in memory only once, as bytes, and is decoded when it is
 * applied.
 */
import type { Entry, EntryBody } from '../../raft/index.js';
import { TAIL_BYTES, decodeUtf8 } from '../sealed-line.js';

/** A piece is the lines of consecutive entries in one buffer. Line `n` has the bytes [starts[n], starts[n + 1]). */
export interface PieceLines {
  readonly bytes: Uint8Array;
  starts: readonly number[];
}

/** An entry with a reference to its line. For other code and for JSON it is a normal entry. */
export class StoredEntry implements Entry {
  readonly #piece: PieceLines;
  readonly #line: number;

  constructor(
    readonly index: Entry['index'],
    readonly term: Entry['term'],
    readonly body: EntryBody,
    piece: PieceLines,
    line: number,
  ) {
    this.#piece = piece;
    this.#line = line;
  }

  /** Returns the piece with the line of the entry, or null if the entry has no line. */
  static pieceOf(entry: Entry | undefined): PieceLines | null {
    return entry !== undefined && #piece in entry ? entry.#piece : null;
  }

  /** Returns the number of the entry's line in its piece, or -1 if the entry has no line. */
  static lineInPiece(entry: Entry | undefined): number {
    return entry !== undefined && #line in entry ? entry.#line : -1;
  }
}

/** From this average length on, the lines of a piece are only in memory as bytes. */
const LONG_LINE_BYTES = 128;
const OPENING_BYTES = 400;
export const COMMA = ','.charCodeAt(0);

/**
 * Returns an equal entry that decodes its text on demand from its line in `piece`, which begins at the index `first`.
 * An entry with a short text is returned unchanged, because the wrapper would need as much memory as the text.
 */
export function withLazyText(entry: Entry, piece: PieceLines & { readonly first: number }): Entry {
  const { index, term: entryTerm, body } = entry;
  const { first, starts } = piece;
  // In V8, one substring keeps the text of the whole piece in memory. So the average line length decides for all lines
  // of the piece.
  const bytes = (starts.at(-1) ?? 0) - (starts[0] ?? 0);
  if (body.kind !== 'command' || bytes < LONG_LINE_BYTES * (starts.length - 1)) return entry;
  const line = index - first;
  const command = new StoredCommand(piece, line);
  return new StoredEntry(index, entryTerm, command, piece, line);
}

/** Creates a command entry that decodes its text on demand. `piece` has its line, and begins at the index `first`. */
export function createLazyEntry(
  piece: PieceLines & { readonly first: number },
  index: Entry['index'],
  entryTerm: Entry['term'],
): Entry {
  const line = index - piece.first;
  return new StoredEntry(index, entryTerm, new StoredCommand(piece, line), piece, line);
}

/** Returns where the text of line `line` begins: after the index and the term. */
function textStart({ bytes, starts }: PieceLines, line: number): number {
  return bytes.indexOf(COMMA, bytes.indexOf(COMMA, starts[line]) + 1) + 1;
}

/** Returns where the text of line `line` ends: before the checksum and the line feed. */
function textEnd({ starts }: PieceLines, line: number): number {
  return (starts[line + 1] ?? 0) - TAIL_BYTES - 1;
}

/** The body of a command whose text is decoded on each access. */
class StoredCommand {
  readonly kind = 'command';
  readonly bytes: number;
  readonly #piece: PieceLines;
  readonly #line: number;
  /**
   * The letter after the opening quote. With this letter, `startsWith` rarely has to read an evicted line from the
   * disk.
   */
  readonly #firstLetter: number | undefined;

  constructor(piece: PieceLines, line: number) {
    const start = textStart(piece, line);
    this.bytes = textEnd(piece, line) - start;
    this.#piece = piece;
    this.#line = line;
    this.#firstLetter = piece.bytes[start + 1];
  }

  get text(): string {
    const text = decodeUtf8(this.#textBytes());
    if (text === null) throw new Error('a line of the log in memory is not UTF-8');
    return text;
  }

  /** The start of the text, for display. This start may end in the middle of a character. */
  get opening(): string {
    return new TextDecoder().decode(this.#textBytes().subarray(0, OPENING_BYTES));
  }

  startsWith(asciiPrefix: string): boolean {
    if (asciiPrefix.length > 1 && asciiPrefix.charCodeAt(1) !== this.#firstLetter) return false;
    const { bytes } = this.#piece;
    const start = textStart(this.#piece, this.#line);
    for (let i = 0; i < asciiPrefix.length; i++) {
      if (bytes[start + i] !== asciiPrefix.charCodeAt(i)) return false;
    }
    return asciiPrefix.length <= this.bytes;
  }

  #textBytes(): Uint8Array {
    const piece = this.#piece;
    return piece.bytes.subarray(textStart(piece, this.#line), textEnd(piece, this.#line));
  }
}
