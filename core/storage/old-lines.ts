/**
 * Reads lines of the log that are no longer in memory from their segment. The log may be half as large as the data, and only a
 * follower that is far behind needs its older part. docs/decisions/slabs.md says why this read blocks.
 */
import { copies } from '../protobuf/index.js';
import { readHex } from './crc32c.js';
import type { Piece, Segment } from './log-state.js';
import { segmentPath } from './paths.js';
import { chained } from './record.js';
import { checksumAt, LINE_FEED, TAIL_BYTES } from './sealed.js';
import type { Disk } from './types.js';

/** One read has this many bytes, or one line. */
const READ_BYTES = 256 * 1024;

/**
 * The lines from the entry `first` on, at most up to `last`, without the notes between them. They must be synced. Throws if they cannot
 * be read, or if a checksum does not hold.
 */
export function readPiece(
  disk: Required<Disk>,
  segment: Segment,
  first: number,
  last: number,
): Piece {
  const { positions } = segment;
  const from = first - segment.first;
  const startOf = (line: number): number => positions[line] ?? segment.size;
  let end = from + 1;
  const endMax = Math.min(positions.length, last + 1 - segment.first);
  while (end < endMax && startOf(end + 1) - startOf(from) <= READ_BYTES) end++;
  // The line before has the checksum that the first one is based on.
  const offset = startOf(Math.max(0, from - 1));
  const path = segmentPath(segment.first);
  const file = disk.readNow(path, offset, startOf(end) - offset);
  const bytes = new Uint8Array(startOf(end) - startOf(from));
  const starts = [0];
  let chain =
    from === 0
      ? segment.after.chain
      : readHex(file, copies.indexOf(file, LINE_FEED, 0) - TAIL_BYTES + 8);
  for (let line = from, filled = 0; line < end; line++) {
    const start = startOf(line) - offset;
    const feed = copies.indexOf(file, LINE_FEED, start);
    chain = feed < 0 ? NaN : chained(chain, file, start, feed - TAIL_BYTES);
    if (chain !== checksumAt(file, start, feed)) {
      throw new Error(
        `${path}: the checksum of entry ${segment.first + line} does not hold any more; the disk is damaged`,
      );
    }
    bytes.set(file.subarray(start, feed + 1), filled);
    starts.push((filled += feed + 1 - start));
  }
  return { first, bytes, starts };
}
