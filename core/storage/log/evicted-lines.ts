/**
 * Reads lines that were evicted from memory back from their segment (file).
 * The log may be half as large as the store, so `LogCache` keeps only the end of the log.
 * The older part is needed after a restart, and for a follower that is far behind. These reads are synchronous:
 * they are rare and short, and asynchronous reads would add a state to replication.
 */
import { copies } from '../../protobuf/index.js';
import type { Piece, Segment } from './log-state.js';
import { segmentPath } from '../paths.js';
import { computeChain, readChain } from './entry-line.js';
import { checksumAt, LINE_FEED, TAIL_BYTES } from '../sealed-line.js';
import type { Disk } from '../types.js';

export type LineReader = Pick<Required<Disk>, 'readNow'>;

/** One read has at most this many bytes, unless a single line is longer. */
const READ_BYTES = 256 * 1024;

/**
 * Reads a piece: one buffer with the lines of consecutive entries, from the index `first` up to at most `last`. The
 * entries must be synced. Lines that are not entries are skipped. Throws if the read fails, or if a checksum is wrong.
 */
export function readPiece(
  disk: LineReader,
  segment: Segment,
  first: number,
  last: number,
  bytesMax = READ_BYTES,
): Piece {
  const { offsets } = segment;
  const firstLine = first - segment.first;
  const startOf = (line: number): number => offsets[line] ?? segment.size;
  let endLine = firstLine + 1;
  const endLineMax = Math.min(offsets.length, last + 1 - segment.first);
  while (endLine < endLineMax && startOf(endLine + 1) - startOf(firstLine) <= bytesMax) endLine++;
  // Each checksum also covers the previous checksum, so the read begins one entry earlier.
  const offset = startOf(Math.max(0, firstLine - 1));
  const path = segmentPath(segment.first);
  const fileBytes = disk.readNow(path, offset, startOf(endLine) - offset);
  const bytes = new Uint8Array(startOf(endLine) - startOf(firstLine));
  // `starts` gets the offset of each line in `bytes`, and then the end of the last line.
  const starts = [0];
  let checksum =
    firstLine === 0
      ? segment.after.chain
      : readChain(fileBytes, copies.indexOf(fileBytes, LINE_FEED, 0) + 1);
  for (let line = firstLine, filled = 0; line < endLine; line++) {
    const start = startOf(line) - offset;
    const lineEnd = copies.indexOf(fileBytes, LINE_FEED, start);
    // NaN equals no checksum, so a line without a line feed fails the next check.
    checksum = lineEnd < 0 ? NaN : computeChain(checksum, fileBytes, start, lineEnd - TAIL_BYTES);
    if (checksum !== checksumAt(fileBytes, start, lineEnd)) {
      throw new Error(
        `${path}: the checksum of entry ${segment.first + line} is wrong; the disk is damaged`,
      );
    }
    bytes.set(fileBytes.subarray(start, lineEnd + 1), filled);
    starts.push((filled += lineEnd + 1 - start));
  }
  return { first, bytes, starts };
}

/**
 * Reads the bytes of evicted pieces. The last two pieces are cached: one piece is being applied while `LogCache`
 * releases the previous piece.
 */
export class PieceReader {
  readonly #disk: LineReader;
  #cached: Piece[] = [];

  constructor(disk: LineReader) {
    this.#disk = disk;
  }

  bytesOf(segment: Segment, { first, starts }: Piece): Uint8Array {
    let piece = this.#cached.find((cached) => cached.first === first);
    if (piece === undefined) {
      const lineCount = starts.length - 1;
      piece = readPiece(this.#disk, segment, first, first + lineCount - 1, Infinity);
      this.#cached = [piece, ...this.#cached.slice(0, 1)];
    }
    return piece.bytes;
  }
}

/** Lines that recovery has read. These lines can be evicted, because the log may be larger than the free memory. */
export class RecoveredPiece implements Piece {
  readonly starts = [0];
  readonly #segment: Segment;
  #source: Uint8Array | PieceReader;

  /** Reserves `length` bytes, which the scanner fills with the lines. */
  constructor(
    segment: Segment,
    readonly first: number,
    length: number,
  ) {
    this.#segment = segment;
    this.#source = new Uint8Array(length);
  }

  /** After `evict`, this reads from the disk and may throw, like `readPiece`. */
  get bytes(): Uint8Array {
    const source = this.#source;
    return source instanceof PieceReader ? source.bytesOf(this.#segment, this) : source;
  }

  /** Copies the next line into the reserved bytes. Returns the line's number in this piece. */
  addLine(line: Uint8Array): number {
    const lineNumber = this.starts.length - 1;
    const start = this.starts[lineNumber] as number;
    this.bytes.set(line, start);
    this.starts.push(start + line.length);
    return lineNumber;
  }

  evict(reader: PieceReader): void {
    this.#source = reader;
  }
}
