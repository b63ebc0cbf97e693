/** One node is restored, and the others join it empty. start-orders.long.test.ts tries each order. */
import assert from 'node:assert/strict';
import { seeds } from '#testing/jest/seed.js';
import { sized } from '#testing/jest/size.js';
import type { SimulatedNode } from '../node/node.js';
import { ReplacementWorld } from './world.js';

/** Time for several elections. */
const STEP_MS = 6_000;

/** A running cluster, and its backup with two keys and a lease. */
function setUp(seed: number, nodeCount: number) {
  const world = new ReplacementWorld(seed, {}, nodeCount);
  const node = (place: number | string): SimulatedNode =>
    world.nodes[Number(place)] ?? assert.fail(`there is no node ${place}`);
  /** Lets a client write to these nodes for a while. Returns whether a write was acknowledged. */
  const takesWrites = (...nodes: SimulatedNode[]): boolean => {
    const writer = world.addWriter(nodes);
    world.pass(STEP_MS);
    writer.freeze();
    return writer.acknowledgedWrites > 0;
  };
  const stopAll = (): void => world.nodes.forEach((each) => each.losePower());
  assert.ok(takesWrites(...world.nodes));
  const backup = world.backUp();
  const lock = backup.find((line) => line.startsWith('{"key":"job"'));
  const expectJoined = (source: SimulatedNode, nodes: readonly SimulatedNode[]): void => {
    for (const { replica } of nodes) {
      expect(replica?.identity.clusterId).toBe(source.replica?.identity.clusterId);
      expect(replica?.raft.membership.voters).toHaveLength(nodeCount);
      expect([...(replica?.store.lines() ?? [])]).toContain(lock);
    }
  };
  return { world, node, backup, takesWrites, stopAll, expectJoined };
}

test('an empty node waits while each other node is restored, and joins the one that stays', () => {
  const { world, node, backup, takesWrites, stopAll, expectJoined } = setUp(1, 3);
  stopAll();
  world.restore(node(0), backup);
  world.restore(node(1), backup);
  world.pass(STEP_MS);
  world.join(node(2));
  expect(takesWrites(...world.nodes)).toBe(false);
  node(1).losePower();
  expect(takesWrites(node(2))).toBe(true);
  expectJoined(node(0), [node(2)]);
});

test('two empty nodes elect no leader while the restored one is down', () => {
  const { world, node, backup, takesWrites, stopAll, expectJoined } = setUp(2, 3);
  stopAll();
  world.restore(node(0), backup);
  world.pass(STEP_MS);
  node(0).freeze();
  world.join(node(1));
  world.join(node(2));
  expect(takesWrites(node(1), node(2))).toBe(false);
  expect(node(1).replica?.identity.restore).toBe('founder');
  node(0).resume();
  expect(takesWrites(node(1))).toBe(true);
  expectJoined(node(0), world.nodes);
});

test('after the first write, an empty node gives no majority to the restored one', () => {
  const { world, node, backup, takesWrites, stopAll } = setUp(3, 3);
  stopAll();
  world.restore(node(0), backup);
  world.join(node(1));
  expect(takesWrites(node(0))).toBe(true);
  stopAll();
  node(0).start();
  world.join(node(2));
  expect(takesWrites(node(0), node(2))).toBe(false);
});

test.each(seeds(sized(4)))(
  'the cluster forms although nodes lose their power meanwhile: seed %i',
  (seed) => {
    const { world, node, backup, ...checks } = setUp(seed, seed % 2 === 0 ? 3 : 5);
    const random = world.random.fork();
    checks.stopAll();
    world.restore(node(0), backup);
    world.pass(STEP_MS);
    for (const each of world.nodes.slice(1)) world.join(each);
    for (let cuts = 0; cuts < 8; cuts++) {
      // The critical time begins with an election.
      const end = world.now + STEP_MS;
      const findLeader = () => world.nodes.find(({ replica }) => replica?.raft.role === 'leader');
      while (!findLeader() && world.now < end) world.run(world.now + 1);
      world.run(world.now + random.exponential(10));
      const victim = random.pick([findLeader() ?? node(0), random.pick(world.nodes)]);
      victim.losePower();
      victim.start();
    }
    expect(checks.takesWrites(...world.nodes)).toBe(true);
    checks.expectJoined(node(0), world.nodes);
  },
);

test('a lease does not expire while a slow node receives the data', () => {
  const { world, node, backup, stopAll } = setUp(4, 3);
  stopAll();
  world.restore(
    node(0),
    backup.map((line) => line.replace('"ttl":600', '"ttl":2')),
  );
  world.pass(STEP_MS);
  node(0).freeze();
  world.join(node(1));
  world.pass(STEP_MS);
  node(0).resume();
  while (node(0).replica?.raft.role !== 'leader') world.run(world.now + 0.1);
  node(1).disk.stall(STEP_MS);
  while (node(0).replica?.store.epochs.origin === 0) world.pass(1);
  expect(node(0).replica?.store.leases()).toMatchObject([{ ttl: 2 }]);
});
