/** Removes a lab by its name, in whatever state it is, and reports what is left. */
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { processesIn, removeGroup, trees } from './cgroups.js';
import { run } from './commands.js';
import type { LabNames } from './names.js';
import { until } from './until.js';

const ENDED_MS_MAX = 20_000;

export async function tearDown(names: LabNames): Promise<void> {
  await endProcesses(names);
  for (const point of mountsOf(names)) await run('umount', [point]);
  for (const space of networksOf(names)) await run('ip', ['netns', 'delete', space]);
  removeGroup(names.group);
  // Never delete files through a remaining mount.
  if (mountsOf(names).length === 0) rmSync(names.folder, { recursive: true, force: true });
}

/** Returns one line for each leftover. If there is none, the machine is clean. */
export function leftovers(names: LabNames): readonly string[] {
  return [
    ...processesOf(names).map((pid) => `process ${pid}`),
    ...mountsOf(names).map((point) => `mount ${point}`),
    ...networksOf(names).map((space) => `network namespace ${space}`),
    ...trees()
      .map((tree) => join(tree, names.group))
      .filter((folder) => existsSync(folder)),
    ...[names.folder].filter((folder) => existsSync(folder)),
  ];
}

async function endProcesses(names: LabNames): Promise<void> {
  await until('processes end', ENDED_MS_MAX, () => {
    const left = processesIn(names.group);
    for (const pid of left) kill(pid);
    return left.length === 0 ? true : undefined;
  }).catch(() => undefined);
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // The process has already ended.
  }
}

/** Finds processes by their control group and by how they were started, so it also finds one that left the group. */
function processesOf({ group, folder }: LabNames): readonly number[] {
  const named = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .filter((pid) => commandLine(pid).includes(`${folder}/`));
  return [...new Set([...processesIn(group), ...named.map(Number)])];
}

function commandLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}

/** The latest mount first. */
function mountsOf({ folder }: LabNames): readonly string[] {
  return readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[4] ?? '')
    .filter((point) => point.startsWith(`${folder}/`))
    .reverse();
}

function networksOf({ group }: LabNames): readonly string[] {
  const folder = '/run/netns';
  return existsSync(folder) ? readdirSync(folder).filter((name) => name.startsWith(group)) : [];
}
