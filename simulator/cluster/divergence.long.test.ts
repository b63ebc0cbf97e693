/** One node gets a wrong state: for a moment, only this node refuses the puts that it applies. */
import { sized } from '#testing/jest/size.js';
import { seeds } from '#testing/jest/seed.js';
import { runWithDivergedNode } from './experiments/diverged-node.js';
import { quietPlan } from './experiments/availability.js';
import { capacityOf } from './node/config.js';
import type { SimulatedNode } from './node/node.js';
import { Trace } from './trace.js';
import { World } from './world.js';

const PLAN = quietPlan(4, {
  callersPerClient: 1,
  capacity: 1e9,
  snapshotEntries: 30,
  trailingEntries: 60,
});

function withWrongNode(role: 'leader' | 'follower'): { world: World; wrong: SimulatedNode } {
  let faulty = 0;
  const world = new World(PLAN, new Trace(null), null, {
    rules: { stateOf: (capacity) => ({ hasSpace: () => capacity !== faulty }) },
    broken: (error) => expect(error.property).toBe('equal state'),
  });
  world.begin();
  world.run(3_500);
  const wrong = world.nodes.find(({ replica }) => replica?.raft.role === role);
  if (wrong === undefined) throw new Error(`there is no ${role}`);
  expect(world.nodes.map(({ replica }) => replica?.stateCheck.agreedIndex)).not.toContain(0);
  faulty = capacityOf(PLAN, wrong.id);
  world.run(world.now + 100);
  faulty = 0;
  world.run(world.now + 2_000);
  return { world, wrong };
}

/** The nodes that have a problem or an alarm. */
const alarmsIn = (world: World): string[] =>
  world.nodes.flatMap(({ name, replica }) => {
    const { problem = 'down', stateDifference } = replica?.monitor.state() ?? {};
    return problem === '' && stateDifference === undefined ? [] : [`${name} ${problem}`];
  });

test.each(['follower', 'leader'] as const)(
  'a %s that differs reports it, answers no reads and does not lead, and the others continue',
  (role) => {
    const { world, wrong } = withWrongNode(role);
    expect(alarmsIn(world)).toEqual([`${wrong.name} diverged`]);
    const [reads, revision] = [wrong.replica?.counters.readsServed, wrong.replica?.store.revision];
    world.run(world.now + 1_000);
    expect(wrong.replica?.raft.role).toBe('follower');
    expect(wrong.replica?.counters.readsServed).toBe(reads);
    expect(wrong.replica?.store.revision).toBeGreaterThan(revision ?? Infinity);
  },
);

test('the alarm survives a restart, and ends when the node gets the snapshot of another one', () => {
  const { world, wrong } = withWrongNode('follower');
  wrong.crash('killed');
  wrong.start();
  world.run(world.now + 1_000);
  expect(wrong.replica?.counters.snapshotsInstalled).toBe(0);
  expect(alarmsIn(world)).toEqual([`${wrong.name} diverged`]);
  wrong.crash('killed');
  world.run(world.now + 3_000);
  wrong.start();
  world.run(world.now + 2_000);
  expect(wrong.replica?.counters.snapshotsInstalled).toBe(1);
  expect(alarmsIn(world)).toEqual([]);
});

test.each(seeds(sized(15)))('no proxy refuses keys because of one wrong node: seed %i', (seed) => {
  expect(runWithDivergedNode(seed)).toBeNull();
});
