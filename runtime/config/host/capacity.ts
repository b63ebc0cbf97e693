/** Finds out how much memory this process may use, in bytes. It is the default of MAX_MEMORY. */
import { totalmem } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { getHeapStatistics } from 'node:v8';
import { divideMemory, type MemoryBudget } from '#core/memory/budget.js';
import { readSystemFile } from './machine.js';

/**
 * The operating system and its services keep this much of a host, but at most the given fraction. An idle Ubuntu on EC2
 * takes about 350 MiB and has no swap. The rest is for a login, and for the kernel's socket buffers.
 */
const SYSTEM_BYTES = 400 * 1024 * 1024;
const SYSTEM_FRACTION_MAX = 1 / 2;

/** Returns the memory budget of this process. `configuredBytes` is MAX_MEMORY, or null if it is not set. */
export function budgetMemory(
  configuredBytes: number | null,
  service: 'node' | 'proxy',
): MemoryBudget {
  return divideMemory(
    configuredBytes ?? defaultMemory(totalmem(), containerMemory()),
    service,
    getHeapStatistics().heap_size_limit,
  );
}

/** Returns a sentence for the log if MAX_MEMORY is more than the process can ever get. */
export function warnAboutMemory(configuredBytes: number | null): string[] {
  const bytes = Math.min(totalmem(), containerMemory());
  if (configuredBytes === null || configuredBytes <= bytes) return [];
  return [
    `MAX_MEMORY is more than the ${Math.floor(bytes / 2 ** 20)}MiB of this host or container, so the system may kill the process; lower it, or remove it`,
  ];
}

const containerMemory = (): number =>
  Math.min(process.constrainedMemory() || Infinity, cgroupLimit());

/**
 * Returns what the system leaves of the host's memory, or the limit of the container or the service if that is lower.
 * It ignores how much is free now: the quota derives from the result, and must not shrink at a restart.
 */
export function defaultMemory(hostBytes: number, containerBytes: number): number {
  const systemBytes = Math.min(SYSTEM_BYTES, Math.floor(hostBytes * SYSTEM_FRACTION_MAX));
  return Math.min(hostBytes - systemBytes, containerBytes);
}

/**
 * Returns the lowest memory limit of this process's control group and its parents, or Infinity (cgroups(7)).
 * Node.js reads only the group itself, and would miss the limit of a systemd slice or a pod.
 * `root` is the root of the file system.
 */
export function cgroupLimit(root = '/'): number {
  const groups = readSystemFile(join(root, 'proc/self/cgroup'));
  const version1Group = /^\d+:memory:(.*)$/m.exec(groups)?.[1];
  const [controller, file] =
    version1Group === undefined ? ['', 'memory.max'] : ['memory', 'memory.limit_in_bytes'];
  const names = (version1Group ?? /^0::(.*)$/m.exec(groups)?.[1] ?? '').split('/');
  const limits = names.map((_, depth) => {
    const path = join(root, 'sys/fs/cgroup', controller, ...names.slice(0, depth + 1), file);
    // A missing file gives 0, and the text `max` gives NaN. Both mean that there is no limit.
    return Number(readSystemFile(path)) || Infinity;
  });
  return Math.min(...limits);
}
