import { seeds } from '#testing/jest/seed.js';
import { sized } from '#testing/jest/size.js';
import { PropertyBroken } from '../invariants/index.js';
import { REPLACEMENTS, ReplacementWorld } from './world.js';

describe.each(REPLACEMENTS)('%s behind clients with locks and watches', (how) => {
  test.each(seeds(sized(1)))('seed %i', (seed) => {
    const earlier = new ReplacementWorld(seed).live(how);
    const open = earlier.filter(({ watch }) => watch === 'open');
    expect(open).toHaveLength(how === 'restart' ? earlier.length : 0);
    expect(earlier.map(({ lock }) => lock)).toContain(how === 'restart' ? 'held' : 'lost');
  });
});

describe.each([
  ['restart', [2, 3]],
  ['wipe', [0, 1]],
  ['restore', [1, 2]],
  ['older disks', [null, 1]],
] as const)('what a proxy serves after %s, and after its own restart', (how, counts) => {
  test.each(seeds(sized(1)))('seed %i', (seed) => {
    const seen = new ReplacementWorld(seed).visitAfter(how);
    expect(seen.map((names) => names && names.length)).toEqual(counts);
  });
});

// The checks concern the clients, so one node is enough.
test('without epochs, each of the checks fails for some seed', () => {
  const broken = new Set<string>();
  for (let seed = 1; seed <= 200 && broken.size < 3; seed++) {
    try {
      new ReplacementWorld(seed, { hasEpochs: false }, 1).live(
        seed % 2 === 0 ? 'wipe' : 'older disks',
      );
    } catch (error) {
      if (!(error instanceof PropertyBroken)) throw error;
      broken.add(error.property);
    }
  }
  expect([...broken].sort()).toEqual(['lock', 'unique ids', 'watch']);
});
