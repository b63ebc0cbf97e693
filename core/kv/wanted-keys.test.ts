import { WantedKeys } from './wanted-keys.js';

test.each([
  ['number', 4, 1_000],
  ['size', 64 * 1024, 4],
])('the keys are limited by their %s, and have room again after `take`', (_, bytes, kept) => {
  const keys = Array.from({ length: kept + 1 }, (__, at) => String(at).padStart(bytes));
  const wanted = new WantedKeys();
  for (let round = 0; round < 2; round++) {
    wanted.add(keys.flatMap((key) => [key, key]));
    expect(wanted.take()).toEqual(keys.slice(0, kept));
  }
});
