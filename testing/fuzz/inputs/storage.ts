/** Valid contents of data directories, and changes of lines that give them valid checksums again. */
import fc from 'fast-check';
import { encodeCommand, fromText, Store, type Command } from '#core/kv/index.js';
import { Choices, someCommand } from '#core/kv/testing/commands.js';
import { commandBody, nodeId, type Entry, type EntryBody } from '#core/raft/index.js';
import { crc32, hex } from '#core/storage/crc32.js';
import { encodeEntries } from '#core/storage/index.js';
import { TAIL_BYTES } from '#core/storage/sealed-line.js';
import { joined } from '../../attacker/inputs/bytes.js';
import { SECRET } from '../../attacker/inputs/hostile.js';
import { bytesOf, textOf } from '../target.js';
import { jsonChanges, places, weighted, type Change } from './mutations.js';

const contexts = fc.record({
  revision: fc.integer({ min: 3, max: 30 }),
  compacted: fc.nat(2),
  appliedIndex: fc.nat(60),
  leases: fc.constant([{ lease: 7, granted: 7 }]),
  sessions: fc.constant([1, 2, 5]),
  sequence: fc.integer({ min: 1, max: 40 }),
});

const choices = fc.array(places, { minLength: 3, maxLength: 40, size: 'max' });

const SECRET_PUT: Command = {
  kind: 'write',
  session: 0,
  sequence: 0,
  lowestAwaited: 0,
  operation: { kind: 'put', key: fromText('k€y'), value: SECRET, lease: 0, prevKv: false },
};

export const commandTexts = weighted(
  [
    9,
    fc.tuple(choices, contexts).map(([list, context]) => someCommand(new Choices(list), context)),
  ],
  [1, fc.constant(SECRET_PUT)],
).map(encodeCommand);

const IDS = [1, 2, 3, 4].map(nodeId);

export const bodies = weighted<EntryBody>(
  [5, commandTexts.map((text) => commandBody(text, Buffer.byteLength(text)))],
  [2, fc.constantFrom({ kind: 'no-op' }, { kind: 'snapshot' })],
  [
    1,
    fc.integer({ min: 1, max: 4 }).map((voters) => ({
      kind: 'membership',
      membership: { voters: IDS.slice(0, voters), learners: IDS.slice(voters) },
    })),
  ],
);

export function linesOfEntries(chain: string, entries: readonly Entry[]): Uint8Array {
  return new Uint8Array(encodeEntries(chain, entries).bytes);
}

/** The lines of a store after some commands. */
export const stateLines = fc
  .array(commandTexts, { maxLength: 13, size: 'max' })
  .map((texts): readonly string[] => {
    const store = new Store();
    for (const text of ['"open-session":{}', ...texts]) store.apply(store.appliedIndex + 1, text);
    return [...store.lines()];
  });

/** Changes what comes before the checksum of a line, and gives it the checksum that continues `chain`. */
function sealAgain(line: string, change: Change<string>, chain: string): [Uint8Array, string] {
  const head = bytesOf(change(line.slice(0, -TAIL_BYTES)).replaceAll('\n', ' '));
  const crc = hex(crc32(joined(bytesOf(chain), head)));
  return [joined(head, bytesOf(`,"crc":"${crc}"}\n`)), crc];
}

/** Changes the content of a sealed line (with its line feed), and corrects its checksum. */
export const resealings = jsonChanges.map((change): Change<Uint8Array> => (line) => {
  return sealAgain(textOf(line).slice(0, -1), change, '')[0];
});

/** Changes the content of one of the entry lines that follow `chain`, and corrects the checksums of all. */
export const rechainings = fc
  .tuple(places, jsonChanges)
  .map(([place, change]) => (chain: string, lines: Uint8Array): Uint8Array => {
    const texts = textOf(lines).split('\n').slice(0, -1);
    let previous = chain;
    const again = texts.map((text, at) => {
      const isVictim = at === place % texts.length;
      const [line, crc] = sealAgain(text, isVictim ? change : (same) => same, previous);
      previous = crc;
      return line;
    });
    return joined(...again);
  });
