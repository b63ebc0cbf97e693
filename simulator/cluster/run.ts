/**
 * Runs one seed. Faults are injected for a while, then all are ended. After that, the cluster must converge and answer
 * every call. At the end, the whole history is checked.
 */
import type { RangeResult } from '#core/kv/index.js';
import { rangeOf, statusOf } from './clients/actions.js';
import { verify } from './oracle/index.js';
import type { Wire } from './codecs.js';
import { Contender } from './etcd-api/index.js';
import type { Status } from './oracle/index.js';
import { PropertyBroken } from './invariants/index.js';
import { ROUTER_DEFAULTS, type WorldRules } from './state-machines.js';
import { drawPlan } from './draw-plan.js';
import type { Plan, PlanOverrides } from './plan.js';
import type { ReplicaMaker } from './process.js';
import { Trace } from './trace.js';
import { World } from './world.js';

export interface RunCounters {
  readonly events: number;
  readonly simulatedMs: number;
  readonly calls: number;
  readonly answered: number;
  /** The number of calls to keys whose history could be decided. */
  readonly checked: number;
  readonly undecided: number;
  /** The number of faults by kind, and of events that must happen sometimes. */
  readonly counts: ReadonlyMap<string, number>;
}

export interface RunResult {
  readonly seed: number;
  /** A hash of all steps. The same seed gives the same hash. */
  readonly hash: string;
  readonly counters: RunCounters;
  /** This is null if all properties held. */
  readonly failure: RunFailure | null;
}

export interface RunFailure {
  /** The violated property, or the class of the exception. */
  readonly property: string;
  readonly reason: string;
  /** The command that repeats the run. */
  readonly replay: string;
  /** The last lines of the trace before the failure. */
  readonly lines: readonly string[];
  /** When the failure was detected, in ms of simulated time. */
  readonly at: number;
  /** The numbers of the calls that were drawn by then. A run with only these calls is identical. */
  readonly calls: readonly number[];
}

export interface RunOptions extends PlanOverrides {
  /** Gets each line of the trace. */
  readonly sink?: (line: string) => void;
  readonly linesKept?: number;
  /** The production codecs, for the seeds that use them. */
  readonly wire?: Wire;
  /** Default: the rules of production. Tests replace some. */
  readonly rules?: WorldRules;
  /** Creates the replicas of the nodes, for tests that observe them. */
  readonly makeReplica?: ReplicaMaker;
}

/** How long calls continue on the healed cluster, ms. */
const CALM_MS = 1_000;
/** How long a healed cluster may take, ms, besides the time for the transfer of a snapshot. */
const SETTLE_MS = 60_000;
const LINES = 60;

export function run(seed: number, options: RunOptions = {}): RunResult {
  return runPlan(drawPlan(seed, options), options);
}

export function runPlan(plan: Plan, options: RunOptions = {}): RunResult {
  const trace = new Trace(options.sink ?? null);
  const wire = plan.transcode ? (options.wire ?? null) : null;
  const world = new World(plan, trace, wire, options);
  let checked = 0;
  let undecided = 0;
  let failure: Pick<RunFailure, 'property' | 'reason'> | null = null;
  try {
    live(world);
    const verification = verify(world.history, world.reference, finalStatuses(world));
    ({ checked, undecided } = verification);
    const [wentBack] = world.proxies.flatMap(({ name, readChecks }) =>
      readChecks.flatMap(({ violation }) => (violation === null ? [] : `${name}: ${violation}`)),
    );
    if (verification.objection !== null)
      failure = { property: 'history', reason: verification.objection };
    else if (wentBack !== undefined) failure = { property: 'monotonic reads', reason: wentBack };
  } catch (error) {
    failure = failureOf(error);
  }
  const { calls } = world.history;
  return {
    seed: plan.seed,
    hash: trace.hash,
    counters: {
      events: world.events,
      simulatedMs: world.now,
      calls: calls.length,
      answered: calls.filter(({ outcome }) => outcome === 'ok').length,
      checked,
      undecided,
      counts: sometimes(world),
    },
    failure:
      failure === null
        ? null
        : {
            ...failure,
            replay: replayCommand(plan.seed, options),
            lines: trace.latest(options.linesKept ?? LINES),
            at: world.now,
            calls: world.workload.drawn,
          },
  };
}

/** The command that runs a seed again. Only the overrides that the command line knows are part of it. */
export function replayCommand(seed: number, { nodes, heavy }: PlanOverrides): string {
  const nodesOption = nodes === undefined ? '' : ` --nodes ${String(nodes)}`;
  return `npm run simulate -- --seed ${String(seed)}${nodesOption}${heavy === true ? ' --heavy' : ''}`;
}

function failureOf(error: unknown): Pick<RunFailure, 'property' | 'reason'> {
  if (!(error instanceof Error)) return { property: 'thrown', reason: String(error) };
  const property = error instanceof PropertyBroken ? error.property : error.name;
  return { property, reason: error.stack ?? error.message };
}

/** The cluster did not recover in time after the faults. */
class NotConverged extends Error {
  override readonly name = 'NotConverged';
}

/** A connected majority answered no call. `--shrink` must not take one for the other. */
class NotServing extends Error {
  override readonly name = 'NotServing';
}

/**
 * Injects faults, and checks safety. Then ends all faults for a random majority, which must serve while the others stay
 * down. Then the others return, and all nodes must reach the same state.
 */
function live(world: World): void {
  world.begin();
  world.run(world.plan.faultsMs);
  const core = new Set(world.losses.core(world.random.shuffle([...world.nodes])));
  const names = [...core].map(({ name }) => name).join(' ');
  world.trace.say(world.now, 'world', `all is healed around ${names}`);
  world.operator.paused = true;
  world.faults.healAround(new Set([...core, ...world.proxies, ...world.clients]));
  world.run(world.now + CALM_MS);
  mustServe(world);
  world.trace.say(world.now, 'world', 'all is healed');
  world.faults.healRest();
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
  mustEndWatches(world);
  mustFreeMemory(world);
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
  const begun = world.now;
  // A node may write a larger snapshot meanwhile, so the limit is calculated again when it is reached.
  for (;;) {
    const until = begun + SETTLE_MS + transferMs(world);
    if (until <= world.now) return false;
    if (world.run(until, isDone)) return true;
  }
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

/**
 * How long a watch may take to get all changes, when all nodes have applied them. It is shorter than the interval of
 * the messages about progress, which would hide a change that is held back.
 */
const DELIVERED_WITHIN_MS = 3_000;
/**
 * The same right after the faults: a watcher or a proxy may first have to notice a dead connection, and connect again.
 */
const AFTER_FAULTS_MS = 20_000;

/** Watches are live: each gets each change, and the end of each revision, without a further write. */
function mustDeliver(world: World, withinMs: number): void {
  const behind = (): string[] => [
    ...world.watchers.flatMap(({ busy, name }) => (busy ? name : [])),
    ...world.streamWatchers.flatMap(({ isBehind, name }) => (isBehind ? name : [])),
  ];
  let looks = 0;
  if (behind().length === 0) return;
  const begun = world.now;
  const deadline = (): number => deliveryDeadline(world, begun, withinMs);
  while (world.now < deadline()) {
    world.run(deadline(), () => ++looks % 16 === 0 && behind().length === 0);
    if (behind().length === 0) return;
  }
  const text = `${(world.now - begun).toFixed(0)} ms after all nodes had applied the last write, ${behind().join(', ')} still waited for it`;
  throw new PropertyBroken('live watch', text);
}

/**
 * A known limit (docs/limits.md): delays above the proxy's timeout for reads move a watch from node to node. Only on
 * such a network, the time counts from the last move, up to `AFTER_FAULTS_MS` in all.
 */
function deliveryDeadline(
  { plan, requestsMovedAt }: World,
  begun: number,
  withinMs: number,
): number {
  const { spikeChance, spikeMs } = plan.conditions;
  const isErratic = spikeChance > 0 && spikeMs > ROUTER_DEFAULTS.readStallMs;
  const from = isErratic ? Math.max(begun, requestsMovedAt ?? begun) : begun;
  return Math.min(from + withinMs, begun + AFTER_FAULTS_MS);
}

/** How long it may take until no node has a watch whose client has ended it. */
const ENDED_WITHIN_MS = 10_000;

function mustEndWatches(world: World): void {
  for (const watcher of [...world.watchers, ...world.streamWatchers]) watcher.leave();
  const open = (): number =>
    world.nodes.reduce((sum, { replica }) => sum + (replica?.load.watches ?? 0), 0);
  let looks = 0;
  if (open() === 0) return;
  if (world.run(world.now + ENDED_WITHIN_MS, () => ++looks % 16 === 0 && open() === 0)) return;
  const text = `the nodes have ${String(open())} watches open, and their clients have ended them`;
  throw new PropertyBroken('watch', text);
}

/**
 * The pool of each node becomes empty when all callers have left. The proxies stay connected, because the end of a
 * connection would hide a request that never got its last reply.
 */
function mustFreeMemory(world: World): void {
  if (world.flooder?.isUp === true) world.flooder.crash('the run ends');
  let holders = world.nodes;
  const isFree = (): boolean => {
    holders = holders.filter(({ replica }) => (replica?.load.clientBytes ?? 0) > 0);
    return holders.length === 0;
  };
  if (isFree() || runUntil(world, isFree)) return;
  const names = holders.map(({ name }) => name).join(', ');
  throw new PropertyBroken('bounded load', `${names} still hold memory for callers that have left`);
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

/** The final state. It also counts as the last read of every key. */
export function finalStatuses(
  world: World,
  store = world.soundMembers[0]?.replica?.store,
): ReadonlyMap<string, Status> {
  const final = new Map<string, Status>();
  if (store === undefined) return final;
  const pairs = new Map(
    [...world.history.bySubject()].map(([subject, [call]]) => [subject, isPair(call)]),
  );
  for (const [subject, pair] of pairs) {
    const action = { kind: 'get', subject, pair, stale: false, minRevision: 0 } as const;
    const call = world.history.invoke(-1, action, world.now);
    const result = store.read(rangeOf(subject, pair)) as RangeResult;
    const status = statusOf(result, pair);
    call.answer = {
      revision: result.revision,
      servedBy: 0,
      status,
      succeeded: null,
      deleted: null,
    };
    call.newestRevision = store.revision;
    world.history.settle(call, 'ok', '', world.now);
    if (status.version > 0) final.set(subject, status);
  }
  return final;
}

function isPair(
  call: { readonly action: { readonly kind: string; readonly pair?: boolean } } | undefined,
): boolean {
  return call?.action.pair === true;
}

function sometimes(world: World): ReadonlyMap<string, number> {
  const counts = new Map(world.counts);
  counts.set('terms led', world.invariants.elections.terms);
  counts.set('entries committed', world.invariants.committedLog.lastIndex);
  counts.set('writes in the log twice', world.invariants.acknowledged.doubled);
  return counts;
}
