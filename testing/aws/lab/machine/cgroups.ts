/**
 * A control group for all processes of a lab. Each instance needs its own subgroup, because systemd takes over the
 * group in which it starts. When the lab ends, all processes in its group are killed.
 */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';

/** The cgroup mounts: the tree of version 2, and the trees of version 1 for systemd and for memory. */
export function trees(mountinfo = readFileSync('/proc/self/mountinfo', 'utf8')): readonly string[] {
  return mountinfo.split('\n').flatMap((line) => {
    const [before = '', after = ''] = line.split(' - ');
    const [type = '', , options = ''] = after.split(' ');
    const point = before.split(' ')[4] ?? '';
    const isOurs =
      type === 'cgroup2' || (type === 'cgroup' && /name=systemd|\bmemory\b/.test(options));
    return isOurs ? [point] : [];
  });
}

const folders = (group: string): readonly string[] => trees().map((tree) => join(tree, group));

export function makeGroup(group: string): void {
  for (const folder of folders(group)) mkdirSync(folder, { recursive: true });
}

/** Has no effect where the group has no controller for memory. */
export function limitMemory(group: string, mebibytes: number): void {
  for (const folder of folders(group)) {
    for (const file of ['memory.max', 'memory.limit_in_bytes'].map((name) => join(folder, name))) {
      if (existsSync(file)) writeFileSync(file, `${mebibytes}M`);
    }
  }
}

/** A shell command that moves the shell itself into the group. */
export function enterGroup(group: string): string {
  return folders(group)
    .map((folder) => `echo $$ >'${folder}/cgroup.procs'`)
    .join(' && ');
}

/** Every process in the group, and in the groups below it. */
export function processesIn(group: string): readonly number[] {
  const found = folders(group).flatMap((folder) =>
    below(folder).flatMap((each) => {
      try {
        return readFileSync(join(each, 'cgroup.procs'), 'utf8').split('\n').filter(Boolean);
      } catch {
        // The group was removed meanwhile.
        return [];
      }
    }),
  );
  return [...new Set(found.map(Number))].filter((pid) => pid !== process.pid);
}

export function removeGroup(group: string): void {
  for (const folder of folders(group)) {
    for (const each of below(folder)) {
      try {
        rmdirSync(each);
      } catch {
        // The group is not empty yet, or is already gone. The check for leftovers reports a group that stays.
      }
    }
  }
}

/** The folder and all below it, the deepest first. */
function below(folder: string): readonly string[] {
  if (!existsSync(folder)) return [];
  const inner = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  return [...inner.flatMap(({ name }) => below(join(folder, name))), folder];
}
