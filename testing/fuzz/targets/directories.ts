/** Whole data directories, as a start and `inspect` read them. */
import fc from 'fast-check';
import {
  compare,
  inspect,
  Refused,
  Storage,
  type Inspection,
  type Steps,
} from '#core/storage/index.js';
import {
  isRecovered,
  smallDirectories,
  startOn,
  type Files,
} from '../../power-cuts/small-directories.js';
import { Volume } from '../../power-cuts/volume.js';
import { linesOf } from '../../power-cuts/alterations.js';
import { joined } from '../../attacker/inputs/bytes.js';
import { SECRET } from '../../attacker/inputs/hostile.js';
import {
  byteChanges,
  changed,
  orderChanges,
  places,
  several,
  splices,
  weighted,
  type Change,
} from '../inputs/mutations.js';
import { rechainings, resealings } from '../inputs/storage.js';
import { checkCounts, checkMessage, checkSame, holds, textOf, type Target } from '../target.js';

/** The content of each file by its path, with one character for each byte. */
type Directory = Readonly<Record<string, string>>;

const STRANGE_NAMES = [
  '00000000000000000002.jsonl',
  '00009007199254740993.jsonl',
  '00009007199254740991.jsonl',
  'x.tmp',
  '0.jsonl',
  '00000000000000000000.jsonl',
  '00000000000000000004.jsonl',
  '__proto__',
];
const STRANGE_PATHS = ['log/', 'snapshots/', ''].flatMap((folder) =>
  STRANGE_NAMES.map((name) => folder + name),
);

const DIRECTORIES: readonly Files[] = [...smallDirectories().values()].map(
  (files) => new Map([...files].filter(([path]) => !path.endsWith('/'))),
);

/** Changes one line. Its checksum holds afterwards, and so do those of the entries behind it. */
const sealedChanges = fc
  .tuple(places, resealings, rechainings)
  .map(([place, reseal, rechain]): Change<Uint8Array> => (bytes) => {
    const lines = linesOf(bytes);
    const at = place % lines.length;
    const line = lines[at];
    if (line === undefined) return bytes;
    if (!textOf(line).startsWith('{"index"')) return joined(...lines.with(at, reseal(line)));
    const chain = at === 0 ? '00000000' : textOf(lines[at - 1]).slice(-11, -3);
    return joined(...lines.slice(0, at), rechain(chain, joined(...lines.slice(at))));
  });

const contentChanges = weighted(
  [1, splices(fc.constantFrom(...DIRECTORIES.flatMap((files) => [...files.values()])))],
  [2, byteChanges],
  [1, orderChanges<Uint8Array>().map((change) => (bytes) => joined(...change(linesOf(bytes))))],
  [2, sealedChanges],
);

/** Changes the content of one file, copies it to a strange path, or deletes it. */
const fileChanges = fc
  .tuple(
    places,
    weighted<Change<Uint8Array> | string | null>(
      [6, contentChanges],
      [1, fc.constantFrom(...STRANGE_PATHS)],
      [1, fc.constant(null)],
    ),
  )
  .map(([place, change]): Change<Files> => (before) => {
    const files = new Map(before);
    const path = [...files.keys()][place % (files.size + 1)] ?? 'log/cut.json';
    const bytes = files.get(path) ?? new Uint8Array(0);
    if (change === null) files.delete(path);
    else if (typeof change === 'string') files.set(change, bytes);
    else files.set(path, change(bytes));
    return files;
  });

const directories = changed(fc.constantFrom(...DIRECTORIES), several(fileChanges)).map(
  (files): Directory =>
    Object.fromEntries(
      [...files].map(([path, bytes]) => {
        const text = Buffer.from(bytes).toString('latin1');
        // Messages may name the owner of a directory. So the marker for values must not get into the identity file.
        return [path, path === 'identity.json' ? text.replaceAll(SECRET, 'eve') : text];
      }),
    ),
);

function filesOf(directory: Directory): Files {
  const texts = Object.entries({ 'log/': '', 'snapshots/': '', ...directory });
  return new Map(texts.map(([path, text]) => [path, new Uint8Array(Buffer.from(text, 'latin1'))]));
}

export const recovery: Target<Directory> = {
  name: 'recovery',
  about:
    'changed directories: refused with a message and nothing changed, or a log without gaps, found again',
  runs: 1_000,
  inputs: directories,
  take(input) {
    const files = filesOf(input);
    const { found, hasChanged } = startOn(files);
    if (!isRecovered(found)) {
      checkMessage(found.message);
      holds(
        !hasChanged || found.code === 'blank',
        () => `refused, and something was changed: ${found.message}`,
      );
      return 'refused';
    }
    const { base, entries, commitIndex, vote, snapshot } = found;
    checkCounts(
      [base, entries.map(({ index, term }) => [index, term]), commitIndex, vote.term],
      'it',
    );
    for (const [at, { index }] of entries.entries()) {
      holds(
        index === base.index + 1 + at,
        () => `entry ${index} stands at ${at} behind ${base.index}`,
      );
    }
    const last = entries.at(-1)?.index ?? base.index;
    holds(
      commitIndex <= Math.max(last, snapshot?.index ?? 0),
      () => `${commitIndex} committed of ${last}`,
    );
    for (const remark of found.remarks) checkMessage(remark);
    new Storage({ submit: () => undefined }, found).checkInvariants();
    return 'accepted';
  },
};

function* inspectOrRefuse(): Steps<Inspection | Refused> {
  try {
    return yield* inspect();
  } catch (error) {
    if (error instanceof Refused && error.refusal.code === 'other-format') return error;
    throw error;
  }
}

export const inspection: Target<Directory> = {
  name: 'inspect',
  about: 'changed directories, explained and compared: a verdict with a message, or another format',
  runs: 500,
  inputs: directories,
  take(input) {
    const volume = Volume.holding(filesOf(input));
    const steps = inspectOrRefuse();
    let step = steps.next();
    while (step.done !== true) {
      const { op } = step.value;
      holds(op === 'list' || op === 'read', () => `to look at a directory it would ${op}`);
      volume.begin(step.value);
      step = steps.next(volume.finish(step.value));
    }
    const found = step.value;
    if (found instanceof Refused) {
      checkMessage(found.message);
      return 'refused';
    }
    checkMessage(found.verdict.message);
    const { differences } = compare([
      { name: 'one', inspection: found },
      { name: 'same', inspection: found },
    ]);
    checkSame(
      differences.filter(({ kind }) => kind !== 'node'),
      [],
      'it differs from itself',
    );
    return found.verdict.code === 'refused' ? 'refused' : 'accepted';
  },
};
