/** `npm run bench -- speed`: the work that users of etcd do, with etcd's Go client. Each case has new clusters. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Round, Row } from './comparison.js';
import { GoCallers, type GoLoad, type GoResult } from './etcd/go-callers.js';
import { usageOf } from './process-usage.js';
import { startEtcd, startProxyFor, startRelevo, type Subject } from './subject.js';

interface Case extends GoLoad {
  readonly title: string;
  /** The proxy is in front of etcd. */
  readonly isOverEtcd?: true;
}

const KIB = 1024;
const SMALL = { keys: 10_000, valueBytes: 100 };
const OBJECTS = { keys: 10_000, valueBytes: 2 * KIB };
const LARGE = { keys: 1_000, valueBytes: 64 * KIB, callers: 100 };
const LEASES = { keys: 100_000, valueBytes: 0 };
const OVER_ETCD = { ...SMALL, callers: 100, isOverEtcd: true } as const;

export const CASES: Readonly<Record<string, Case>> = {
  list: { title: 'list 10,000 values of 2 KiB', kind: 'list', ...OBJECTS, callers: 1 },
  pages: { title: 'the same in pages of 500', kind: 'pages', ...OBJECTS, callers: 1 },
  event: { title: 'put, and wait for the event', kind: 'events', ...SMALL, keys: 1, callers: 1 },
  events: {
    title: 'put, and wait for 5,000 events',
    kind: 'events',
    ...SMALL,
    keys: 5_000,
    callers: 1,
  },
  guarded: {
    title: 'guarded put of 4 KiB with a watch, 50 callers',
    kind: 'guarded',
    keys: 1_000,
    valueBytes: 4 * KIB,
    callers: 50,
  },
  put: { title: 'put of 100 bytes, 100 callers', kind: 'put', ...SMALL, callers: 100 },
  get: { title: 'get of 100 bytes, 100 callers', kind: 'get', ...SMALL, callers: 100 },
  put1: { title: 'put of 100 bytes, 1 caller', kind: 'put', ...SMALL, callers: 1 },
  get1: { title: 'get of 100 bytes, 1 caller', kind: 'get', ...SMALL, callers: 1 },
  putLarge: { title: 'put of 64 KiB, 100 callers', kind: 'put', ...LARGE },
  getLarge: { title: 'get of 64 KiB, 100 callers', kind: 'get', ...LARGE },
  renew: {
    title: '1,000 keep-alives on a stream, 100,000 leases',
    kind: 'renew',
    ...LEASES,
    callers: 3,
  },
  renewOnce: {
    title: 'keep-alive on a new stream, 100,000 leases',
    kind: 'renewOnce',
    ...LEASES,
    callers: 100,
  },
  kubernetes: {
    title: 'a mix like Kubernetes, beside paged lists',
    kind: 'kubernetes',
    ...OBJECTS,
    callers: 50,
  },
  besideList: {
    title: 'get, beside lists of 500 MiB',
    kind: 'besideList',
    keys: 8_000,
    valueBytes: 64 * KIB,
    callers: 1,
  },
  putOver: { title: 'put through the proxy in front of etcd', kind: 'put', ...OVER_ETCD },
  getOver: { title: 'get through the proxy in front of etcd', kind: 'get', ...OVER_ETCD },
};

export interface SpeedOptions {
  /** Names from `CASES`. */
  readonly cases: readonly string[];
  readonly root: string;
  /** The path of etcd's executable. */
  readonly etcd: string;
  readonly set?: Readonly<Record<string, string>>;
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUp: number;
  readonly log: (text: string) => void;
}

const RAMP_MS = 300;
const SAMPLE_INTERVAL_MS = 200;
/** Servers are idle if they use less than this share of a core together. */
const IDLE_SHARE = 0.3;
const SAMPLES_MAX = 300;

/** Returns one row for each case and system. The systems take turns in each round. */
export async function measureSpeed(options: SpeedOptions): Promise<Row[]> {
  const { root, set = {}, log } = options;
  const rows: Row[] = [];
  for (const [name, load] of Object.entries(CASES)) {
    if (!options.cases.includes(name)) continue;
    log(`measuring  ${load.title} ...`);
    const etcd = await startEtcd(root, options.etcd);
    const subjects: Subject[] = [etcd];
    try {
      subjects.unshift(
        await (load.isOverEtcd
          ? startProxyFor(etcd.cluster, 'proxy', set)
          : startRelevo(root, set)),
      );
      rows.push(...(await measureCase(load, subjects, options)));
    } finally {
      for (const subject of subjects) await subject.stop();
    }
  }
  return rows;
}

async function measureCase(
  load: Case,
  subjects: readonly Subject[],
  options: SpeedOptions,
): Promise<Row[]> {
  const turns = subjects.map((subject) => ({
    subject,
    callers: new GoCallers(subject.endpoints, load),
    rounds: [] as (Round & GoResult)[],
  }));
  try {
    for (const { subject, callers } of turns) {
      await callers.prepare();
      await callers.loop(0, 1_000 * options.warmUp);
      await untilIdle(subject);
    }
    for (let round = 0; round < options.rounds; round++) {
      for (const { subject, callers, rounds } of round % 2 === 0 ? turns : turns.toReversed()) {
        const processes = [callers, ...subject.processes];
        const before = cpuMsOf(processes);
        const result = await callers.loop(RAMP_MS, 1_000 * options.seconds);
        await untilIdle(subject);
        const cpuUs = cpuMsOf(processes).map(
          (ms, at) => (1_000 * (ms - (before[at] ?? 0))) / result.operations,
        );
        rounds.push({ ...result, cpuUs });
      }
    }
  } finally {
    for (const { callers } of turns) await callers.close();
  }
  return turns
    .flatMap(({ subject, rounds }) => {
      const processes = ['client', ...subject.processes.map(({ name }) => name)];
      const row: Row = {
        title: load.title,
        subject: subject.name,
        client: 'go',
        processes,
        rounds,
      };
      const beside = rounds.flatMap((round) =>
        round.beside ? [{ ...round.beside, cpuUs: [] }] : [],
      );
      return beside.length === 0
        ? [row]
        : [row, { ...row, title: `${load.title}: the lists`, rounds: beside }];
    })
    .sort((one, other) => one.title.length - other.title.length);
}

const cpuMsOf = (processes: readonly { readonly pid: number }[]): number[] =>
  processes.map(({ pid }) => usageOf(pid)?.cpuMs ?? NaN);

/** Work that is left over, such as a snapshot, must not slow the other system. It counts in the processor time. */
export async function untilIdle({ processes }: Pick<Subject, 'processes'>): Promise<void> {
  const total = (): number => cpuMsOf(processes).reduce((sum, ms) => sum + ms, 0);
  for (let sample = 0; sample < SAMPLES_MAX; sample++) {
    const before = total();
    await pause(SAMPLE_INTERVAL_MS);
    if (!(total() - before > IDLE_SHARE * SAMPLE_INTERVAL_MS)) return;
  }
}
