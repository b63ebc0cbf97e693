/** Measures systems side by side. They take turns in each round, so that other work on the host affects all of them. */
import { CallerProcess } from './caller-process.js';
import type { Load, LoopResult } from './loops.js';
import { canRun, TITLES, type ClientKind, type Kind } from './operations.js';
import { usageOf } from './process-usage.js';
import type { Subject } from './subject.js';

export interface Plan {
  readonly clients: readonly ClientKind[];
  readonly kinds: readonly Kind[];
  readonly loads: readonly Load[];
  readonly valueBytes: number;
  readonly rounds: number;
  readonly seconds: number;
  /** Seconds of load before the first round of each case: V8 compiles code only while it runs. */
  readonly warmUp: number;
}

export interface Round extends LoopResult {
  /** Processor time for one operation in µs, in the order of `Row.processes`. NaN on systems other than Linux. */
  readonly cpuUs: readonly number[];
}

export interface Row {
  /** The kind and the size of the load. */
  readonly title: string;
  readonly subject: string;
  readonly client: ClientKind;
  /** The names of the measured processes, beginning with the client. */
  readonly processes: readonly string[];
  readonly rounds: Round[];
}

interface Participant {
  readonly subject: Subject;
  readonly client: ClientKind;
  readonly callers: CallerProcess;
}

const RAMP_MS = 500;

export async function compare(
  subjects: readonly Subject[],
  plan: Plan,
  log: (text: string) => void,
): Promise<Row[]> {
  const participants = subjects.flatMap((subject) => {
    const clients = plan.clients.map((client) =>
      client === 'relevo' && !subject.isRelevo ? 'etcd' : client,
    );
    return [...new Set(clients)].map((client) => ({
      subject,
      client,
      callers: new CallerProcess(client, subject.endpoints, plan.valueBytes),
    }));
  });
  try {
    const rows: Row[] = [];
    for (const { callers } of participants) await callers.fill();
    for (const kind of plan.kinds) {
      const capable = participants.filter(({ client }) => canRun(client, kind));
      for (const load of plan.loads) {
        log(`measuring  ${titleOf(kind, load)} ...`);
        rows.push(...(await measureCase(capable, kind, load, plan)));
      }
    }
    return rows;
  } finally {
    for (const { callers } of participants) await callers.close();
  }
}

async function measureCase(
  participants: readonly Participant[],
  kind: Kind,
  load: Load,
  plan: Plan,
): Promise<Row[]> {
  const turns = participants.map((participant) => ({ ...participant, rounds: [] as Round[] }));
  const options = { ...load, warmUpMs: RAMP_MS, measureMs: 1_000 * plan.seconds };
  for (const { callers } of turns)
    await callers.loop(kind, { ...options, measureMs: 1_000 * plan.warmUp });
  for (let round = 0; round < plan.rounds; round += 1) {
    for (const { subject, callers, rounds } of round % 2 === 0 ? turns : turns.toReversed()) {
      const cpuMs = (): number[] =>
        [callers, ...subject.processes].map(({ pid }) => usageOf(pid)?.cpuMs ?? NaN);
      const before = cpuMs();
      const result = await callers.loop(kind, options);
      const cpuUs = cpuMs().map((ms, at) => (1_000 * (ms - (before[at] ?? 0))) / result.operations);
      rounds.push({ ...result, cpuUs });
    }
  }
  return turns.map(({ subject, client, rounds }) => ({
    title: titleOf(kind, load),
    subject: subject.name,
    client,
    processes: ['client', ...subject.processes.map(({ name }) => name)],
    rounds,
  }));
}

function titleOf(kind: Kind, load: Load): string {
  if ('perSecond' in load) return `${TITLES[kind]}, ${load.perSecond.toLocaleString('en')} /s`;
  return `${TITLES[kind]}, ${load.callers.toLocaleString('en')} caller${load.callers === 1 ? '' : 's'}`;
}
