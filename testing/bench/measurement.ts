/** Measures one case on all systems. Each case has new clusters, which stay up until its last turn. */
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { poll, until, type ClusterProcess } from '#tools/cluster/index.js';
import { Callers, type CommandLine } from './callers.js';
import type { Case } from './cases.js';
import { answers } from './etcd/etcd-cluster.js';
import { usageOf, type Usage } from './process-usage.js';
import type { Sample } from './report.js';
import type { System } from './system.js';
import type { StartSystem } from './systems.js';
import { takeTurns } from './turns.js';

export interface Plan {
  readonly systems: readonly StartSystem[];
  /** Returns the load generator for a system. */
  readonly callersFor: (system: System) => CommandLine;
  /** An empty directory on a real disk. */
  readonly directory: string;
  readonly rounds: number;
  readonly turnMs: number;
  readonly warmUpMs: number;
}

/** A cluster counts as cold for this long after its load has begun. */
const COLD_MS = 3_000;
const RAMP_MS = 200;
/** The load goes on for this long after a fault. etcd's default timeouts may need two elections of up to 2 s. */
const AFTER_FAULT_MS = 5_000;
export const TIMEOUT_MS = 120_000;
const IDLE_SAMPLE_MS = 200;
/** A system is idle if it uses less than this share of a core. */
const IDLE_SHARE = 0.3;

/** Returns the samples of each system, by round. */
export async function measureCase({ load, fault }: Case, plan: Plan): Promise<Sample[][]> {
  const started: { system: System; callers: Callers }[] = [];
  try {
    for (const start of plan.systems) {
      const system = await start(join(plan.directory, String(started.length + 1)));
      started.push({
        system,
        callers: new Callers(plan.callersFor(system), { endpoints: system.endpoints }, load),
      });
    }

    // Only a new cluster shows these figures, so they are measured once, and count for each round.
    const firstFigures: Partial<Sample>[] = [];
    for (const { system, callers } of started) {
      const watchCost = load.clients === undefined ? {} : await measureWatches(system, callers);
      const coldRate = await warmUp(callers, plan.warmUpMs);
      firstFigures.push(fault === undefined ? { ...watchCost, coldRate } : watchCost);
      await waitUntilIdle(system);
    }

    const samples = await takeTurns(started, plan.rounds, ({ system, callers }) => {
      if (fault === undefined) return measureLoad(system, callers, plan.turnMs);
      if (fault === 'restart') return measureRestart(system);
      return measureFailover(system, callers, plan.turnMs, fault);
    });
    return samples.map((rounds, at) =>
      rounds.map((sample) => ({ ...sample, ...firstFigures[at] })),
    );
  } finally {
    for (const { system, callers } of started) {
      callers.stop();
      await system.stop();
    }
  }
}

/** Runs the load, so that Node optimizes its code. Returns the requests per second of the cold cluster. */
async function warmUp(callers: Callers, warmUpMs: number): Promise<number> {
  const { rate } = await callers.run(0, Math.min(COLD_MS, warmUpMs));
  if (warmUpMs > COLD_MS) await callers.run(0, warmUpMs - COLD_MS);
  return rate;
}

/** Opens the watches, and measures what they cost before the first event. This works only once for a cluster. */
async function measureWatches(system: System, callers: Callers): Promise<Partial<Sample>> {
  const before = sumUsage(system.nodes, 'memoryMiB');
  await callers.run(0, 0);
  await waitUntilIdle(system);
  const watchMemoryMiB = sumUsage(system.nodes, 'memoryMiB') - before;
  return { watchMemoryMiB, watchStreams: await system.watchStreams?.() };
}

async function measureLoad(system: System, callers: Callers, turnMs: number): Promise<Sample> {
  const leader = await findLeader(system);
  const followers = system.nodes.filter((node) => node !== leader);
  const cpuUs = {
    all: startCpuClock(processesOf(system)),
    leader: startCpuClock([leader]),
    followers: startCpuClock(followers),
    proxy: startCpuClock(system.proxies),
  };
  const { operations, failed, rate, p99Ms, beside } = await callers.run(RAMP_MS, turnMs);
  await waitUntilIdle(system);
  return {
    rate,
    p99Ms,
    failed: failed + (beside?.failed ?? 0),
    listRate: beside?.rate,
    listP99Ms: beside?.p99Ms,
    cpuUs: cpuUs.all() / operations,
    leaderCpuUs: cpuUs.leader() / operations,
    followerCpuUs: cpuUs.followers() / followers.length / operations,
    proxyCpuUs: system.proxies.length > 0 ? cpuUs.proxy() / operations : undefined,
    ...measureMemory(system),
  };
}

/** The fault comes after `turnMs` of load. The measurement begins `RAMP_MS` before it. */
async function measureFailover(
  system: System,
  callers: Callers,
  turnMs: number,
  fault: 'kill' | 'freeze',
): Promise<Sample> {
  const leader = await findLeader(system);
  const injectFault = async (): Promise<void> => {
    await pause(turnMs);
    if (fault === 'kill') await leader.kill();
    else leader.pause();
  };
  const [{ pauseMs, failed }] = await Promise.all([
    callers.run(turnMs - RAMP_MS, RAMP_MS + AFTER_FAULT_MS),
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

function measureMemory(system: System): Omit<Sample, 'failed'> {
  return {
    memoryMiB: sumUsage(processesOf(system), 'memoryMiB'),
    nodeMemoryMiB: sumUsage(system.nodes, 'memoryMiB') / system.nodes.length,
    proxyMemoryMiB: system.proxies.length > 0 ? sumUsage(system.proxies, 'memoryMiB') : undefined,
  };
}

export async function findLeader(system: System): Promise<ClusterProcess> {
  const leader = await poll(TIMEOUT_MS, () => system.leader());
  if (leader === null) throw new Error('a cluster has no leader');
  return leader;
}

/** Work that is left over, such as a snapshot, must not slow the next system. It counts as processor time. */
export function waitUntilIdle(system: System): Promise<void> {
  const isIdle = async (): Promise<boolean> => {
    const dead = processesOf(system).find(({ died }) => died);
    if (dead !== undefined) throw new Error(`${dead.name} has ended; see ${dead.settings.logFile}`);
    const cpuUs = startCpuClock(processesOf(system));
    await pause(IDLE_SAMPLE_MS);
    const share = cpuUs() / 1_000 / IDLE_SAMPLE_MS;
    return Number.isNaN(share) || share < IDLE_SHARE;
  };
  return until('a cluster is idle', isIdle, TIMEOUT_MS);
}

export const processesOf = ({ nodes, proxies }: System): ClusterProcess[] => [...nodes, ...proxies];

/** Returns a function that gives the processor time since this call, in µs. */
export function startCpuClock(processes: readonly ClusterProcess[]): () => number {
  const before = sumUsage(processes, 'cpuMs');
  return () => 1_000 * (sumUsage(processes, 'cpuMs') - before);
}

/** Returns NaN on a system without /proc. */
function sumUsage(processes: readonly ClusterProcess[], field: keyof Usage): number {
  return processes.reduce((sum, { pid }) => sum + (usageOf(pid ?? NaN)?.[field] ?? NaN), 0);
}
