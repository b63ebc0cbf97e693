/** The lines of the storage, one by one. */
import { decodeLines, encodeEntries, LinesMalformed } from '../../../core/storage/index.js';
import type { Random } from '../../../simulator/cluster/random.js';
import {
  encodeSnapshotHeader,
  readSnapshotHeader,
} from '../../../core/storage/snapshot/snapshot-file.js';
import {
  encodeTruncation,
  encodeIdentity,
  readTruncation,
  readIdentity,
  readVote,
  encodeVote,
} from '../../../core/storage/metadata-files.js';
import {
  encodeHeader,
  encodeNote,
  readHeader,
  readNote,
} from '../../../core/storage/log/notes-and-headers.js';
import { describeOtherFormat } from '../../../core/storage/other-format.js';
import { mutateBytes, splice } from '../mutations/bytes.js';
import { pooled } from '../sources/pool.js';
import {
  linesOfEntries,
  rechained,
  resealed,
  someEntries,
  someSealedLine,
} from '../sources/storage.js';
import { bytesOf, checkSame, holds, textOf, unlessRefused, type Target } from '../target.js';

const CHAINS = ['00000000', '90ab12cd', 'ffffffff', '0000000', 'ABCDEF01', ''] as const;
const someChain = (random: Random): string =>
  random.chance(0.9) ? '90ab12cd' : random.pick(CHAINS);

const someLines = pooled((random) => linesOfEntries('90ab12cd', someEntries(random)));
/** Lines from a chain that no input is read with. Lines from the same chain would be as valid as the originals. */
const otherLines = pooled((random) => linesOfEntries('5a5a5a5a', someEntries(random)));

/** Pieces: the chain value before, the lines, and what was written. */
export const logLines: Target = {
  name: 'log-lines',
  about:
    'entry lines: LinesMalformed, or the very entries written; under a checksum that holds, one form',
  weight: 40,
  shows: 'text',
  make(random) {
    const chain = someChain(random);
    const written = someLines(random);
    if (random.chance(0.4)) return [bytesOf(chain), rechained(random, chain, written)];
    const changed = random.chance(0.2)
      ? splice(random, written, otherLines(random))
      : mutateBytes(random, written);
    return [bytesOf(chain), changed, written];
  },
  take([chainBytes, lines = new Uint8Array(0), written]) {
    const chain = textOf(chainBytes);
    const entries = unlessRefused(() => decodeLines(chain, lines), LinesMalformed);
    if (entries === null) return 'refused';
    if (entries.length > 0) {
      const again = encodeEntries(
        chain,
        entries.map(({ index, term, body }) => ({ index, term, body })),
      );
      holds(
        Buffer.from(again.bytes).equals(lines),
        () => 'the bytes differ when they are written again',
      );
    }
    if (written !== undefined) {
      const originals = decodeLines('90ab12cd', written);
      for (const [at, entry] of entries.entries()) {
        checkSame(entry, originals[at], 'a changed line is accepted as another entry');
      }
    }
    return 'accepted';
  },
};

/** Each kind of line with its reader and its writer. The reader returns null for an invalid line. */
const SEALED: readonly ((line: Uint8Array) => Uint8Array | null)[] = [
  (line) => written(readIdentity(line), encodeIdentity),
  (line) => written(readVote(line), encodeVote),
  (line) => written(readTruncation(line), encodeTruncation),
  (line) => written(readNote(line, 0, line.length - 1), encodeNote),
  (line) => written(readHeader(line, 0, line.length - 1), encodeHeader),
  (line) => written(readSnapshotHeader(line, 0, line.length - 1), encodeSnapshotHeader),
];

const written = <T>(value: T | null, write: (value: T) => Uint8Array): Uint8Array | null =>
  value === null ? null : write(value);

/** Pieces: the line, and the original line if its checksum was not corrected. */
export const sealedLines: Target = {
  name: 'sealed-lines',
  about:
    'identity, vote, cut, notes, headers: nothing, or what was written; sealed anew, what it says',
  weight: 16,
  shows: 'text',
  make(random) {
    const line = someSealedLine(random);
    if (random.chance(0.5)) return [resealed(random, line)];
    const changed = random.chance(0.2)
      ? splice(random, line, someSealedLine(random))
      : mutateBytes(random, line);
    return [changed, line];
  },
  take([line = new Uint8Array(0), original]) {
    describeOtherFormat(line);
    const read = SEALED.map((each) => each(line)).filter((each) => each !== null);
    holds(read.length <= 1, () => 'it is read as two kinds of line');
    const [again] = read;
    if (again === undefined) return 'refused';
    // The line may have unknown members. Writing it and reading it again must give the same value.
    const same = SEALED.map((each) => each(again)).filter((each) => each !== null);
    holds(
      same.length === 1 && Buffer.from(same[0] ?? []).equals(again),
      () => 'it differs when it is written again',
    );
    if (original !== undefined) {
      holds(
        Buffer.from(original).equals(again) || Buffer.from(line).equals(again),
        () => `a changed line is accepted as another: ${textOf(again)}`,
      );
    }
    return 'accepted';
  },
};
