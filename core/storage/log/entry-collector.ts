/**
 * Keeps the entries that `LogScanner` finds during recovery. A log can be larger than the heap, so the collector saves
 * memory in three ways:
 * - A long command drops its decoded text.
 * - In a long log, most short commands keep no object of their own.
 * - Committed lines are evicted, and are read from the disk again on demand.
 */
import type { Entry, RecoveredEntry } from '../../raft/index.js';
import { PieceReader, type LineReader, type RecoveredPiece } from './evicted-lines.js';
import { createLazyEntry, StoredEntry, withLazyText } from './stored-entry.js';
import type { StateReader } from '../types.js';

/**
 * An entry takes about 300 bytes of the heap. After this many entries, commands are omitted, so that any log fits into
 * the heap.
 */
const COMPLETE_ENTRIES_MAX = 50_000;
/** Only pieces with short lines omit commands. Creating a batch of long commands would read too much from the disk. */
const OMITTING_LINES_MIN = 32;

export class EntryCollector {
  readonly entries: RecoveredEntry[] = [];
  /** The bytes of the entries. A piece is one buffer with consecutive lines. */
  readonly pieces: RecoveredPiece[] = [];
  readonly #pieceReader: PieceReader | null = null;
  readonly #isReadEarly: StateReader['isReadEarly'];
  #evictedPieceCount = 0;

  /** Without `disk`, no line is evicted and no command is omitted. */
  constructor(disk: LineReader | undefined, isReadEarly: StateReader['isReadEarly']) {
    if (disk === undefined) return;
    this.#pieceReader = new PieceReader(disk);
    this.#isReadEarly = isReadEarly;
  }

  /** Adds an entry, and copies its line into `piece`. */
  add({ index, term, body }: Entry, line: Uint8Array, piece: RecoveredPiece): void {
    const lineInPiece = piece.addLine(line);
    this.entries.push(new StoredEntry(index, term, body, piece, lineInPiece));
  }

  /** Keeps a piece that has all its lines, and replaces its entries with smaller objects. */
  finishPiece(piece: RecoveredPiece): void {
    const lineCount = piece.starts.length - 1;
    if (lineCount === 0) return;
    this.pieces.push(piece);

    const { entries } = this;
    const added = entries.splice(-lineCount);
    const isLongLog = entries.length >= COMPLETE_ENTRIES_MAX;
    const hasShortLines = lineCount >= OMITTING_LINES_MIN;
    if (isLongLog && hasShortLines && this.#isReadEarly) {
      for (const entry of omitCommands(added, piece, this.#isReadEarly)) entries.push(entry);
    } else {
      for (const entry of added) entries.push(withLazyText(entry, piece));
    }
  }

  /**
   * Committed lines are never truncated, so they can be read from the disk again. The newest piece always stays in
   * memory.
   */
  evictCommitted(committed: number): void {
    if (this.#pieceReader === null) return;

    const { pieces } = this;
    while ((pieces[this.#evictedPieceCount + 1]?.first ?? Infinity) <= committed) {
      pieces[this.#evictedPieceCount]?.evict(this.#pieceReader);
      this.#evictedPieceCount += 1;
    }
  }

  /** Discards all entries, because a snapshot has replaced their log. */
  clear(): void {
    this.entries.length = 0;
    this.pieces.length = 0;
    this.#evictedPieceCount = 0;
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
