/** With one fault, or with cut links between proxies and nodes, no call may fail or wait for long. */
import { IS_FULL_SIZE } from '#testing/jest/size.js';
import { measureFaultImpact, quietPlan } from './availability.js';
import type { SimulatedNode } from '../node/node.js';
import { complaintOf, GAP_MS_MAX, ONE_FAULTS, oneWay, without } from './one-fault.js';
import type { Plan } from '../plan.js';
import type { Process } from '../process.js';
import { Trace } from '../trace.js';
import { World } from '../world.js';

test.each(ONE_FAULTS)('%s', (fault) => {
  expect(complaintOf(fault, 1)).toBeNull();
});

describe('clients leave one of two proxies, and no call fails', () => {
  const cutFrom = (world: World, proxy: Process, others: readonly Process[]): void => {
    for (const other of others) {
      oneWay(world, proxy, other);
      oneWay(world, other, proxy);
    }
  };
  type Strike = (world: World, proxy: Process, leader: SimulatedNode) => void;
  const FAULTS: [fault: string, waitMsMax: number, strike: Strike][] = [
    ['its host vanishes', 1_000, (w, proxy) => cutFrom(w, proxy, [...w.nodes, ...w.clients])],
    ['it is frozen', 1_000, (_, proxy) => proxy.freeze()],
    ['it reaches no node', 2_400, (w, proxy) => cutFrom(w, proxy, w.nodes)],
  ];

  test.each(FAULTS)('%s', (_, waitMsMax, strike) => {
    const waits = [0, 1].map((at) => {
      const noticed = measureFaultImpact(
        quietPlan(1, { ...FEW, proxies: 2, adaptive: true }),
        (world, leader) => {
          for (const proxy of world.proxies.slice(at, at + 1)) strike(world, proxy, leader);
        },
      );
      expect(noticed).toMatchObject({ failed: [], objection: null });
      return Math.max(noticed.slowestReadMs, noticed.slowestWriteMs);
    });
    expect(Math.max(...waits)).toBeGreaterThan(500);
    expect(Math.max(...waits)).toBeLessThan(waitMsMax);
  });
});

describe('a proxy lets its clients go', () => {
  /** How long after the fault the proxy is cut off; Infinity: not within a minute. */
  function cutOffMs(plan: Plan, strike: (world: World, leader: SimulatedNode) => void): number {
    const world = new World(plan, new Trace(null), null, {});
    const findLeader = () => world.nodes.find(({ replica }) => replica?.raft.role === 'leader');
    const isCutOff = (): boolean => world.proxies.some((proxy) => proxy.isCutOff);
    world.begin();
    world.run(60_000, () => findLeader() !== undefined);
    world.run(world.now + 2_000);
    const [leader, struckAt] = [findLeader(), world.now];
    if (leader === undefined) throw new Error('there is no leader');
    strike(world, leader);
    world.run(struckAt + 60_000, isCutOff);
    return isCutOff() ? world.now - struckAt : Infinity;
  }

  test.each(['leader', 'follower'])('within 5 s, if it is in a minority with a %s', (role) => {
    const waitMs = cutOffMs(quietPlan(1, { ...FEW, adaptive: true }), (world, leader) => {
      const inside = role === 'leader' ? [leader] : without(world, leader).slice(0, 1);
      for (const outside of world.nodes.filter((node) => !inside.includes(node))) {
        for (const process of [...inside, ...world.proxies]) {
          oneWay(world, process, outside);
          oneWay(world, outside, process);
        }
      }
    });
    expect(waitMs).toBeGreaterThan(3_000);
    expect(waitMs).toBeLessThan(5_000);
  });

  test('not during an election with long timers', () => {
    const timers = { electionTimeoutMsMin: 10_000, electionTimeoutMsMax: 14_000 };
    const plan = quietPlan(1, { ...FEW, ...timers, adaptive: false });
    expect(cutOffMs(plan, (_, leader) => leader.freeze())).toBe(Infinity);
  });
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

/** The full run has all cases, and CI every fifth. */
const sample = <Case>(cases: readonly Case[]): readonly Case[] =>
  cases.filter((_, at) => IS_FULL_SIZE || at % 5 === 0);

/** One test runs dozens of worlds, and the machine may be busy. */
const PATIENCE_MS = 300_000;

describe('one working link between a proxy and a node is enough', () => {
  test(
    'one proxy: 37 subsets, each direction by itself',
    () => {
      const subsets = SUBSETS.filter(reachesSome);
      expect(subsets).toHaveLength(37);
      for (const subset of sample(subsets)) {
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
      for (const pair of sample([...whole, ...some])) {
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
