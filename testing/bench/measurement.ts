/** The one measurement: each system starts, and is prepared for a row, and then all take their turns. */
import type { Measured } from './report.js';
import type { Row } from './row.js';
import { scenarioOf, type Turn } from './scenarios.js';
import { administer, startCallers, startSystem, type Plan, type Subject } from './subject.js';
import type { System } from './system.js';
import { CONSUL, hasTls, isOurs, needsEtcd, systemsOf } from './systems.js';
import { takeTurns } from './turns.js';

/** Measures rows that use the same clusters. Yields each as soon as it is measured. */
export async function* measureGroup(
  rows: readonly Row[],
  names: readonly string[],
  plan: Plan,
): AsyncGenerator<Measured> {
  const systems = new Map<string, System>();
  try {
    for (const row of rows) {
      const able = systemsOf(row, names).filter((name) => canServe(name, row));
      for (const name of able) await provide(systems, name, row, plan);
      const samples = await measureRow(
        row,
        [...systems].filter(([name]) => able.includes(name)),
        plan,
      );
      yield { row, samples, hasColdStart: rows.length === 1 };
    }
  } finally {
    for (const system of systems.values()) await system.stop();
  }
}

/** Starts the system, or removes the keys of its last row. The rows of HTTP read only the keys that they write. */
async function provide(
  systems: Map<string, System>,
  name: string,
  row: Row,
  plan: Plan,
): Promise<void> {
  const used = systems.get(name);
  const options = { tls: row.isSecure ?? false, defaults: scenarioOf(row).defaults ?? {} };
  if (used === undefined) systems.set(name, await startSystem(name, options, plan));
  else if (!row.isOverHttp) await administer(used, 'clear', 'root', plan);
}

async function measureRow(
  row: Row,
  systems: readonly [string, System][],
  plan: Plan,
): Promise<Measured['samples']> {
  const subjects = systems.map(([name, system]): Subject => ({
    name,
    system,
    callers: startCallers(row, system, plan),
    cleanups: [],
  }));
  try {
    const turns: Turn[] = [];
    for (const subject of subjects) turns.push(await scenarioOf(row).prepare(subject, row, plan));
    const rounds = await takeTurns(turns, plan.rounds, (turn) => turn());
    return new Map(subjects.map(({ name }, at) => [name, rounds[at] ?? []]));
  } catch (cause) {
    throw new Error(`row ${row.name}: ${cause instanceof Error ? cause.message : String(cause)}`, {
      cause,
    });
  } finally {
    for (const { callers, cleanups } of subjects) {
      callers.stop();
      for (const cleanup of cleanups.toReversed()) await cleanup();
    }
  }
}

function canServe(name: string, row: Row): boolean {
  if (row.isSecure && !hasTls(name)) return false;
  if (scenarioOf(row).needsNodes) return isOurs(name) && !needsEtcd(name);
  if (!row.isOverHttp) return name !== CONSUL && (name !== 'grpc-proxy' || !row.skipsGrpcProxy);
  // In front of etcd, plain HTTP has no counters.
  const lacksCounters = isOurs(name) && needsEtcd(name);
  return name !== 'grpc-proxy' && !(lacksCounters && row.load.kind === 'increment');
}
