/** Finds out how much memory this process may use, in bytes. It is the default of MAX_MEMORY. */
import { totalmem } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { readSystemFile } from './machine.js';

/** Returns the memory of the host, or the limit of the container or the service if that is lower. */
export function hostMemory(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity, cgroupLimit());
}

/**
 * Returns the lowest memory limit of this process's control group and its parents, or Infinity (cgroups(7)). Node.js reads only
 * the group itself, and would miss the limit of a systemd slice or a pod. `root` is the root of the file system.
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
