/** How much data fits into the memory of this host. All sizes are in bytes. */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';

const MIB = 1024 * 1024;
/** For the program itself, the newest part of the log, and requests. */
const RESERVED_BYTES = 256 * MIB;
/** A node has the data twice while it receives a snapshot, and up to a fifth of its slabs is free. */
const DATA_SHARE = 0.4;
const CAPACITY_MIN = 16 * MIB;
/** The index takes some bytes of the JavaScript heap for each key, and that heap does not grow with a large host. */
const CAPACITY_MAX = 16 * 1024 * MIB;

/** The memory of the host, or the limit of the container or the service if that is lower. */
function hostMemory(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity, cgroupLimit());
}

/**
 * The lowest memory limit of this process's control group and those above it; Infinity: none. Node.js reads only the group itself,
 * and would miss the limit of a systemd slice or a pod. `root`: of the file system. Source: cgroups(7).
 */
export function cgroupLimit(root = '/'): number {
  const groups = textOf(join(root, 'proc/self/cgroup'));
  const version1Group = /^\d+:memory:(.*)$/m.exec(groups)?.[1];
  const [controller, file] =
    version1Group === undefined ? ['', 'memory.max'] : ['memory', 'memory.limit_in_bytes'];
  const names = (version1Group ?? /^0::(.*)$/m.exec(groups)?.[1] ?? '').split('/');
  const limits = names.map((_, depth) => {
    const path = join(root, 'sys/fs/cgroup', controller, ...names.slice(0, depth + 1), file);
    return Number(textOf(path)) || Infinity;
  });
  return Math.min(...limits);
}

/** Empty if the file can't be read, as on other systems than Linux. */
function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** The default of MAX_DATA_BYTES. */
export function capacityOfHost(memory = hostMemory()): number {
  const share = Math.floor((memory - RESERVED_BYTES) * DATA_SHARE);
  return Math.min(CAPACITY_MAX, Math.max(CAPACITY_MIN, share));
}

/** The memory that gives this capacity. */
export function memoryFor(capacity: number): number {
  return capacity / DATA_SHARE + RESERVED_BYTES;
}
