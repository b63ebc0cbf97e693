import { Arrivals } from './incoming-responses.js';

const MIB = 1024 * 1024;

test('the oldest large response may have any size, and the others share a limit', () => {
  const arrivals = new Arrivals();
  const [first, second, third] = [{}, {}, {}];
  expect([arrivals.set(first, MIB), arrivals.set(second, 60 * MIB)]).toEqual([true, true]);
  expect(arrivals.set(first, 500 * MIB)).toBe(true);
  expect([arrivals.set(third, 1_000), arrivals.set(third, 5 * MIB)]).toEqual([true, false]);
  arrivals.set(first, 0);
  expect([arrivals.set(third, 5 * MIB), arrivals.set(second, 500 * MIB)]).toEqual([true, true]);
});
