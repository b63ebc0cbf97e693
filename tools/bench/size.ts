/** `npm run bench -- size`: memory, restarts and pauses with much data. Each part has new clusters, and runs once. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { until, type ClusterProcess } from '../cluster/index.js';
import { answers } from './etcd/etcd-cluster.js';
import type { Finding } from './finding.js';
import { GoCallers, type GoLoad } from './etcd/go-callers.js';
import { loopDelay } from './metrics.js';
import { usageOf } from './process-usage.js';
import { untilIdle, type SpeedOptions } from './speed.js';
import { trend } from './steady.js';
import { startEtcd, startRelevo, type Subject } from './subject.js';
import { formatNumber, median } from './table.js';

export interface SizeOptions extends Pick<
  SpeedOptions,
  'root' | 'etcd' | 'set' | 'rounds' | 'log'
> {
  /** Names from `SIZE_PARTS`. */
  readonly parts: readonly string[];
  /** How long the part `churn` runs, in minutes. */
  readonly minutes: number;
}

type Relevo = Awaited<ReturnType<typeof startRelevo>>;
type Part = (options: SizeOptions) => Promise<Finding[]>;

const MIB = 1024 * 1024;
const SETTLE_MS = 20_000;
const LONG_MS = 1_800_000;
const WATCHES = 50_000;
const PERIODS = 20;

export const SIZE_PARTS: Readonly<Record<string, Part>> = {
  values: measureValues,
  keys: measureKeys,
  watches: measureWatches,
  large: measureLargeStore,
  churn: measureChurn,
};

export async function measureSize(options: SizeOptions): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const [name, part] of Object.entries(SIZE_PARTS)) {
    if (!options.parts.includes(name)) continue;
    options.log(`measuring  ${name} ...`);
    for (const finding of await part(options)) {
      options.log(`found      ${finding.what}: ${finding.result}`);
      findings.push(finding);
    }
  }
  return findings;
}

/** Measures memory and restart time with 512 MB of values, beside etcd. */
async function measureValues({
  root,
  etcd: program,
  set,
  rounds,
}: SizeOptions): Promise<Finding[]> {
  const load = { kind: 'get', keys: 250_000, valueBytes: 2_048, callers: 1 };
  const [mib, own] = await withLoad(startRelevo(root, set), load, async (relevo) => {
    await pause(SETTLE_MS);
    return [nodeMib(relevo), await restartSeconds(relevo, processesOf(relevo), rounds)];
  });
  const etcd = await withLoad(startEtcd(root, program), load, (started) =>
    restartSeconds(started, started.cluster.members, rounds),
  );
  const dataMib = (load.keys * load.valueBytes) / MIB;
  return [
    atMost(
      'memory of a node with 250,000 values of 2 KiB, 20 s after the last put',
      mib,
      1.3 * dataMib + 100,
      'MiB',
    ),
    atMost(
      `restart of all nodes with them; etcd takes ${formatNumber(etcd)} s`,
      own,
      etcd / 2,
      's',
    ),
  ];
}

/** Measures memory, pauses and restart time with a million small keys. */
function measureKeys({ root, set, rounds }: SizeOptions): Promise<Finding[]> {
  const load = { kind: 'put', keys: 1_000_000, valueBytes: 100, callers: 1 };
  return withLoad(startRelevo(root, set), load, async (relevo, callers) => {
    await pause(SETTLE_MS);
    const megabytes = (nodeMib(relevo) * MIB) / 1e6;
    await loopDelay(relevo.cluster.nodes);
    await callers.loop(0, SETTLE_MS);
    const { maxMs } = await loopDelay(relevo.cluster.nodes);
    return [
      atMost('memory of a node with a million values of 100 bytes', megabytes, 400, 'MB'),
      atMost('longest pause of a node with them, during 20 s of puts', maxMs, 25, 'ms'),
      atMost('restart of one node with them', await followerRestartSeconds(relevo, rounds), 3, 's'),
    ];
  });
}

/** Measures the memory of one watch. */
function measureWatches({ root, set }: SizeOptions): Promise<Finding[]> {
  const load = { kind: 'events', keys: WATCHES, valueBytes: 100, callers: 1 };
  // The first watches also make the young generation of each heap grow, so only further ones are measured.
  return withLoad(startRelevo(root, set), { ...load, keys: WATCHES / 5 }, async (relevo) => {
    const total = (): number =>
      relevo.processes.reduce((sum, { pid }) => sum + (usageOf(pid)?.memoryMiB ?? NaN), 0);
    await pause(SETTLE_MS);
    const before = total();
    const more = new GoCallers(relevo.endpoints, load);
    await more.prepare();
    await pause(SETTLE_MS);
    const kib = (1024 * (total() - before)) / WATCHES;
    await more.close();
    return [
      atMost(`memory of all processes for each of ${formatNumber(WATCHES)} watches`, kib, 4, 'KiB'),
    ];
  });
}

/** Loads, lists, overwrites and restarts a single node with 4 GiB. */
function measureLargeStore({ root, set }: SizeOptions): Promise<Finding[]> {
  const load = { kind: 'pages', keys: 65_536, valueBytes: 65_536, callers: 1 };
  const settings = { MAX_DATA_BYTES: '6GiB', ...set };
  let began = performance.now();
  return withLoad(startRelevo(root, settings, 1), load, async (relevo, callers) => {
    const findings: Finding[] = [];
    const note = async (step: string): Promise<void> => {
      const { maxMs } = await loopDelay(relevo.cluster.nodes);
      const summary = `${formatNumber((performance.now() - began) / 1_000)} s, ${formatNumber(nodeMib(relevo))} MiB, ${formatNumber(maxMs)} ms`;
      findings.push({
        what: `4 GiB on one node, ${step}: time, memory, longest pause`,
        result: summary,
        target: '',
        isMet: null,
      });
      began = performance.now();
    };
    await note('load');
    await callers.loop(0, 100);
    await note('list in pages');
    const data = join(relevo.cluster.nodes[0]?.dataDirectory ?? '', 'data');
    const hasWholeSnapshot = (): boolean =>
      readdirSync(data).some(
        (name) =>
          !name.endsWith('.tmp') &&
          (statSync(join(data, name), { throwIfNoEntry: false })?.size ?? 0) >
            (load.keys * load.valueBytes * 4) / 3,
      );
    // The log grows by more than half of the last snapshot, so the next one begins.
    const writers = new GoCallers(relevo.endpoints, load);
    await writers.prepare().finally(() => writers.close());
    await until('a snapshot has all keys', hasWholeSnapshot, LONG_MS);
    await note('all keys written again, beside a snapshot');
    await restartSeconds(relevo, processesOf(relevo), 1);
    await note('restart');
    return findings;
  });
}

/** Checks that memory stays flat under overwrites and deletes of mixed sizes. */
function measureChurn({ root, set, minutes, log }: SizeOptions): Promise<Finding[]> {
  const load = { kind: 'churn', keys: 20_000, valueBytes: 131_072, callers: 1 };
  // With this quota, the history has its full size after some minutes.
  return withLoad(
    startRelevo(root, { MAX_DATA_BYTES: '320MiB', ...set }, 1),
    load,
    async (relevo, callers) => {
      const samples: number[] = [];
      let [operations, failed] = [0, 0];
      while (samples.length < PERIODS) {
        const result = await callers.loop(0, (60_000 * minutes) / PERIODS);
        [operations, failed] = [operations + result.operations, failed + result.failed];
        samples.push(nodeMib(relevo));
        log(
          `period     ${samples.length} of ${PERIODS}: ${formatNumber(nodeMib(relevo))} MiB, ${operations} writes, ${failed} failed`,
        );
      }
      return [
        atMost(
          `failed of ${formatNumber(operations)} overwrites and deletes of mixed sizes, in ${minutes} minutes`,
          failed,
          0,
          '',
        ),
        trend('memory of the node, MiB', samples, 1.1),
      ];
    },
  );
}

/** Prepares the load, and stops everything after `use`. */
async function withLoad<Started extends Subject, Result>(
  starting: Promise<Started>,
  load: GoLoad,
  use: (subject: Started, callers: GoCallers) => Promise<Result>,
): Promise<Result> {
  const subject = await starting;
  const callers = new GoCallers(subject.endpoints, load);
  try {
    await callers.prepare();
    return await use(subject, callers);
  } finally {
    await callers.close();
    await subject.stop();
  }
}

const processesOf = ({ cluster }: Relevo): ClusterProcess[] =>
  cluster.nodes.map(({ process }) => process);

/** The resident memory of the largest node. */
const nodeMib = (relevo: Relevo): number =>
  Math.max(...processesOf(relevo).map(({ pid }) => usageOf(pid ?? 0)?.memoryMiB ?? NaN));

/** Returns the median time from kill -9 of the processes until a linearizable read is answered. */
function restartSeconds(
  { endpoints }: Subject,
  processes: readonly ClusterProcess[],
  rounds: number,
): Promise<number> {
  return timeRestarts(processes, rounds, () => answers(endpoints[0] ?? ''));
}

/** Like `restartSeconds`, but restarts only the last node, and reads from it directly. */
function followerRestartSeconds({ cluster }: Relevo, rounds: number): Promise<number> {
  const { name, process } = cluster.nodes.at(-1) ?? cluster.node('');
  return timeRestarts([process], rounds, async () => {
    const client = await cluster.connectTo(name, { timeoutMs: LONG_MS });
    return client
      .get('any')
      .then(
        () => true,
        () => false,
      )
      .finally(() => client.close());
  });
}

async function timeRestarts(
  processes: readonly ClusterProcess[],
  rounds: number,
  isBack: () => Promise<boolean>,
): Promise<number> {
  const seconds: number[] = [];
  while (seconds.length < rounds) {
    await Promise.all(processes.map((each) => each.kill()));
    const began = performance.now();
    await Promise.all(processes.map((each) => each.start()));
    await until('a read is answered', isBack, LONG_MS);
    seconds.push((performance.now() - began) / 1_000);
    if (seconds.length < rounds)
      await untilIdle({ processes: processes.map(({ name, pid }) => ({ name, pid: pid ?? 0 })) });
  }
  return median(seconds);
}

function atMost(what: string, value: number, limit: number, unit: string): Finding {
  return {
    what,
    result: `${formatNumber(value)} ${unit}`,
    target: `<= ${formatNumber(limit)} ${unit}`,
    isMet: value <= limit,
  };
}
