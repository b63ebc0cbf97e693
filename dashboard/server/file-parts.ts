/**
 * Reads a part of a data file that consists of whole lines. A part is usually one piece, which a node reads in one
 * call, so it cannot mix two versions of a file that is replaced meanwhile. Only a longer line needs more pieces.
 */

const PART_BYTES = 256 * 1024;
/** A line that is longer than this is cut after all. It limits the memory for a damaged file. */
const LINE_BYTES_MAX = 32 * 1024 * 1024;
const LINE_END = '\n';

export interface Piece {
  readonly data: Uint8Array;
  /** The size of the whole file. */
  readonly bytes: number;
}

/** Resolves with at most `length` bytes. */
type ReadPiece = (offset: number, length: number) => Promise<Piece>;

/** The lines that begin at or after an offset, or those that end at or before it. */
export type Place = { readonly from: number } | { readonly before: number };

export interface FilePart {
  readonly text: string;
  /** The offsets of its first byte, and of the byte after its last one. */
  readonly start: number;
  readonly end: number;
  readonly bytes: number;
}

/** Throws if an offset is not a whole number. Without one, the place is the beginning of the file. */
export function parsePlace(query: URLSearchParams): Place {
  const before = query.get('before');
  const offset = before ?? query.get('from') ?? '0';
  if (!/^\d{1,16}$/.test(offset)) throw new Error('from and before must be numbers of bytes');
  return before === null ? { from: Number(offset) } : { before: Number(offset) };
}

/** A place without a whole line gives the nearest part: the last one, or the first one. */
export async function readPart(read: ReadPiece, place: Place): Promise<FilePart> {
  if ('from' in place) {
    const part = await readForwards(read, place.from);
    return part.start < part.end || place.from === 0 ? part : readPart(read, { before: Infinity });
  }
  const { bytes } = await read(0, 1);
  const part = await readBackwards(read, Math.min(place.before, bytes));
  return part.start < part.end ? part : readForwards(read, 0);
}

async function readForwards(read: ReadPiece, from: number): Promise<FilePart> {
  // The byte before `from` tells whether a line begins there.
  const offset = Math.max(0, from - 1);
  for (let length = PART_BYTES; ; length *= 2) {
    const { data, bytes } = await readRange(read, offset, length);
    const start = from === 0 ? 0 : data.indexOf(LINE_END) + 1 || data.length;
    const isLast = offset + data.length >= bytes;
    const end = isLast ? data.length : data.lastIndexOf(LINE_END) + 1;
    if (start < end || isLast) return toPart(data.subarray(start, end), offset + start, bytes);
    if (length >= LINE_BYTES_MAX) return toPart(data.subarray(from - offset), from, bytes);
  }
}

async function readBackwards(read: ReadPiece, before: number): Promise<FilePart> {
  for (let length = PART_BYTES; ; length *= 2) {
    const offset = Math.max(0, before - length);
    const { data, bytes } = await readRange(read, offset, before - offset);
    const start = offset === 0 ? 0 : data.indexOf(LINE_END) + 1 || data.length;
    // A last line without its end is really torn, unless the file has grown meanwhile.
    const end = before === bytes ? data.length : data.lastIndexOf(LINE_END) + 1;
    if (start < end || offset === 0)
      return toPart(data.subarray(start, end), offset + start, bytes);
    if (length >= LINE_BYTES_MAX) return toPart(data, offset, bytes);
  }
}

async function readRange(read: ReadPiece, offset: number, length: number) {
  const pieces: Uint8Array[] = [];
  let [done, bytes] = [0, offset];
  while (done < length) {
    const piece = await read(offset + done, length - done);
    pieces.push(piece.data);
    done += piece.data.length;
    ({ bytes } = piece);
    if (piece.data.length === 0 || offset + done >= bytes) break;
  }
  return { data: Buffer.concat(pieces), bytes };
}

function toPart(data: Buffer, start: number, bytes: number): FilePart {
  return { text: data.toString('utf8'), start, end: start + data.length, bytes };
}
