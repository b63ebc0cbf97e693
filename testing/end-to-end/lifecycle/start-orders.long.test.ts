/** The system works for every order in which its processes start. */
import { IS_FULL_SIZE } from '../../jest/size.js';
import { untilLive, withIdleCluster } from '../temporary.js';

const LANES = 3;
const SERVICES = ['ada', 'bob', 'cy', 'proxy'];
const ALL_ORDERS = permutations(SERVICES);
/** The followers differ only in their names and ids, so half of the orders have each order of the roles. */
const ORDERS = ALL_ORDERS.filter(
  (order) => IS_FULL_SIZE || order.indexOf('bob') < order.indexOf('cy'),
);

/** The result of each order: the text that was read back, or the error. */
const outcomes = new Map<string, string>();

describe('R3 start orders', () => {
  beforeAll(async () => {
    const waiting = [...ORDERS];
    await Promise.all(Array.from({ length: LANES }, () => lane(waiting)));
  }, 600_000);

  test('there are 24 of them, and 12 orders of the roles', () => {
    expect(new Set(ALL_ORDERS.map(String)).size).toBe(24);
    expect(new Set(ORDERS.map((order) => order.join().replace('cy', 'bob'))).size).toBe(12);
  });

  test.each(ORDERS.map((order) => order.join(', ')))('R3 %s', (order) => {
    expect(outcomes.get(order)).toBe(`written after ${order}`);
  });
});

async function lane(waiting: string[][]): Promise<void> {
  for (let order = waiting.shift(); order !== undefined; order = waiting.shift()) {
    const name = order.join(', ');
    outcomes.set(name, await outcomeOf(order).catch(String));
  }
}

/** Starts each process when the previous one serves. Then writes and reads through the proxy. */
async function outcomeOf(order: readonly string[]): Promise<string> {
  let read = 'nothing';
  await withIdleCluster({ electionTimeout: '150-300ms' }, async ({ cluster, connect }) => {
    for (const name of order) {
      await cluster.start(name);
      await untilLive(cluster, name);
    }
    const client = await connect();
    await client.put('order', `written after ${order.join(', ')}`);
    read = (await client.get('order'))?.text ?? 'no such key';
  });
  return read;
}

function permutations(items: readonly string[]): string[][] {
  if (items.length <= 1) return [[...items]];
  return items.flatMap((first) =>
    permutations(items.filter((other) => other !== first)).map((rest) => [first, ...rest]),
  );
}
