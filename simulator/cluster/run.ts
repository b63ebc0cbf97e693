/**
 * Runs one seed. Faults are injected for a while, then all are ended. After that, the cluster must converge and answer
 * every call, and the whole history is checked. At the end, nothing may be left over, and each duty must still work.
 */
import type { RangeResult } from '#core/kv/index.js';
import { rangeOf, statusOf } from './clients/actions.js';
import { verify, type Verification } from './oracle/index.js';
import type { Wire } from './codecs.js';
import type { Status } from './oracle/index.js';
import { PropertyBroken } from './invariants/index.js';
import type { WorldRules } from './state-machines.js';
import { drawPlan } from './draw-plan.js';
import { mustLetClientsLeave, mustRest } from './phases/at-rest.js';
import { mustRecover } from './phases/recovery.js';
import { mustStillWork } from './phases/still-working.js';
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
    ({ checked, undecided } = live(world));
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

/** Runs all phases. Throws the first violation. */
function live(world: World): Verification {
  world.begin();
  world.run(world.plan.faultsMs);
  mustRecover(world);
  const verification = checkHistory(world);

  // From here on, no delay excuses a request that waits, and no restart hides what a process has kept.
  world.network.endSpikes();
  world.flooder?.crash('leaves, because it is never idle');
  const servers = [...world.soundMembers, ...world.proxies];
  const incarnations = servers.map(({ incarnation }) => incarnation);

  mustRest(world);
  mustStillWork(world);
  mustLetClientsLeave(world);
  world.examine();

  const restarted = servers.find(({ incarnation }, at) => incarnation !== incarnations[at]);
  if (restarted !== undefined)
    throw new PropertyBroken('still working', `${restarted.name} has stopped without a fault`);
  return verification;
}

/** Checks the calls of the workload. The later phases change its keys, and are not part of the history. */
function checkHistory(world: World): Verification {
  const verification = verify(world.history, world.reference, finalStatuses(world));
  if (verification.objection !== null) throw new PropertyBroken('history', verification.objection);

  for (const { name, readChecks } of world.proxies) {
    for (const { violation } of readChecks)
      if (violation !== null) throw new PropertyBroken('monotonic reads', `${name}: ${violation}`);
  }
  for (const proxy of world.proxies) proxy.checkNoLossAlarm();
  return verification;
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
