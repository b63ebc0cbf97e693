/** The lines of the storage, one by one. */
import fc, { type Arbitrary } from 'fast-check';
import { decodeLines, encodeEntries, LinesMalformed } from '#core/storage/index.js';
import { encodeSnapshotHeader, readSnapshotHeader } from '#core/storage/snapshot/snapshot-file.js';
import {
  encodeTruncation,
  encodeIdentity,
  readTruncation,
  readIdentity,
  readVote,
  encodeVote,
} from '#core/storage/metadata-files.js';
import {
  encodeHeader,
  encodeNote,
  readHeader,
  readNote,
} from '#core/storage/log/notes-and-headers.js';
import { describeOtherFormat } from '#core/storage/other-format.js';
import { logIndex, nodeId, term } from '#core/raft/index.js';
import { byteChanges, changed, splices, weighted } from '../inputs/mutations.js';
import { bodies, linesOfEntries, rechainings, resealings } from '../inputs/storage.js';
import { checkSame, holds, textOf, unlessRefused, type Target } from '../target.js';

/** `written`: the bytes before their change, unless the change also corrected the checksums. */
interface Damaged {
  readonly bytes: Uint8Array;
  readonly written?: Uint8Array;
}

/** `others` are spliced in. */
function damaged(valid: Arbitrary<Uint8Array>, others: Arbitrary<Uint8Array>): Arbitrary<Damaged> {
  return fc
    .tuple(valid, weighted([4, byteChanges], [1, splices(others)]))
    .map(([written, change]) => ({ bytes: change(written), written }));
}

const CHAIN = '90ab12cd';

const linesAfter = (chain: string): Arbitrary<Uint8Array> =>
  fc.tuple(fc.nat(8), fc.array(bodies, { minLength: 1, maxLength: 5 })).map(([before, list]) => {
    const entries = list.map((body, at) => {
      return { index: logIndex(before + at + 1), term: term(1 + (at >> 1)), body };
    });
    return linesOfEntries(chain, entries);
  });

export const logLines: Target<[chain: string, lines: Damaged]> = {
  name: 'log-lines',
  about:
    'entry lines: LinesMalformed, or the very entries written; under a checksum that holds, one form',
  runs: 2_000,
  inputs: fc.tuple(
    weighted([9, fc.constant(CHAIN)], [1, fc.constantFrom('ffffffff', '0000000', 'ABCDEF01', '')]),
    fc.oneof(
      // Other lines from the same chain would be as valid as the originals.
      damaged(linesAfter(CHAIN), linesAfter('5a5a5a5a')),
      fc
        .tuple(linesAfter(CHAIN), rechainings)
        .map(([lines, rechain]) => ({ bytes: rechain(CHAIN, lines) })),
    ),
  ),
  take([chain, { bytes: lines, written }]) {
    const entries = unlessRefused(() => decodeLines(chain, lines), LinesMalformed);
    if (entries === null) return 'refused';
    if (entries.length > 0) {
      const again = encodeEntries(
        chain,
        entries.map(({ index, term: of, body }) => ({ index, term: of, body })),
      );
      holds(
        Buffer.from(again.bytes).equals(lines),
        () => 'the bytes differ when they are written again',
      );
    }
    if (written !== undefined) {
      const originals = decodeLines(CHAIN, written);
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

const owner = { clusterId: 'a1b2c3d4', storeId: '00112233' };
const position = { index: 42, term: 3, chain: 0x90ab12cd };
const [ada, bob] = [nodeId(1), nodeId(2)];

const validLines = fc
  .constantFrom(
    encodeIdentity({
      ...owner,
      format: 1,
      nodeId: ada,
      name: 'ada',
      voters: [],
      askedToLead: true,
    }),
    encodeIdentity({
      ...owner,
      format: 1,
      nodeId: bob,
      name: 'bob',
      voters: [ada, bob],
      askedToLead: false,
    }),
    encodeVote({ owner, vote: { term: term(3), votedFor: bob } }),
    encodeVote({ owner, vote: { term: term(0), votedFor: null, muted: true } }),
    encodeTruncation({ owner, from: 12 }),
    encodeNote({ synced: 9, committed: 8 }),
    encodeHeader({ owner, after: position }),
    encodeSnapshotHeader({
      clusterId: owner.clusterId,
      at: position,
      membership: { voters: [ada], learners: [bob] },
    }),
  )
  .map((line) => new Uint8Array(line));

export const sealedLines: Target<Damaged> = {
  name: 'sealed-lines',
  about:
    'identity, vote, cut, notes, headers: nothing, or what was written; sealed anew, what it says',
  runs: 2_000,
  inputs: fc.oneof(
    damaged(validLines, validLines),
    changed(validLines, resealings).map((bytes) => ({ bytes })),
  ),
  take({ bytes: line, written: original }) {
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
