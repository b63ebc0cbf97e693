import { term } from '#core/raft/index.js';
import { seeds } from '#testing/jest/seed.js';
import { StorageHarness, commands } from '../index.js';
import { Random } from '../random.js';
import { drawDamage } from './rot.js';

/** A directory in which most entries are followed by a note. */
function bench(seed: number): StorageHarness {
  const made = new StorageHarness(seed);
  made.start();
  made.storage.saveVote({ term: commands(1, 1)[0]?.term ?? 0, votedFor: null } as never);
  for (let first = 1; first < 40; first += 5) {
    made.storage.append(commands(first, 5));
    made.settle();
  }
  made.kill();
  return made;
}

test('after any damage, a start either refuses or recovers all durable data', () => {
  let refused = 0;
  for (const seed of seeds(300)) {
    const { disk, recover } = withRecovery(seed);
    const damage = drawDamage(new Random(seed), disk.files());
    expect(damage).not.toBeNull();
    if (damage !== null) disk.spoil(damage.path, damage.at, damage.data);
    const found = recover();
    if ('code' in found) {
      expect(found.code).not.toBe('blank');
      refused += 1;
    } else {
      expect(found.entries).toHaveLength(40);
    }
  }
  expect(refused).toBeGreaterThan(200);
});

test('a flipped bit in the log costs only entries that no note confirms, from its own line on', () => {
  const made = new StorageHarness(1);
  made.start();
  made.storage.saveVote({ term: term(1), votedFor: null });
  made.storage.append(commands(1, 2));
  made.settle();
  made.storage.append(commands(3, 2));
  // Entries 3 and 4 are synced, but the node dies before it writes their note.
  while (made.deliver());
  made.kill();
  const path = 'log/00000000000000000001.jsonl';
  const text = made.text(path);
  const undamaged = made.disk.snapshot();
  const outcomes = Array.from(made.file(path), (byte, at) => {
    made.disk.restore(undamaged);
    made.disk.spoil(path, at, Uint8Array.of(byte ^ 1));
    const found = made.recover();
    return 'code' in found ? found.code : found.entries.length;
  });
  const expected = outcomes.map((_, at) => {
    if (at < text.indexOf('{"note":{"synced":2,')) return 'damaged';
    return at < text.indexOf('{"index":4,') ? 2 : 3;
  });
  expect(outcomes).toEqual(expected);
});

function withRecovery(seed: number) {
  const made = bench(seed);
  return { disk: made.disk, recover: () => made.recover() };
}

test('an empty disk has nothing to damage', () => {
  expect(drawDamage(new Random(1), [])).toBeNull();
});
