/** What the processes of a running system use, and the waits for a system. */
import { setTimeout as pause } from 'node:timers/promises';
import { poll, until, type ClusterProcess } from '#tools/cluster/index.js';
import { usageOf, type Usage } from './process-usage.js';
import type { Sample } from './report.js';
import type { System } from './system.js';

export const TIMEOUT_MS = 120_000;
const IDLE_SAMPLE_MS = 200;
/** A system is idle if it uses less than this share of a core. */
const IDLE_SHARE = 0.3;

export function measureMemory(system: System): Omit<Sample, 'failed'> {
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
export function sumUsage(processes: readonly ClusterProcess[], field: keyof Usage): number {
  return processes.reduce((sum, { pid }) => sum + (usageOf(pid ?? NaN)?.[field] ?? NaN), 0);
}
