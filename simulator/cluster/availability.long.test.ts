/** With one fault, or with cut links between proxies and nodes, no call may fail or wait for long. */
import { measureFaultImpact, quietPlan } from './availability.js';
import type { SimulatedNode } from './node/node.js';
import { complaintOf, GAP_MS_MAX, ONE_FAULTS, oneWay, without } from './one-fault.js';
import type { World } from './world.js';

test.each(ONE_FAULTS)('%s', (fault) => {
  expect(complaintOf(fault, 1)).toBeNull();
});

/** A subset of the links between a proxy and three nodes. Bits 2i and 2i + 1 cut the directions to and from node i. */
const SUBSETS = Array.from({ length: 64 }, (_, bits) => bits);
const reachesSome = (bits: number): boolean => [0, 2, 4].some((at) => ((bits >> at) & 3) === 0);

/** The same subset with nodes 1 and 2 exchanged. */
const mirrored = (bits: number): number => (bits & 3) | ((bits & 12) << 2) | ((bits & 48) >> 2);

/** Subsets for two proxies. Subsets that differ only by exchanged proxies or followers count once. */
const PAIRS = SUBSETS.flatMap((a) => SUBSETS.map((b): readonly [number, number] => [a, b])).filter(
  ([a, b]) => {
    const [c, d] = [mirrored(a), mirrored(b)];
    const alike = [b * 64 + a, c * 64 + d, d * 64 + c];
    return (reachesSome(a) || reachesSome(b)) && alike.every((key) => a * 64 + b <= key);
  },
);

/** The leader is node 0. */
function cutLinks(world: World, leader: SimulatedNode, subsets: readonly number[]): void {
  const nodes = [leader, ...without(world, leader)];
  world.proxies.forEach((one, i) => {
    nodes.forEach((node, k) => {
      const bits = (subsets[i] ?? 0) >> (2 * k);
      if ((bits & 1) !== 0) oneWay(world, one, node);
      if ((bits & 2) !== 0) oneWay(world, node, one);
    });
  });
}

/** Few callers, so that many worlds take little time. */
const FEW = { clients: 2, callersPerClient: 1, thinkMs: 100 };

/** One test runs dozens of worlds, and the machine may be busy. */
const PATIENCE_MS = 300_000;

describe('one working link between a proxy and a node is enough', () => {
  test(
    'one proxy: all 37 subsets, each direction by itself',
    () => {
      const subsets = SUBSETS.filter(reachesSome);
      expect(subsets).toHaveLength(37);
      for (const subset of subsets) {
        const noticed = measureFaultImpact(quietPlan(2, FEW), (world, leader) => {
          cutLinks(world, leader, [subset]);
        });
        const { failed, objection } = noticed;
        expect({ subset, failed, objection }).toEqual({ subset, failed: [], objection: null });
        expect(noticed.gapMs).toBeLessThan(GAP_MS_MAX);
      }
    },
    PATIENCE_MS,
  );

  test('five nodes, of which only the last receives from the proxy', () => {
    const plan = quietPlan(2, FEW, 5);
    const noticed = measureFaultImpact(plan, (world, leader) =>
      cutLinks(world, leader, [0b00_01_01_01_01]),
    );
    expect(noticed).toMatchObject({ failed: [], objection: null });
    expect(noticed.gapMs).toBeLessThan(GAP_MS_MAX);
  });

  test(
    'two proxies: links cut as a whole, and some of the subsets of single directions',
    () => {
      const whole = PAIRS.filter((pair) => pair.every((bits) => (bits & 21) === (bits & 42) >> 1));
      const some = PAIRS.filter((_, at) => at % 40 === 0);
      expect(whole.length).toBeGreaterThan(20);
      for (const pair of [...whole, ...some]) {
        const noticed = measureFaultImpact(
          quietPlan(3, { ...FEW, proxies: 2 }),
          (world, leader) => {
            cutLinks(world, leader, pair);
          },
        );
        const { failed, objection } = noticed;
        expect({ pair, failed, objection }).toEqual({ pair, failed: [], objection: null });
      }
    },
    PATIENCE_MS,
  );
});
