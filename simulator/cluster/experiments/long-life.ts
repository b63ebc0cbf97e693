/**
 * A cluster that lives for many hours at a low rate. Its clients write the same keys again and again, and restart now
 * and then. So everything that a node holds must stay the same size: state, sessions, history, log and files. The
 * latency must not rise either.
 */
import type { SimulatedNode } from '../node/node.js';
import type { Action } from '../oracle/history.js';
import { quietPlan } from './availability.js';
import { Random } from '../random.js';
import type { SimulationOptions } from '../simulation.js';
import { Trace } from '../trace.js';
import { Workload } from '../clients/workload.js';
import { World } from '../world.js';

const HOUR_MS = 3_600_000;
const SAMPLE_EVERY_MS = 60_000;
const CLIENT_RESTARTS_EVERY_MS = 300_000;
const NODE_RESTARTS_EVERY_MS = 1_800_000;
const KEYS = 50;
/** Large enough that the files of the log are replaced about twice an hour. */
const VALUE_BYTES = 2_000;
/** A measurement may grow by this share, because each of them rises and falls between two snapshots or compactions. */
const GROWTH_MAX = 0.2;

/** The maximum of each measurement in a period, over all nodes. */
export type Sizes = ReadonlyMap<string, number>;

export interface LongLife {
  readonly events: number;
  readonly calls: number;
  readonly failed: number;
  /** The second and the last quarter of the time. The first fills the history and the log. */
  readonly early: Sizes;
  readonly late: Sizes;
}

/** Writes and reads the same few keys. */
class SteadyWorkload extends Workload {
  private count = 0;

  constructor(private readonly source: Random) {
    super(source);
  }

  override next(): Action {
    const subject = `key-${String(this.source.integer(1, KEYS))}`;
    if (this.source.chance(0.5)) {
      return { kind: 'get', subject, pair: false, stale: false, minRevision: 0 };
    }
    this.count += 1;
    return {
      kind: 'put',
      subject,
      pair: false,
      value: String(this.count).padStart(VALUE_BYTES, '0'),
    };
  }

  override settled(): void {
    // The keys stay the same, and no history is checked.
  }
}

/** Simulates the given number of hours. */
export function liveLong(hours: number, seed = 1, options: SimulationOptions = {}): LongLife {
  const end = hours * HOUR_MS;
  const quiet = quietPlan(seed, {
    clients: 3,
    callersPerClient: 2,
    thinkMs: 5_000,
    historyRevisions: 200,
    electionTimeoutMsMin: 5_000,
    electionTimeoutMsMax: 10_000,
    heartbeatMs: 1_000,
    snapshotEntries: 100,
    faultsMs: end,
  });
  // Even in a short life, a client restarts in each quarter.
  const clientRestartsEveryMs = Math.min(CLIENT_RESTARTS_EVERY_MS, end / 4);
  const strikes = [
    ...every(clientRestartsEveryMs, end).map((at) => ({ at, kind: 'crash-client' as const })),
    ...every(NODE_RESTARTS_EVERY_MS, end).map((at) => ({ at, kind: 'crash-node' as const })),
  ].sort((a, b) => a.at - b.at);
  const plan = { ...quiet, strikes: strikes.map((strike, i) => ({ ...strike, seed: seed + i })) };
  const workload = new SteadyWorkload(new Random(seed));
  const world = new World(plan, new Trace(null), null, {
    ...options,
    workload,
    examineEveryMs: HOUR_MS / 4,
  });
  world.begin();
  world.run(end / 4);
  const early = sizesUntil(world, end / 2);
  world.run((3 * end) / 4);
  const late = sizesUntil(world, end);
  const { calls } = world.history;
  const failed = calls.filter(({ outcome }) => outcome !== 'ok' && outcome !== 'pending').length;
  return { events: world.events, calls: calls.length, failed, early, late };
}

/** Returns what has grown; empty: nothing. */
export function grown({ early, late }: Pick<LongLife, 'early' | 'late'>): readonly string[] {
  return [...late].flatMap(([name, most]) => {
    const before = early.get(name) ?? 0;
    return most <= before * (1 + GROWTH_MAX)
      ? []
      : [`${name}: ${show(before)}, then ${show(most)}`];
  });
}

export function show(size: number): string {
  return String(Math.round(size * 10) / 10);
}

function every(periodMs: number, end: number): readonly number[] {
  const count = Math.floor(end / periodMs);
  return Array.from({ length: count }, (_, i) => (i + 0.5) * periodMs);
}

function sizesUntil(world: World, end: number): Sizes {
  const most = new Map<string, number>();
  const first = world.history.calls.length;
  while (world.now < end) {
    world.run(Math.min(end, world.now + SAMPLE_EVERY_MS));
    for (const node of world.nodes) {
      for (const [name, size] of sizesOf(node)) most.set(name, Math.max(most.get(name) ?? 0, size));
    }
  }
  const latencies = world.history.calls
    .slice(first)
    .filter(({ outcome }) => outcome === 'ok')
    .map(({ invokedAt, returnedAt }) => returnedAt - invokedAt)
    .sort((a, b) => a - b);
  for (const percent of [50, 99]) {
    const at = Math.floor((latencies.length * percent) / 100);
    most.set(`latency p${String(percent)}, ms`, latencies[at] ?? Infinity);
  }
  return most;
}

function sizesOf({ replica, disk }: SimulatedNode): readonly (readonly [string, number])[] {
  const files = disk.files();
  const onDisk = [
    ['files', files.length],
    ['bytes on disk', files.reduce((sum, [, data]) => sum + data.length, 0)],
  ] as const;
  if (replica === null) return onDisk;
  const { raft, store } = replica;
  return [
    ...onDisk,
    ['state, bytes of memory', store.memory],
    ['sessions', store.sessionCount],
    ['history, bytes of memory', store.sizes.historyBytes],
    ['entries in memory', raft.lastIndex - raft.firstIndex + 1],
  ];
}
