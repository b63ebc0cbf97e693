/** The phase after the faults: the cluster must converge, and answer every call. */
import { Contender } from '../etcd-api/index.js';
import { PropertyBroken } from '../invariants/index.js';
import type { World } from '../world.js';
import { AFTER_FAULTS_MS, DELIVERED_WITHIN_MS, mustDeliver } from './delivery.js';

/** How long calls continue on the healed cluster, ms. */
const CALM_MS = 1_000;
/** How long a healed cluster may take, ms, besides the time for a replay and for the transfer of a snapshot. */
const SETTLE_MS = 60_000;

/** The cluster did not recover in time after the faults. */
class NotConverged extends Error {
  override readonly name = 'NotConverged';
}

/** A connected majority answered no call. `--shrink` must not take one for the other. */
class NotServing extends Error {
  override readonly name = 'NotServing';
}

/**
 * Ends all faults for a random majority, which must serve while the others stay down. Then the others return, and all
 * nodes must reach the same state. Afterwards, the clients make no more calls by themselves.
 */
export function mustRecover(world: World): void {
  const core = new Set(world.losses.core(world.random.shuffle([...world.nodes])));
  const names = [...core].map(({ name }) => name).join(' ');
  world.trace.say(world.now, 'world', `all is healed around ${names}`);
  world.operator.paused = true;
  world.faults.healAround(new Set([...core, ...world.proxies, ...world.clients]));
  world.run(world.now + CALM_MS);
  mustServe(world);

  world.trace.say(world.now, 'world', 'all is healed');
  world.faults.healRest();
  endFloodsThatBlockWatches(world);
  world.operator.paused = false;
  const { clients, leaseHolders, watchers, etcdClients } = world;
  for (const client of [...clients, ...leaseHolders, ...watchers, ...etcdClients])
    client.calling = false;
  for (const watcher of watchers) watcher.readNow();

  let looks = 0;
  let starvedAt = -Infinity;
  const isDone = (): boolean => {
    if (++looks % 16 !== 0) return false;
    if (spikesMayStarveContender(world)) starvedAt = world.now;
    return isSettled(world);
  };
  let done = runUntil(world, isDone);
  // The last writes of a contender that has only just won must still reach all nodes.
  if (!done && world.now < starvedAt + DELIVERED_WITHIN_MS) {
    world.trace.say(world.now, 'world', 'the spikes of the delay end');
    world.network.endSpikes();
    done = runUntil(world, isDone);
  }
  world.examine();
  if (!done) throw new NotConverged(standing(world));

  mustDeliver(world, AFTER_FAULTS_MS);
  mustExpire(world);
  passDeadlines(world);

  for (const client of world.clients) client.calling = true;
  mustServe(world);
  if (watchers.length + world.streamWatchers.length > 0) {
    world.workload.endWithCrowd();
    runUntil(world, () => world.workload.isOver);
  }
  for (const client of world.clients) client.calling = false;
  const settled = runUntil(world, () => isSettled(world));
  world.examine();
  if (!settled) throw new NotConverged(standing(world));
  mustDeliver(world, DELIVERED_WITHIN_MS);
}

/**
 * A cluster must recover during a flood, with one exception. Each flood has its own share of a proxy's memory, so
 * several floods can hold all memory for watches. A paused or interrupted watch can then never resume. So the floods
 * end when a proxy refuses such a watch. A single flood must leave room for the watch, and is no excuse.
 */
function endFloodsThatBlockWatches({ flooder, proxies }: World): void {
  if (flooder === null) return;
  for (const proxy of proxies) {
    proxy.onResumeRefused = () => {
      if (flooder.countFloodsAt(proxy) > 1)
        flooder.crash(`leaves, because a watch cannot resume at ${proxy.name}`);
    };
  }
}

/**
 * A contender wins only if several requests in a row meet their timeout. That is luck while the spikes of one round
 * trip can exceed the timeout. They are no excuse if the operator or another kind of client is not done.
 */
function spikesMayStarveContender(world: World): boolean {
  const { plan, operator, clients, leaseHolders, etcdClients } = world;
  const { spikeChance, spikeMs } = plan.conditions;
  if (spikeChance === 0 || 2 * spikeMs <= plan.callTimeoutMs || !operator.idle) return false;
  const waiting = [...clients, ...leaseHolders, ...etcdClients].filter(({ busy }) => busy);
  return waiting.length > 0 && waiting.every((client) => client instanceof Contender);
}

/** Runs a healed cluster until `isDone`. Returns false if that takes too long. */
function runUntil(world: World, isDone: () => boolean): boolean {
  const settledAt = world.now + SETTLE_MS + replayMs(world);
  // A node may write a larger snapshot meanwhile, so the limit is calculated again when it is reached.
  for (;;) {
    const until = settledAt + transferMs(world);
    if (until <= world.now) return false;
    if (world.run(until, isDone)) return true;
  }
}

/** How long the node that is furthest behind needs for its replay, if it applies one entry in each slice. */
function replayMs({ plan, soundMembers }: World): number {
  const logged = soundMembers.map(({ replica }) => replica?.raft.lastIndex ?? 0);
  const lastIndex = Math.max(0, ...logged);
  const applied = soundMembers.map(({ replica }) => replica?.store.appliedIndex ?? 0);
  return (lastIndex - Math.min(lastIndex, ...applied)) * (plan.replaySliceMs ?? 0);
}

/**
 * How long a node without data may need to receive the largest snapshot. On a slow link, the leader sends one chunk
 * at a time, so each takes a round trip and three disk operations. The transfer may have to start again
 * once, with a newer snapshot.
 */
function transferMs({ plan, views }: World): number {
  const sizes = views.all.map(({ replica }) => replica.raft.snapshot?.size ?? 0);
  const chunks = Math.ceil(Math.max(0, ...sizes) / plan.chunkBytes);
  const { delayMin, delayMean, spikeChance, spikeMs } = plan.conditions;
  const delayMs = delayMin + delayMean + spikeChance * spikeMs;
  return 2 * chunks * (2 * delayMs + 3 * plan.diskMsMean);
}

/** A connected majority must serve: one of the calls that are made from now on must succeed. */
function mustServe(world: World): void {
  const before = world.history.calls.length;
  let looks = 0;
  const answered = runUntil(
    world,
    () =>
      ++looks % 16 === 0 &&
      world.history.calls.slice(before).some(({ outcome }) => outcome === 'ok'),
  );
  if (!answered) throw new NotServing(`no call succeeds; ${standing(world)}`);
}

/** Longer than the time to live of any lease, and than an election. */
const EXPIRED_WITHIN_MS = 10_000;

/** All leases end, because nobody keeps them alive any more. */
function mustExpire(world: World): void {
  const hasLeases = (): boolean =>
    world.soundMembers.some(({ replica }) => (replica?.store.leaseCount ?? 0) > 0);
  if (!hasLeases()) return;
  let looks = 0;
  if (world.run(world.now + EXPIRED_WITHIN_MS, () => ++looks % 16 === 0 && !hasLeases())) return;
  throw new PropertyBroken(
    'lease',
    'there are leases that nobody keeps alive, and they do not end',
  );
}

/** Lets the last times to live end, so that `KeyDeadlines` checks them. A wrong clock may have set some far ahead. */
function passDeadlines(world: World): void {
  const clockMs = Math.min(...world.nodes.map(({ wallClock }) => wallClock.ms));
  const isDone = (): boolean => world.keyDeadlines?.hasDueBy(clockMs + EXPIRED_WITHIN_MS) !== true;
  if (isDone() || runUntil(world, isDone)) return;
  throw new PropertyBroken('deadline', 'there are due keys, and they do not end');
}

function isSettled(world: World): boolean {
  if (!world.operator.idle || world.clients.some(({ busy }) => busy)) return false;
  if (world.leaseHolders.some(({ busy }) => busy)) return false;
  if (world.etcdClients.some(({ busy }) => busy)) return false;
  if (world.soundMembers.some(({ leaving }) => leaving)) return false;
  const replicas = world.soundMembers.map(({ replica }) => replica);
  const [first] = replicas;
  if (first === null || first === undefined) return false;
  const { lastIndex } = first.raft;
  return (
    replicas.filter((replica) => replica?.raft.role === 'leader').length === 1 &&
    replicas.every(
      (replica) =>
        replica !== null &&
        replica.raft.lastIndex === lastIndex &&
        replica.store.appliedIndex === lastIndex,
    )
  );
}

function standing(world: World): string {
  const nodes = world.nodes.map((node) => {
    const { name, state, replica } = node;
    const lost = world.losses.has(node) ? ', lost' : '';
    if (replica === null) return `${name} ${state}, does not run${lost}`;
    const { role, term, lastIndex, commitIndex, membership } = replica.raft;
    return (
      `${name} ${state} ${role} term ${String(term)} last ${String(lastIndex)} ` +
      `committed ${String(commitIndex)} applied ${String(replica.store.appliedIndex)} ` +
      `of ${membership.voters.join(' ')}${lost}`
    );
  });
  const namesOfBusy = (clients: readonly { busy: boolean; name: string }[]): string =>
    clients.flatMap(({ busy, name }) => (busy ? name : [])).join(', ');
  const others = namesOfBusy([...world.leaseHolders, ...world.watchers, ...world.etcdClients]);
  return (
    `not converged after healing: ${nodes.join('; ')}; calls open at: ${namesOfBusy(world.clients) || 'nobody'}` +
    (others === '' ? '' : `; and at ${others}`) +
    (world.operator.idle ? '' : '; the operator is not done')
  );
}
