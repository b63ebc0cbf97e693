/** What a turn does, for each scenario of a row. */
import { setTimeout as pause } from 'node:timers/promises';
import { until } from '#tools/cluster/index.js';
import type { Callers, LoadResult } from './callers.js';
import { answers } from './etcd/etcd-cluster.js';
import { NO_SNAPSHOTS, prepareReplay } from './replay.js';
import type { Sample } from './report.js';
import { prepareRollout } from './rollout.js';
import type { Row } from './row.js';
import { startCallers, startSystem, type Plan, type Subject } from './subject.js';
import type { System } from './system.js';
import {
  findLeader,
  measureMemory,
  processesOf,
  startCpuClock,
  sumUsage,
  TIMEOUT_MS,
  waitUntilIdle,
} from './usage.js';
import { warmUp } from './warm-up.js';

export type Turn = () => Promise<Sample>;

interface Scenario {
  /** Settings for Relevo's nodes. */
  readonly defaults?: Readonly<Record<string, string>>;
  /** It uses commands or metrics that only Relevo's nodes have. */
  readonly needsNodes?: true;
  /** Runs once for each system, before all turns. */
  readonly prepare: (subject: Subject, row: Row, plan: Plan) => Promise<Turn>;
}

const RAMP_MS = 100;
const NEW_CLUSTER_MS = 3_000;
/** The load goes on for this long after a fault. etcd's default timeouts may need two elections of up to 2 s. */
const AFTER_FAULT_MS = 5_000;
/** The load runs for this long before a fault, of which the last part is measured. */
const BEFORE_FAULT_MS = 1_500;
const MEASURED_BEFORE_MS = 200;

const SCENARIOS: Readonly<Record<NonNullable<Row['scenario']> | 'load', Scenario>> = {
  load: afterWarmUp(measureLoad),
  kill: afterWarmUp(({ system, callers }) => measureFailover(system, callers, 'kill')),
  freeze: afterWarmUp(({ system, callers }) => measureFailover(system, callers, 'freeze')),
  restart: afterWarmUp(({ system }) => measureRestart(system)),
  replay: { defaults: NO_SNAPSHOTS, needsNodes: true, prepare: prepareReplay },
  rollout: { needsNodes: true, prepare: prepareRollout },
  'new-cluster': {
    prepare: ({ name }, row, plan) => Promise.resolve(() => measureNewCluster(name, row, plan)),
  },
};

export const scenarioOf = ({ scenario }: Row): Scenario => SCENARIOS[scenario ?? 'load'];

/** The figures of the warm-up count for each round. */
function afterWarmUp(
  measure: (subject: Subject, row: Row, plan: Plan) => Promise<Sample>,
): Scenario {
  const prepare: Scenario['prepare'] = async (subject, row, plan) => {
    const { system, callers } = subject;
    const watchCost =
      row.load.kind === 'events' && row.load.clients !== undefined
        ? await measureWatches(system, callers)
        : {};
    let failed = 0;
    const runSlice = async (): Promise<number> => {
      const result = await callers.run(0, turnMsOf(row, plan));
      failed += result.failed;
      return rateOf(result, row);
    };
    const warmth = await warmUp(runSlice, plan.warmUpMsMax / turnMsOf(row, plan));
    await waitUntilIdle(system);
    return async () => {
      const sample = await measure(subject, row, plan);
      const all = { ...watchCost, ...warmth, ...sample, failed: sample.failed + failed };
      failed = 0;
      return all;
    };
  };
  return { prepare };
}

const turnMsOf = ({ seconds }: Row, { turnMs }: Plan): number =>
  seconds === undefined ? turnMs : 1_000 * seconds;

/** Some loads wait for most of their time. Their rate is that of one caller who gets the median latency. */
function rateOf({ rate, medianMs = Infinity }: LoadResult, { load }: Row): number {
  return 'intervalMs' in load || load.kind === 'polls' ? 1_000 / medianMs : rate;
}

/** Opens the watches, and measures what they cost before the first event. This works only once for a cluster. */
async function measureWatches(system: System, callers: Callers): Promise<Partial<Sample>> {
  const before = sumUsage(system.nodes, 'memoryMiB');
  await callers.run(0, 0);
  await waitUntilIdle(system);
  const watchMemoryMiB = sumUsage(system.nodes, 'memoryMiB') - before;
  return { watchMemoryMiB, watchStreams: await system.watchStreams?.() };
}

async function measureLoad({ system, callers }: Subject, row: Row, plan: Plan): Promise<Sample> {
  // The benchmark can't find the leader of Consul, or of etcd with TLS.
  const leader = await system.leader().catch(() => null);
  const followers = system.nodes.filter((node) => leader !== null && node !== leader);
  const cpuUs = {
    all: startCpuClock(processesOf(system)),
    leader: leader && startCpuClock([leader]),
    followers: startCpuClock(followers),
    proxy: startCpuClock(system.proxies),
  };
  const result = await callers.run(RAMP_MS, turnMsOf(row, plan));
  const { operations, failed, p99Ms, beside } = result;
  await waitUntilIdle(system);
  return {
    rate: rateOf(result, row),
    p99Ms,
    failed: failed + (beside?.failed ?? 0),
    listRate: beside?.rate,
    listP99Ms: beside?.p99Ms,
    cpuUs: cpuUs.all() / operations,
    leaderCpuUs: (cpuUs.leader?.() ?? NaN) / operations,
    followerCpuUs: cpuUs.followers() / followers.length / operations,
    proxyCpuUs: system.proxies.length > 0 ? cpuUs.proxy() / operations : undefined,
    ...measureMemory(system),
  };
}

async function measureNewCluster(name: string, row: Row, plan: Plan): Promise<Sample> {
  const system = await startSystem(name, {}, plan);
  const callers = startCallers(row, system, plan);
  try {
    const result = await callers.run(0, NEW_CLUSTER_MS);
    return { rate: rateOf(result, row), failed: result.failed };
  } finally {
    callers.stop();
    await system.stop();
  }
}

async function measureFailover(
  system: System,
  callers: Callers,
  fault: 'kill' | 'freeze',
): Promise<Sample> {
  const leader = await findLeader(system);
  const injectFault = async (): Promise<void> => {
    await pause(BEFORE_FAULT_MS);
    if (fault === 'kill') await leader.kill();
    else leader.pause();
  };
  const [{ pauseMs, failed }] = await Promise.all([
    callers.run(BEFORE_FAULT_MS - MEASURED_BEFORE_MS, MEASURED_BEFORE_MS + AFTER_FAULT_MS),
    injectFault(),
  ]);
  if (fault === 'freeze') await leader.kill();
  await leader.start();
  await system.waitUntilReady();
  await waitUntilIdle(system);
  return { pauseMs, failed };
}

/** Kills all nodes, and measures the time from their start until a linearizable read succeeds. */
async function measureRestart(system: System): Promise<Sample> {
  await Promise.all(system.nodes.map((node) => node.kill()));
  const startedAt = performance.now();
  await Promise.all(system.nodes.map((node) => node.start()));
  await until('a read succeeds', () => answers(system.endpoints[0] ?? ''), TIMEOUT_MS);
  const pauseMs = performance.now() - startedAt;
  await waitUntilIdle(system);
  await system.waitUntilReady();
  return { pauseMs, failed: 0, ...measureMemory(system) };
}
