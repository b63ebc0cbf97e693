/**
 * A control group of Linux, version 1 or 2, which limits the memory and the processor time of
 * its processes (cgroups(7)).
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';

export interface Limits {
  /**
   * In MiB. It includes the page cache and the buffers of sockets, as far as the kernel counts them. There is no swap.
   */
  readonly memory: number;
  readonly cores: number;
}

const PERIOD_MICROSECONDS = 100_000;
/**
 * A group stands for a host with its own processor. So within its quota, it weighs this many times
 * as much as other work.
 */
const WEIGHT = 4;
const REMOVAL_MS_MAX = 10_000;

export class ControlGroup {
  /** The folders for the two controllers. In version 2 they are the same. */
  readonly #memory: string;
  readonly #cpu: string;

  /** Creates the group. Throws the errors of the file system. `root` is the root of the file system. */
  constructor(name: string, { memory, cores }: Limits, root = '/') {
    const parents = findParents(root);
    this.#memory = join(parents.memory, `relevo-${process.pid}-${name}`);
    this.#cpu = join(parents.cpu, `relevo-${process.pid}-${name}`);
    for (const folder of this.#folders) mkdirSync(folder, { recursive: true });
    const quota = Math.round(cores * PERIOD_MICROSECONDS);
    // A kernel that does not count swap has no file for it.
    const limitSwap = (file: string, value: string): void => {
      if (existsSync(join(this.#memory, file))) writeFileSync(join(this.#memory, file), value);
    };
    if (this.#memory === this.#cpu) {
      writeFileSync(join(this.#memory, 'memory.max'), `${memory}M`);
      limitSwap('memory.swap.max', '0');
      writeFileSync(join(this.#cpu, 'cpu.max'), `${quota} ${PERIOD_MICROSECONDS}`);
      writeFileSync(join(this.#cpu, 'cpu.weight'), String(100 * WEIGHT));
    } else {
      writeFileSync(join(this.#memory, 'memory.limit_in_bytes'), `${memory}M`);
      limitSwap('memory.memsw.limit_in_bytes', `${memory}M`);
      limitSwap('memory.swappiness', '0');
      writeFileSync(join(this.#cpu, 'cpu.cfs_period_us'), String(PERIOD_MICROSECONDS));
      writeFileSync(join(this.#cpu, 'cpu.cfs_quota_us'), String(quota));
      writeFileSync(join(this.#cpu, 'cpu.shares'), String(1024 * WEIGHT));
    }
  }

  /** A command that enters the group, and replaces itself with its arguments. It runs nothing if it cannot enter. */
  get launcher(): readonly string[] {
    const script = 'echo $$ >"$0/cgroup.procs" && echo $$ >"$1/cgroup.procs" && shift && exec "$@"';
    return ['/bin/sh', '-c', script, this.#memory, this.#cpu];
  }

  /** The memory that the kernel cannot take back, because no file contains it. */
  get anonymousBytes(): number {
    return readNumber(join(this.#memory, 'memory.stat'), /^(?:rss|anon) (\d+)/m);
  }

  /** How many processes the kernel has killed for lack of memory. */
  get kills(): number {
    const file = this.#memory === this.#cpu ? 'memory.events' : 'memory.oom_control';
    return readNumber(join(this.#memory, file), /^oom_kill (\d+)/m);
  }

  /** The share of the periods in which the group used up its processor time. NaN: the kernel has enforced no period. */
  get throttledShare(): number {
    const file = join(this.#cpu, 'cpu.stat');
    return readNumber(file, /^nr_throttled (\d+)/m) / readNumber(file, /^nr_periods (\d+)/m);
  }

  /** Kills the processes of the group, and removes it. It is synchronous, so that it works while this process exits. */
  remove(): void {
    const deadline = performance.now() + REMOVAL_MS_MAX;
    for (const folder of this.#folders) {
      while (existsSync(folder)) {
        try {
          const pids = readFileSync(join(folder, 'cgroup.procs'), 'utf8').match(/^[1-9]\d*/gm);
          for (const pid of pids ?? []) process.kill(Number(pid), 'SIGKILL');
          rmdirSync(folder);
        } catch (error) {
          // A killed process needs a moment to leave the group.
          if (performance.now() > deadline) throw error;
        }
      }
    }
  }

  get #folders(): ReadonlySet<string> {
    return new Set([this.#memory, this.#cpu]);
  }
}

/** Runs a process that exceeds its limits. Returns null if the kernel enforces them, and otherwise the reason. */
export function findEnforcementProblem(): string | null {
  let group: ControlGroup | undefined;
  try {
    group = new ControlGroup('probe', { memory: 64, cores: 0.2 });
    const [shell = '', ...args] = group.launcher;
    const script = 'while (performance.now() < 400); Buffer.alloc(2 ** 27, 1)';
    const { signal } = spawnSync(shell, [...args, process.execPath, '-e', script]);
    if (signal !== 'SIGKILL') return 'a process with twice its memory was not killed';
    return Number.isNaN(group.throttledShare) ? 'processor time is not limited' : null;
  } catch (error) {
    return (error as Error).message;
  } finally {
    group?.remove();
  }
}

/** Returns the folders in which new groups can be made, as near to the group of this process as possible. */
function findParents(root: string): { memory: string; cpu: string } {
  const mount = join(root, 'sys/fs/cgroup');
  const groups = readFileSync(join(root, 'proc/self/cgroup'), 'utf8');
  const [memory, cpu] = ['memory', 'cpu'].map((controller) => {
    const own = new RegExp(`^\\d+:(?:\\w+,)*${controller}(?:,\\w+)*:(.*)$`, 'm').exec(groups)?.[1];
    if (own === undefined) return undefined;
    // In a container, the mount may be the own group already.
    return join(mount, controller, existsSync(join(mount, controller, own)) ? own : '');
  });
  if (memory !== undefined && cpu !== undefined) return { memory, cpu };
  // In version 2, a group with processes cannot give controllers to its children. So the parent is further up.
  let folder = join(mount, /^0::\/(.*)$/m.exec(groups)?.[1] ?? '');
  const file = (): string => join(folder, 'cgroup.subtree_control');
  const hasControllers = (): boolean => /\bcpu\b.*\bmemory\b/.test(readFileSync(file(), 'utf8'));
  while (folder !== mount && !hasControllers()) folder = dirname(folder);
  if (!hasControllers()) writeFileSync(file(), '+cpu +memory');
  return { memory: folder, cpu: folder };
}

function readNumber(file: string, pattern: RegExp): number {
  return Number(pattern.exec(readFileSync(file, 'utf8'))?.[1]);
}
