import { SEED, seeds } from '../jest/seed.js';
import { runLibrary } from './run.js';

test.each(seeds(4))('the library keeps its promises in seed %i', async (seed) => {
  expect((await runLibrary(seed)).violation).toBeNull();
});

test('a seed repeats exactly, and another seed differs', async () => {
  const { hash } = await runLibrary(SEED);
  expect((await runLibrary(SEED + 1)).hash).not.toBe(hash);
  expect((await runLibrary(SEED)).hash).toBe(hash);
});
