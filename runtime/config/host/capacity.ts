/**
 * Computes how much data fits into the memory of this host, which is the default of MAX_DATA_BYTES. A node keeps all data in
 * memory, so without this quota the system would kill it when the data grows. All sizes are in bytes.
 */
import { totalmem } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { GIB, MIB } from '../settings/units.js';
import { readSystemFile } from './machine.js';

/** This much is reserved for the program itself, the newest part of the log, and requests. */
const RESERVED_BYTES = 256 * MIB;
/** The data gets half of 80 % of the memory: a node holds it twice while receiving a snapshot, and 20 % may be unused space. */
const DATA_FRACTION = 0.4;
const CAPACITY_MIN = 16 * MIB;
/** The index takes some bytes of the JavaScript heap for each key, and that heap does not grow with a large host. */
const CAPACITY_MAX = 16 * GIB;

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

/** Returns the default of MAX_DATA_BYTES for a host with this much memory. */
export function capacityOfHost(memory = hostMemory()): number {
  const dataBytes = Math.floor((memory - RESERVED_BYTES) * DATA_FRACTION);
  return Math.min(CAPACITY_MAX, Math.max(CAPACITY_MIN, dataBytes));
}

/** Returns how much memory a host needs for this capacity. It is the inverse of `capacityOfHost`. */
export function memoryFor(capacity: number): number {
  return capacity / DATA_FRACTION + RESERVED_BYTES;
}
