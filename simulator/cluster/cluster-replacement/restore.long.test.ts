/** One node is restored, and the others join it empty. */
import assert from 'node:assert/strict';
import { IS_FULL_SIZE, sized } from '../../../testing/jest/size.js';
import type { SimulatedNode } from '../node/node.js';
import { ReplacementWorld } from './world.js';

/** Time for several elections. */
const STEP_MS = 6_000;
const ORDERS_OF_THREE = ['012', '021', '102', '120', '201', '210'];
/** The joiners are alike, so only the place of the restored node, 0, makes a difference. */
const ORDERS = IS_FULL_SIZE
  ? [...ORDERS_OF_THREE, '01234', '40123', '34012', '23401', '12340']
  : ['012', '102', '120', '34012'];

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
  const stopAll = (): void => world.nodes.forEach((each) => world.stop(each));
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

describe.each(['are stopped', 'run until their turn'])('the old nodes %s', (oldNodes) => {
  test.each(ORDERS)(
    'in the order %s, writes begin when the restored node has a majority',
    (order) => {
      const { world, node, backup, ...checks } = setUp(Number(order), order.length);
      if (oldNodes === 'are stopped') checks.stopAll();
      const started: SimulatedNode[] = [];
      for (const place of order) {
        if (place === '0') world.restore(node(0), backup);
        else world.join(node(place));
        started.push(node(place));
        const hasMajority = started.includes(node(0)) && started.length > order.length / 2;
        expect(checks.takesWrites(...started)).toBe(hasMajority);
        if (hasMajority) checks.expectJoined(node(0), started);
      }
      world.stop(node(0));
      expect(checks.takesWrites(...started)).toBe(true);
    },
  );
});

test.each(ORDERS_OF_THREE)('a node of a first restore does not undo a second: %s', (order) => {
  const { world, node, backup, takesWrites, stopAll, expectJoined } = setUp(Number(order), 3);
  stopAll();
  world.restore(node(0), backup);
  world.join(node(1));
  expect(takesWrites(node(0))).toBe(true);
  stopAll();
  for (const place of order) {
    if (place === '0') node(0).start();
    else if (place === '1') world.restore(node(1), backup);
    else world.join(node(2));
    expect(takesWrites(node(0))).toBe(false);
  }
  expect(takesWrites(node(2))).toBe(true);
  expectJoined(node(1), [node(2)]);
});

test('if each node is restored, none takes a write, and an emptied one joins the last', () => {
  const { world, node, backup, takesWrites, stopAll, expectJoined } = setUp(1, 3);
  stopAll();
  for (const each of world.nodes) {
    world.restore(each, backup);
    expect(takesWrites(...world.nodes)).toBe(false);
  }
  world.join(node(0));
  expect(takesWrites(node(0))).toBe(true);
  expectJoined(node(2), [node(0)]);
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
  expect(node(1).replica?.identity.restore?.role).toBe('founder');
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

test.each(Array.from({ length: sized(4) }, (_, at) => at + 1))(
  'the cluster forms although nodes lose their power meanwhile: seed %i',
  (seed) => {
    const { world, node, backup, ...checks } = setUp(seed, seed % 2 === 0 ? 3 : 5);
    const random = world.random.fork();
    for (const each of world.nodes) world.join(each);
    world.restore(node(0), backup);
    while (!world.nodes.every(({ isUp }) => isUp)) world.pass(1);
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
