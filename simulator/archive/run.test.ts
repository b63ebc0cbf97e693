import { sized } from '../../testing/jest/size.js';
import { runArchive } from './run.js';

/** `npm run simulate -- --archive --seeds N` runs more. */
const SEEDS = sized(40);

test('a restore returns the exact state of its moment, or refuses', () => {
  for (let seed = 1; seed <= SEEDS; seed++) expect(runArchive(seed, () => undefined)).toBeNull();
});

test.each([47, 1_073, 1_590])(
  'the seed %d, which once failed, passes twice in the same way',
  (seed) => {
    const [first, second] = [1, 2].map(() => {
      const lines: string[] = [];
      expect(runArchive(seed, (time, text) => lines.push(time + text))).toBeNull();
      return lines;
    });
    expect(second).toEqual(first);
  },
);
