/** Runs one case: starts the system and the load, injects the faults, checks the result, and reports. */
import { cpSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Random } from '#simulator/cluster/random.js';
import type { Row } from './cases.js';
import { violationsOf, type Evidence } from './checks/index.js';
import { faultsOf, needsOf } from './faults/index.js';
import { injectFaults } from './faults/schedule.js';
import { Hardware } from './hosts/hardware.js';
import { Load } from './load/load.js';
import { monotonicMs } from './load/record.js';
import { startRobustness } from './load/robustness.js';
import { MemoryMonitor } from './report/memory-monitor.js';
import { report } from './report/statistics.js';
import { REPOSITORY } from './repository.js';
import { startSystem } from './systems/index.js';
import type { System } from './systems/system.js';

/** After random faults, the load continues this long on the healed system. */
const CALM_MS = 2_000;

/** Returns whether the case passed. Otherwise its data and calls are kept. `replay`: the command that repeats it. */
export async function runCase(name: string, row: Row, replay: string): Promise<boolean> {
  const directory = join(REPOSITORY, 'results', 'faults', `${name}-${row.seed}`);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const size = { nodes: row.nodes, proxies: row.proxies.length, clients: row.clients.length };
  const hardware = await Hardware.build(size, needsOf(row), directory);
  if (hardware.needs.has('limits')) hardware.limit(row);
  let monitor: MemoryMonitor | null = null;
  let system: System | null = null;
  let isPassed = false;
  try {
    system = await startSystem(row, hardware);
    monitor = hardware.groups.size === 0 ? null : new MemoryMonitor(system);
    const deaths = monitor === null ? [] : [firstDeath(system)];
    const evidence = await Promise.race([exercise(row, system), ...deaths]);
    const violations = await violationsOf(evidence, row.checks);
    report({ name, replay, directory, evidence, violations, memory: monitor?.table() });
    isPassed = violations.length === 0;
  } catch (error) {
    if (monitor !== null) console.error(monitor.table());
    throw error;
  } finally {
    monitor?.stop();
    await system?.stop();
    await hardware.remove(!isPassed);
    if (isPassed) {
      // They explain a long wait.
      if (system !== null && row.system === 'relevo')
        cpSync(system.cluster.logDirectory, join(directory, 'logs'), { recursive: true });
      for (const folder of ['data', 'calls'])
        rmSync(join(directory, folder), { recursive: true, force: true });
    } else console.error(`logs, data and calls are kept in ${directory}\nagain: ${replay}`);
  }
  return isPassed;
}

/** Rejects when a process ends by itself. A node that lacks memory may never start again, so waiting would not help. */
function firstDeath({ cluster }: System): Promise<never> {
  return new Promise((_, reject) => cluster.onDeath((text) => reject(new Error(text))));
}

async function exercise(row: Row, system: System): Promise<Evidence> {
  const random = new Random(row.seed);
  const load = new Load(row, system, random);
  const problems: string[] = [];
  for (const fault of faultsOf(row)) await fault.prepare?.(system, row);
  const startMs = monotonicMs();
  await load.start();
  const endRobustness = row.robustness && (await startRobustness(row.robustness, system));
  await pause(row.warmUp * 1_000);
  const events = await injectFaults({ row, system, load, problems }, row, random.fork());
  const healedMs = monotonicMs();
  await system.recover();
  const recoveredMs = monotonicMs() - healedMs;
  if (row.lanes > 0) await pause(CALM_MS);
  await load.stop();
  if (endRobustness !== null) problems.push(...(await endRobustness()));
  const endMs = monotonicMs();
  // A proxy may still hold a write whose caller has given up.
  await Promise.all(system.proxies.map((proxy) => proxy.stop()));
  const replicas = row.clients.length === 0 ? [] : await system.readReplicas();
  const calls = load.calls();
  return { row, system, calls, events, replicas, problems, startMs, endMs, recoveredMs };
}
