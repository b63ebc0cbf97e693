/** Measures the rows of the table. They share their clusters, because a start and a warm-up take longer than a row. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import {
  Callers,
  PASSWORD,
  type Access,
  type CommandLine,
  type Load,
  type LoadResult,
} from '../callers.js';
import { processesOf, startCpuClock, waitUntilIdle } from '../measurement.js';
import type { Sample } from '../report.js';
import type { System } from '../system.js';
import { CONSUL, hasTls, isOurs, needsEtcd, type StartSystem } from '../systems.js';
import { takeTurns } from '../turns.js';
import { isOverHttp, type Row } from './rows.js';

export interface TablePlan {
  readonly systems: ReadonlyMap<string, StartSystem>;
  readonly goCallers: CommandLine;
  readonly nodeCallers: (system: System) => CommandLine;
  readonly etcdctl: string;
  /** An empty directory on a real disk. */
  readonly directory: string;
  readonly rounds: number;
  readonly turnMs: number;
  /** The length of the mixed load that a shared cluster gets before its first row. */
  readonly warmUpMs: number;
}

/** The rounds of each system that can serve the row, by its name. */
export type RowSamples = ReadonlyMap<string, readonly Sample[]>;

const RAMP_MS = 100;
/** Each row has its own code, so it runs for this long before its turns. */
const ROW_WARM_UP_MS = 1_000;
const NEW_CLUSTER_MS = 3_000;
const WARM_UP: Load = { kind: 'get50', keys: 100, valueBytes: 100, callers: 20 };

/** Yields each row as soon as it is measured. */
export async function* measureRows(
  rows: readonly Row[],
  plan: TablePlan,
): AsyncGenerator<[Row, RowSamples]> {
  for (const cluster of new Set(rows.map((row) => row.cluster))) {
    const group = rows.filter((row) => row.cluster === cluster);
    if (cluster === 'new') for (const row of group) yield [row, await measureOnNew(row, plan)];
    else yield* measureOnShared(group, cluster === 'secure' || cluster === 'secure-http', plan);
  }
}

function canServe(name: string, row: Row): boolean {
  if (!isOverHttp(row)) return name !== CONSUL && (name !== 'grpc-proxy' || !row.skipsGrpcProxy);
  // In front of etcd, plain HTTP has no counters.
  const lacksCounters = isOurs(name) && needsEtcd(name);
  return name !== 'grpc-proxy' && !(lacksCounters && row.load.kind === 'increment');
}

async function* measureOnShared(
  rows: readonly Row[],
  tls: boolean,
  plan: TablePlan,
): AsyncGenerator<[Row, RowSamples]> {
  const systems = new Map<string, System>();
  const overHttp = rows.some(isOverHttp);
  try {
    for (const [name, start] of plan.systems) {
      if ((tls && !hasTls(name)) || !rows.some((row) => canServe(name, row))) continue;
      const system = await start(newDirectory(plan), { tls });
      systems.set(name, system);
      if (tls && name !== CONSUL) await administer(system, 'enableLogins', 'app', plan);
      const access = accessTo(system, overHttp);
      await runOnce(new Callers(plan.goCallers, access, WARM_UP), plan.warmUpMs);
    }
    for (const row of rows) {
      const able = [...systems].filter(([name]) => canServe(name, row));
      yield [row, await measureRow(row, able, plan)];
    }
  } finally {
    for (const system of systems.values()) await system.stop();
  }
}

async function measureRow(
  row: Row,
  systems: readonly [string, System][],
  plan: TablePlan,
): Promise<RowSamples> {
  const subjects = systems.map(([name, system]) => {
    const callers = startCallers(row, system, plan);
    const run = (rampMs: number, measureMs: number): Promise<LoadResult> =>
      callers.run(rampMs, measureMs).catch((cause: unknown) => {
        const text = cause instanceof Error ? cause.message : String(cause);
        throw new Error(`row ${row.name}, system ${name}: ${text}`, { cause });
      });
    return { system, callers, run };
  });
  try {
    for (const { system, run } of subjects) {
      if (!isOverHttp(row)) await administer(system, 'clear', 'root', plan);
      await run(0, ROW_WARM_UP_MS);
      await waitUntilIdle(system);
    }
    const samples = await takeTurns(subjects, plan.rounds, async ({ system, run }) => {
      const cpuUs = startCpuClock(processesOf(system));
      const { operations, rate, medianMs = NaN, failed } = await run(RAMP_MS, plan.turnMs);
      await waitUntilIdle(system);
      // Most of a turn with polls passes while they are opened.
      const perSecond = row.load.kind === 'polls' ? 1_000 / medianMs : rate;
      return { rate: perSecond, failed, cpuUs: cpuUs() / operations };
    });
    return new Map(systems.map(([name], at) => [name, samples[at] ?? []]));
  } finally {
    for (const { callers } of subjects) callers.stop();
  }
}

/** The load has a fixed interval, so the rate is that of one caller who gets the median latency. */
async function measureOnNew(row: Row, plan: TablePlan): Promise<RowSamples> {
  const able = [...plan.systems].filter(([name]) => canServe(name, row));
  const samples = await takeTurns(able, plan.rounds, async ([, start]) => {
    const system = await start(newDirectory(plan));
    try {
      const { medianMs = NaN, failed } = await runOnce(
        startCallers(row, system, plan),
        NEW_CLUSTER_MS,
      );
      return { rate: 1_000 / medianMs, failed };
    } finally {
      await system.stop();
    }
  });
  return new Map(able.map(([name], at) => [name, samples[at] ?? []]));
}

function startCallers(row: Row, system: System, plan: TablePlan): Callers {
  const { load, isNodeProgram, commands } = row;
  const access = accessTo(system, isOverHttp(row));
  const program = isNodeProgram ? plan.nodeCallers(system) : plan.goCallers;
  if (commands === undefined) return new Callers(program, access, load);
  const { build, endpoints } = system;
  const { line, input = '' } = build === null ? commands.etcdctl : commands.relevo;
  const start: CommandLine =
    build === null
      ? [plan.etcdctl]
      : [process.execPath, join(build, 'services/client/bin/relevo.js')];
  const args = line.split(' ').map((word) => word.replace('{file}', join(plan.directory, 'file')));
  // etcdctl saves a snapshot only with a single endpoint.
  const command: CommandLine = [...start, `--endpoints=${endpoints[0]}`, ...args];
  return new Callers(program, access, { ...load, command, input });
}

function accessTo(
  { endpoints, tlsDirectory, httpApi }: System,
  overHttp: boolean,
  user = 'app',
): Access {
  return {
    endpoints,
    ...(overHttp && { api: httpApi }),
    ...(tlsDirectory !== undefined && { tlsDirectory, user, password: PASSWORD }),
  };
}

/** Runs a kind of load that only prepares. */
async function administer(
  system: System,
  kind: string,
  user: string,
  plan: TablePlan,
): Promise<void> {
  const access = { ...accessTo(system, false, user), endpoints: system.adminEndpoints };
  await runOnce(
    new Callers(plan.goCallers, access, { kind, keys: 0, valueBytes: 0, callers: 0 }),
    0,
  );
}

const runOnce = (callers: Callers, measureMs: number): Promise<LoadResult> =>
  callers.run(0, measureMs).finally(() => callers.stop());

const newDirectory = (plan: TablePlan): string => mkdtempSync(join(plan.directory, 'system-'));
