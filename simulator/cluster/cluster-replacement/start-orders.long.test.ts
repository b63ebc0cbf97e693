/**
 * After a disaster, nodes start with any disks, in any order, and the proxy restarts in between.
 * No acknowledged key may be hidden, unless the operator's restore has left it out.
 */
import assert from 'node:assert/strict';
import { SEED } from '#testing/jest/seed.js';
import { sized } from '#testing/jest/size.js';
import type { SimulatedNode } from '../node/node.js';
import { Random } from '../random.js';
import type { Visitor } from './clients.js';
import { ReplacementWorld } from './world.js';

/** `recovered` is a cluster of one node, as after `relevo recover --new-cluster`. */
const DISKS = ['empty', 'restored', 'half-restored', 'recovered', 'old'] as const;
type Disk = (typeof DISKS)[number];

/** Time for several elections, and for a starting proxy to ask all nodes. */
const STEP_MS = 6_000;

const ORDERS_OF_THREE = DISKS.flatMap((a) => DISKS.flatMap((b) => DISKS.map((c) => [a, b, c])));
const drawing = new Random(SEED);
/** Empty and old disks are the usual ones. */
const drawDisk = (): Disk => drawing.pick([...DISKS, 'empty', 'empty', 'old']);
const ORDERS_OF_FIVE = Array.from({ length: sized(15) }, () => Array.from({ length: 5 }, drawDisk));

/** The simple model: the clusters that have a leader when these of `count` nodes have started, in this order. */
function leadingClusters(started: readonly Disk[], count: number): Disk[] {
  const number = (disks: readonly Disk[], disk: Disk) => disks.filter((d) => d === disk).length;
  // An empty node joins a restored one only while it sees no other data.
  const hasData = (disk: Disk): boolean => disk !== 'empty' && disk !== 'half-restored';
  const wasRestoreJoined = started.some((_, at) => {
    const earlier = started.slice(0, at + 1);
    return (
      earlier.filter(hasData).join() === 'restored' && number(earlier, 'empty') + 1 > count / 2
    );
  });
  return [
    ...started.filter((disk) => disk === 'recovered'),
    ...(number(started, 'empty') === count ? (['empty'] as const) : []),
    ...(number(started, 'old') > count / 2 ? (['old'] as const) : []),
    ...(wasRestoreJoined ? (['restored'] as const) : []),
  ];
}

function visit(world: ReplacementWorld): Visitor {
  const visitor = world.addVisitor();
  world.pass(STEP_MS);
  visitor.freeze();
  return visitor;
}

function startWith(world: ReplacementWorld, node: SimulatedNode, disk: Disk, backup: string[]) {
  if (disk === 'empty') world.join(node);
  else if (disk === 'restored') world.restore(node, backup);
  else if (disk === 'recovered') world.restore(node, backup, [node]);
  else if (disk === 'half-restored') world.restoreHalf(node, backup);
  else node.start();
}

test.each([...ORDERS_OF_THREE, ...ORDERS_OF_FIVE].map((disks, at) => ({ disks, seed: SEED + at })))(
  'the disks $disks',
  ({ disks, seed }) => {
    const world = new ReplacementWorld(seed, {}, disks.length);
    const [proxy, unused] = world.proxies;
    assert.ok(proxy && unused);
    unused.crash('is not needed');
    world.pass(STEP_MS);
    const inBackup = visit(world);
    const backup = world.backUp();
    const afterBackup = visit(world);
    assert.ok(inBackup.isAcknowledged && afterBackup.isAcknowledged);
    for (const node of world.nodes) node.losePower();

    const acknowledged = disks.every((disk) => disk === 'empty') ? [] : [inBackup.name];
    const stopped = [...world.nodes];
    for (const [at, disk] of disks.entries()) {
      const [node] = stopped.splice(world.random.below(stopped.length), 1);
      assert.ok(node);
      startWith(world, node, disk, backup);
      world.pass(STEP_MS);
      if (disk === 'half-restored') expect(node.isUp).toBe(false);
      const leading = leadingClusters(disks.slice(0, at + 1), disks.length);
      const leaders = world.nodes.filter(({ replica }) => replica?.raft.role === 'leader');
      expect(leaders).toHaveLength(leading.length);

      const restartsProxy = at === disks.length - 1 || world.random.chance(0.5);
      if (restartsProxy) {
        proxy.crash('is restarted');
        proxy.start();
      }
      const { name, seen, isAcknowledged } = visit(world);
      if (seen !== null) expect(seen).toEqual(expect.arrayContaining(acknowledged));
      if (seen !== null && leading.join() === 'old') expect(seen).toContain(afterBackup.name);
      if (restartsProxy) expect(isAcknowledged).toBe(leading.length === 1);
      if (isAcknowledged) acknowledged.push(name);
    }
  },
);
