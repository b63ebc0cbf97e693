import { seeds } from '#testing/jest/seed.js';
import { sized } from '#testing/jest/size.js';
import { runArchive } from './run.js';

/** `npm run simulate -- --archive --seeds N` runs more. */
const SEEDS = sized(40);

test('a restore returns the exact state of its moment, or refuses', () => {
  for (const seed of seeds(SEEDS)) expect(runArchive(seed, () => undefined)).toBeNull();
});

test('the same seed gives the same run', () => {
  const [first, second] = [1, 2].map(() => {
    const lines: string[] = [];
    runArchive(1, (time, text) => lines.push(time + text));
    return lines;
  });
  expect(first).not.toEqual([]);
  expect(second).toEqual(first);
});
