import { IncomingResponses } from './incoming-responses.js';

const MIB = 1024 * 1024;

test('the oldest large response may have any size, and the others share a limit', () => {
  const incoming = new IncomingResponses();
  const [first, second, third] = [{}, {}, {}];
  expect([incoming.set(first, MIB), incoming.set(second, 60 * MIB)]).toEqual([true, true]);
  expect(incoming.set(first, 500 * MIB)).toBe(true);
  expect([incoming.set(third, 1_000), incoming.set(third, 5 * MIB)]).toEqual([true, false]);
  incoming.set(first, 0);
  expect([incoming.set(third, 5 * MIB), incoming.set(second, 500 * MIB)]).toEqual([true, true]);
});
