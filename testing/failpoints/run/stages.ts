/** How each step of the catalogue is brought about, while the load goes on. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Point, Stage } from '../catalogue.js';
import type { Order } from '../order.js';
import { type FailpointCluster } from './failpoint-cluster.js';
import { until } from '../../../tools/cluster/until.js';

/** Resolves when the failpoint was reached. */
export type Reach = (
  failpointCluster: FailpointCluster,
  victim: string,
  order: Order,
) => Promise<void>;

const REACH_MS_MAX = 15_000;
/** How often a stage is repeated if it misses its step, because elections are random. */
const TRIES = 8;
const TRY_MS = 2_000;
/** Beyond what a follower finds in the others' memory (a tenth of SNAPSHOT_ENTRIES), and what it took unseen. */
const BEHIND_ENTRIES = 150;

/** Of the leaving that the second death of a start needs. */
const HALF_A_LINE: Point = { step: 'log-write', side: 'half' };
const UNFINISHED_FILE: Point = { step: 'snapshot-sync', side: 'before' };

const underLoad: Reach = async (failpointCluster, victim, order) => {
  await failpointCluster.arm(victim, order);
  await reachInRole(failpointCluster, victim, order);
};

/**
 * An order counts only in its role, and roles change: the first node asks for the leadership if it started late, and a
 * busy machine causes elections. Then the victim gets its role back.
 */
async function reachInRole(
  failpointCluster: FailpointCluster,
  victim: string,
  { id, as }: Order,
): Promise<void> {
  const end = performance.now() + REACH_MS_MAX;
  while (!(await failpointCluster.comesToIt(victim, id, TRY_MS))) {
    if (performance.now() > end) throw notReached(victim);
    const leader = await failpointCluster.leader();
    if (failpointCluster.hasHit(victim, id)) return;
    if (as === 'leader' && leader !== victim) await failpointCluster.handOver(victim);
    if (as === 'follower' && leader === victim)
      await failpointCluster.handOver(await otherThan(failpointCluster, victim));
  }
}

/** Does it again and again until the failpoint is reached. */
const again =
  (
    act: (failpointCluster: FailpointCluster, victim: string, order: Order) => Promise<void>,
  ): Reach =>
  async (failpointCluster, victim, order) => {
    for (let tries = 0; tries < TRIES; tries += 1) {
      const acting = act(failpointCluster, victim, order);
      const isReached = await failpointCluster.comesToIt(victim, order.id, TRY_MS);
      await acting;
      if (isReached || failpointCluster.hasHit(victim, order.id)) return;
    }
    throw notReached(victim);
  };

const handAway = again(async (failpointCluster, victim, order) => {
  if ((await failpointCluster.leader()) !== victim) await failpointCluster.handOver(victim);
  await failpointCluster.arm(victim, order);
  await failpointCluster.handOver(await otherThan(failpointCluster, victim));
});

const handTo = again(async (failpointCluster, victim, order) => {
  if ((await failpointCluster.leader()) === victim)
    await failpointCluster.handOver(await otherThan(failpointCluster, victim));
  await failpointCluster.arm(victim, order);
  await failpointCluster.handOver(victim);
});

const handElsewhere = again(async (failpointCluster, victim, order) => {
  const leader = await failpointCluster.leader();
  await failpointCluster.arm(victim, order);
  await failpointCluster.handOver(await otherThan(failpointCluster, victim, leader));
});

const leaderDies = again(async (failpointCluster, victim, order) => {
  if ((await failpointCluster.leader()) === victim) {
    await failpointCluster.handOver(await otherThan(failpointCluster, victim));
  }
  const leader = await failpointCluster.leader();
  if (leader === victim) return;
  await failpointCluster.arm(victim, order);
  await failpointCluster.cluster.kill(leader);
  await failpointCluster.comesToIt(victim, order.id, TRY_MS);
  await failpointCluster.start(leader);
  if (!failpointCluster.hasHit(victim, order.id)) await failpointCluster.cluster.waitUntilReady();
});

const cut = again(async (failpointCluster, victim, order) => {
  if ((await failpointCluster.leader()) !== victim) await failpointCluster.handOver(victim);
  await failpointCluster.arm(victim, { ...order, isMuted: true });
});

/** The node itself was away, or another one that the node, which leads, has to bring up. */
const behind: Reach = async (failpointCluster, victim, order) => {
  const away = order.as === 'leader' ? await otherThan(failpointCluster, victim) : victim;
  const { last } = await failpointCluster.progress(away);
  await failpointCluster.cluster.kill(away);
  await until(`the others leave ${away} behind`, async () => {
    const leader = await failpointCluster.leader();
    return (await failpointCluster.progress(leader)).snapshot > last + BEHIND_ENTRIES;
  });
  if (order.as === 'leader') await failpointCluster.arm(victim, order);
  else failpointCluster.write(victim, order);
  await failpointCluster.start(away);
  await reachInRole(failpointCluster, victim, order);
};

const restart: Reach = async (failpointCluster, victim, order) => {
  await until(
    `${victim} has a snapshot to recover`,
    async () => (await failpointCluster.progress(victim)).snapshot > 0,
  );
  await failpointCluster.cluster.kill(victim);
  await startInto(failpointCluster, victim, order);
};

/** It dies at one point, and comes to the next at its start. */
const restartAfter =
  (leaving: Point): Reach =>
  async (failpointCluster, victim, order) => {
    const first = { ...order, ...leaving, how: 'kill', as: 'follower', id: -order.id } as const;
    await underLoad(failpointCluster, victim, first);
    await failpointCluster.dies(victim);
    await startInto(failpointCluster, victim, order);
  };

async function startInto(
  failpointCluster: FailpointCluster,
  victim: string,
  order: Order,
): Promise<void> {
  failpointCluster.write(victim, order);
  await failpointCluster.start(victim);
  if (!(await failpointCluster.comesToIt(victim, order.id, REACH_MS_MAX))) throw notReached(victim);
}

/** No process ran before. */
const fresh: Reach = async (failpointCluster, victim, order) => {
  failpointCluster.write(victim, order);
  await failpointCluster.startAll();
  if (!(await failpointCluster.comesToIt(victim, order.id, REACH_MS_MAX))) throw notReached(victim);
};

export const REACH: Readonly<Record<Stage, Reach>> = {
  load: underLoad,
  lull: underLoad,
  'hand-away': handAway,
  'hand-to': handTo,
  'hand-elsewhere': handElsewhere,
  'leader-dies': leaderDies,
  cut,
  behind,
  restart,
  torn: restartAfter(HALF_A_LINE),
  unfinished: restartAfter(UNFINISHED_FILE),
  fresh,
};

async function otherThan(
  failpointCluster: FailpointCluster,
  ...names: readonly string[]
): Promise<string> {
  const found = failpointCluster.cluster.nodes.find(({ name }) => !names.includes(name));
  if (found !== undefined) return found.name;
  // The leader has changed meanwhile. The caller tries again.
  await pause(TRY_MS / 10);
  return names[0] ?? '';
}

const notReached = (victim: string): Error =>
  new Error(`${victim} did not come to its failpoint; a point that is not reached proves nothing`);
