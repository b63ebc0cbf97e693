/** A running system with the load generator of one row. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { Callers, PASSWORD, type Access, type CommandLine } from './callers.js';
import type { Row } from './row.js';
import type { System } from './system.js';
import type { StartOptions, StartSystem } from './systems.js';

export interface Plan {
  /** Returns the built system with this name. */
  readonly starterOf: (name: string) => StartSystem;
  readonly goCallers: CommandLine;
  readonly nodeCallers: (system: System) => CommandLine;
  readonly etcdctl: string;
  /** An empty directory on a real disk. */
  readonly directory: string;
  readonly rounds: number;
  readonly turnMs: number;
  readonly warmUpMsMax: number;
}

export interface Subject {
  readonly name: string;
  readonly system: System;
  readonly callers: Callers;
  /** These run after the last turn, the newest first. */
  readonly cleanups: (() => Promise<unknown>)[];
}

export async function startSystem(
  name: string,
  options: StartOptions,
  plan: Plan,
): Promise<System> {
  const system = await plan.starterOf(name)(mkdtempSync(join(plan.directory, 'system-')), options);
  if (options.tls === true && system.httpApi !== 'consul')
    await administer(system, 'enableLogins', 'app', plan);
  return system;
}

export function startCallers(row: Row, system: System, plan: Plan): Callers {
  const { load, isNodeProgram, commands } = row;
  const access = { ...accessTo(system, 'app'), ...(row.isOverHttp && { api: system.httpApi }) };
  const program = isNodeProgram ? plan.nodeCallers(system) : plan.goCallers;
  if (commands === undefined) return new Callers(program, access, load);
  const { build, endpoints } = system;
  const { line, input = '' } = build === null ? commands.etcdctl : commands.relevo;
  const start: CommandLine = build === null ? [plan.etcdctl] : commandOf(build);
  const args = line.split(' ').map((word) => word.replace('{file}', join(plan.directory, 'file')));
  // etcdctl saves a snapshot only with a single endpoint.
  const command: CommandLine = [...start, `--endpoints=${endpoints[0]}`, ...args];
  return new Callers(program, access, { ...load, command, input });
}

export const commandOf = (build: string): CommandLine => [
  process.execPath,
  join(build, 'services/client/bin/relevo.js'),
];

/** Runs a kind of load that only prepares. */
export async function administer(
  system: System,
  kind: string,
  user: string,
  plan: Plan,
): Promise<void> {
  const access = { ...accessTo(system, user), endpoints: system.adminEndpoints };
  const callers = new Callers(plan.goCallers, access, { kind, keys: 0, valueBytes: 0, callers: 0 });
  await callers.run(0, 0).finally(() => callers.stop());
}

function accessTo({ endpoints, tlsDirectory }: System, user: string): Access {
  return {
    endpoints,
    ...(tlsDirectory !== undefined && { tlsDirectory, user, password: PASSWORD }),
  };
}
