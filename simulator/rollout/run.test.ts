import { seeds } from '#testing/jest/seed.js';
import { sized } from '#testing/jest/size.js';
import { runRollout } from './run.js';

/** `npm run simulate -- --rollout --seeds N` runs more. */
const SEEDS = sized(100);

test('a change takes one replica out of service at a time, and a good one arrives', () => {
  for (const seed of seeds(SEEDS)) expect(runRollout(seed, () => undefined)).toBeNull();
});

test('the same seed gives the same run', () => {
  const [first, second] = [1, 2].map(() => {
    const lines: string[] = [];
    runRollout(1, (time, text) => lines.push(time + text));
    return lines;
  });
  expect(first).not.toEqual([]);
  expect(second).toEqual(first);
});
