/**
 * Each property can fail: the fuzzer finds a mutant, shrinks its input, and prints the command that replays it.
 */
import fc from 'fast-check';
import { SECRET } from '../attacker/inputs/hostile.js';
import { SEED } from '../jest/seed.js';
import { assertProperties, examine } from './fuzz.js';
import { checkSame, unlessRefused, type Target } from './target.js';

class Malformed extends Error {}

/** A decoder that has the bug for bytes from 200 on. */
function mutant(bug: () => unknown): Target<Uint8Array> {
  return {
    name: 'mutant',
    about: 'a decoder with a bug',
    runs: 100,
    inputs: fc.uint8Array(),
    take(bytes) {
      if (bytes.some((byte) => byte >= 200)) unlessRefused(bug, Malformed);
      return bytes.length % 2 === 0 ? 'accepted' : 'refused';
    },
  };
}

const throwing = (error: Error) => (): never => {
  throw error;
};

test.each<[string, () => unknown, string]>([
  ['throws an undocumented error', throwing(new TypeError('no length')), 'no length'],
  ['prints control characters', throwing(new Malformed('\x1b[31m')), 'a control character'],
  ['prints a value', throwing(new Malformed(`${SECRET} is wrong`)), 'a message holds a value'],
  ['changes what it reads', () => checkSame([200], [72], 'it differs'), 'it differs'],
  ['changes a prototype', () => Reflect.set(Object.prototype, 'bug', 1), 'has the member bug'],
])('a target that %s is found', async (_name, bug, text) => {
  const run = assertProperties(mutant(bug));
  await expect(run).rejects.toHaveProperty('cause.message', expect.stringContaining(text));
  await expect(run).rejects.toThrow('Counterexample: [Uint8Array.from([200])]');
  await expect(run).rejects.toThrow(new RegExp(`TEST_SEED=${SEED} .*fuzz.long -t '\\^mutant:'`));
});

test('a target that allocates what a length claims is found', () => {
  const kept: Uint8Array[] = [];
  const target = mutant(() => kept.push(new Uint8Array(2 ** 29)));
  expect(() => examine(target, Uint8Array.of(200))).toThrow('MiB were allocated');
});

test('a target that never ends is found', async () => {
  const target = mutant(() => {
    while (true);
  });
  await expect(assertProperties(target, 50)).rejects.toThrow(/^Replay: .*\n.*timed out/);
});

test.each(['accepted', 'refused'] as const)(
  'a target that %s all inputs fails',
  async (verdict) => {
    const target = { ...mutant(() => null), take: () => verdict };
    await expect(assertProperties(target)).rejects.toThrow(`it ${verdict} all inputs`);
  },
);

test('a bug of an asynchronous target is found', async () => {
  const target = mutant(() => Reflect.set(Object.prototype, 'bug', 1));
  const take = (bytes: Uint8Array) => Promise.resolve(bytes).then((late) => target.take(late));
  const run = assertProperties({ ...target, isAsync: true, take });
  await expect(run).rejects.toThrow('Counterexample: [Uint8Array.from([200])]');
});

test('a target without a bug passes', async () => {
  await expect(assertProperties(mutant(() => null))).resolves.toBeUndefined();
});
