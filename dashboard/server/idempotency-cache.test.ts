import { IdempotencyCache } from './idempotency-cache.js';

test('what is asked for again, under way or done, is not done again', async () => {
  const once = new IdempotencyCache<number>();
  let done = 0;
  const perform = (): Promise<number> => Promise.resolve((done += 1));
  const [first, again] = await Promise.all([once.answer('a', perform), once.answer('a', perform)]);
  expect([first, again, await once.answer('a', perform), done]).toEqual([1, 1, 1, 1]);
  expect(await once.answer('b', perform)).toBe(2);
  expect(await once.answer(undefined, perform)).toBe(3);
  expect(await once.answer(undefined, perform)).toBe(4);
});

test('only so many are remembered', async () => {
  const once = new IdempotencyCache<number>();
  for (let i = 0; i <= 1_000; i += 1) await once.answer(String(i), () => Promise.resolve(i));
  expect(await once.answer('1000', () => Promise.resolve(-1))).toBe(1_000);
  expect(await once.answer('0', () => Promise.resolve(-1))).toBe(-1);
});
