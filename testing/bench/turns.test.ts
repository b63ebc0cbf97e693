import { compareRounds, quartiles, takeTurns } from './turns.js';

test('the order rotates, and each system keeps its own results', async () => {
  const order: string[] = [];
  const results = await takeTurns(['a', 'b', 'c'], 4, (name) => Promise.resolve(order.push(name)));

  expect(order.join('')).toBe('abcbcacababc');
  expect(results).toEqual([
    [1, 6, 8, 10],
    [2, 4, 9, 11],
    [3, 5, 7, 12],
  ]);
});

test.each([
  [[7], { low: 7, median: 7, high: 7 }],
  [[10, 2], { low: 4, median: 6, high: 8 }],
  [[1_000, 9, 10, 1, 20], { low: 9, median: 10, high: 20 }],
])('the quartiles of %j', (values, expected) => {
  expect(quartiles(values)).toEqual(expected);
});

test('a value is compared with the baseline of its own round', () => {
  expect(compareRounds([2, 20, 3], [1, 10, 100]).median).toBe(2);
});

/** The speed of a machine in each turn. */
const MACHINES: Record<string, (turn: number) => number> = {
  'slows down to half': (turn) => 0.5 ** (turn / 20),
  'speeds up and slows down': (turn) => 1 + 0.3 * Math.sin(turn / 4),
  'suddenly loses half of its speed': (turn) => (turn < 9 ? 1 : 0.5),
  'drifts, and stalls in some turns': (turn) => (turn % 7 === 3 ? 0.1 : 1 + turn / 50),
};

describe.each(Object.entries(MACHINES))('on a machine that %s', (_, speedAt) => {
  test.each([1, 0.9])('a system with %d of the rate is measured within 0.03', async (share) => {
    let turn = 0;
    const [baseline = [], rates = []] = await takeTurns([1, share], 10, (rate) =>
      Promise.resolve(rate * speedAt(turn++)),
    );

    expect(Math.abs(compareRounds(rates, baseline).median - share)).toBeLessThan(0.03);
  });
});
