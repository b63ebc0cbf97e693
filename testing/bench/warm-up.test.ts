import { warmUp } from './warm-up.js';

test.each<[string, (slice: number) => number, number, boolean]>([
  ['a constant rate', () => 1_000, 6, true],
  ['a quick rise', (slice) => Math.min(1_000 + 500 * slice, 3_000), 7, true],
  ['a rise over 20 slices', (slice) => Math.min(1_000 + 43 * slice, 1_860), 28, true],
  ['a rise with a slow slice', (slice) => (slice === 5 ? 1_000 : 1_000 * 1.1 ** slice), 40, false],
])('the warm-up follows %s', async (_, rateAt, slices, isSteady) => {
  let count = 0;
  const result = await warmUp(() => Promise.resolve(rateAt(count++)), 40);
  expect([count, result]).toEqual([slices, { coldRate: 1_000, isSteady }]);
});
