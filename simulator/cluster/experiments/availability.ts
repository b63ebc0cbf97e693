/**
 * Measures what callers notice of one fault. A healthy cluster runs under load, then the fault begins. From then on,
 * every call must be answered in time.
 */
import { WINDOW_REQUESTS } from '#core/api/sizes.js';
import type { Store } from '#core/kv/index.js';
import type { SimulatedNode } from '../node/node.js';
import type { HistoryCall } from '../oracle/history.js';
import { verify } from '../oracle/index.js';
import { drawPlan } from '../draw-plan.js';
import type { Parameters, Plan } from '../plan.js';
import { finalStatuses } from '../run.js';
import type { SimulationOptions } from '../simulation.js';
import { Trace } from '../trace.js';
import { World } from '../world.js';

/** Time for the first election and for the callers to start, ms. */
const WARM_UP_MS = 3_500;
const FAULT_MS = 6_000;
/** How long the last calls may take, ms. */
const AFTER_MS = 20_000;

/** A world without other faults, losses or delays. */
const QUIET: Partial<Parameters> = {
  spares: 0,
  proxies: 1,
  clients: 3,
  callersPerClient: 3,
  faultsMs: 0,
  electionTimeoutMsMin: 1_000,
  electionTimeoutMsMax: 2_000,
  heartbeatMs: 100,
  adaptive: true,
  hasEpochs: true,
  fixedElectionTimeouts: false,
  conditions: { delayMin: 0.1, delayMean: 0.2, spikeChance: 0, spikeMs: 0, keepAliveMs: 5_000 },
  lossChance: 0,
  duplicateChance: 0,
  strayChance: 0,
  strayMs: 0,
  chunkMs: 0,
  chunkBytes: 65_536,
  batchBytesMax: 65_536,
  clockSkewMax: 0,
  snapshotEntries: 1_000,
  snapshotQuietMs: 2_000,
  trailingEntries: 100,
  capacity: 0,
  historyRevisions: 10_000,
  sessionTimeoutMs: 60_000,
  callTimeoutMs: 10_000,
  queueTimeoutMs: 15_000,
  diskMsMean: 1,
  thinkMs: 30,
  large: false,
  largeValueBytes: 0,
  sliceUnits: 1_000,
  trailingBytes: 1 << 20,
  snapshotBytes: 1 << 20,
  directChance: 0,
  transcode: false,
  readersPerNode: 0,
  readerThinkMs: 0,
  watchers: 0,
  leaseHolders: 0,
  requestsMax: WINDOW_REQUESTS,
};

export interface FaultImpact {
  /** Calls that were made after the fault began, or were pending at that time. */
  readonly calls: number;
  /** Descriptions of the calls that were not answered correctly. */
  readonly failed: readonly string[];
  /** The highest latency of a read, ms. */
  readonly slowestReadMs: number;
  readonly slowestWriteMs: number;
  /** Number of reads that took longer than 300 ms. */
  readonly slowReads: number;
  /** The longest period without an acknowledged write, ms. */
  readonly gapMs: number;
  /** This is null if the history is linearizable, and every write was applied at most once. Otherwise the violation. */
  readonly objection: string | null;
}

export function quietPlan(seed: number, fixed: Partial<Parameters> = {}, nodes = 3): Plan {
  return drawPlan(seed, { nodes, kinds: [], fixed: { ...QUIET, ...fixed } });
}

/** `strike` injects the fault; it gets the current leader. The fault lasts until the end of the measurement. */
export function measureFaultImpact(
  plan: Plan,
  strike: (world: World, leader: SimulatedNode) => void,
  options: SimulationOptions = {},
  sink: ((line: string) => void) | null = null,
): FaultImpact {
  const world = new World(plan, new Trace(sink), null, options);
  world.begin();
  world.run(WARM_UP_MS);
  const leader = world.nodes.find(({ replica }) => replica?.raft.role === 'leader');
  if (leader === undefined) throw new Error(`nobody leads after ${String(WARM_UP_MS)} ms`);
  strike(world, leader);
  const struckAt = world.now;
  world.run(struckAt + FAULT_MS);
  for (const client of world.clients) client.calling = false;
  world.run(world.now + AFTER_MS, () => !world.clients.some(({ busy }) => busy));
  const after = world.history.calls.filter(({ returnedAt }) => returnedAt > struckAt);
  const reads = after.filter(isRead);
  const writes = after.filter((call) => !isRead(call));
  return {
    calls: after.length,
    failed: after
      .filter(({ outcome, repeats }) => outcome !== 'ok' || repeats > 0)
      .map(({ action, outcome, code, repeats }) =>
        repeats > 0 ? `${action.kind} unknown at first` : `${action.kind} ${outcome} ${code}`,
      ),
    slowestReadMs: slowest(reads),
    slowestWriteMs: slowest(writes),
    slowReads: reads.filter((call) => tookMs(call) > 300).length,
    gapMs: longestGap(writes, struckAt, struckAt + FAULT_MS),
    objection: verify(world.history, world.reference, finalStatuses(world, newestStore(world)))
      .objection,
  };
}

/** The store of the node that has applied the most. An isolated node may not have the end of the history. */
function newestStore({ nodes }: World): Store | undefined {
  const stores = nodes.flatMap(({ replica }) => replica?.store ?? []);
  return stores.sort((a, b) => b.appliedIndex - a.appliedIndex)[0];
}

const isRead = ({ action }: HistoryCall): boolean => action.kind === 'get';
const tookMs = ({ invokedAt, returnedAt }: HistoryCall): number => returnedAt - invokedAt;
const slowest = (calls: readonly HistoryCall[]): number =>
  Math.round(Math.max(0, ...calls.map(tookMs)));

function longestGap(calls: readonly HistoryCall[], from: number, to: number): number {
  const answeredAt = calls
    .filter(({ outcome }) => outcome === 'ok')
    .map(({ returnedAt }) => returnedAt)
    .sort((a, b) => a - b);
  let last = from;
  let longest = 0;
  for (const at of [...answeredAt.filter((at) => at < to), to]) {
    longest = Math.max(longest, at - last);
    last = at;
  }
  return Math.round(longest);
}
