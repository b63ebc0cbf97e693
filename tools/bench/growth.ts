/**
 * `npm run bench -- growth`: the costs of a million keys. Each result comes from one run on one host. The rates of the
 * small and the large cluster are measured in turn, so that other load on the host affects both.
 */
import { createHistogram, performance, type RecordableHistogram } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import type { ClusterNode } from '../cluster/index.js';
import type { Finding } from './finding.js';
import { GrowthCluster } from './growth-cluster.js';
import { CALLERS, Load } from './growth-load.js';
import { loopDelay, sumOfMetric } from './metrics.js';
import { usageOf } from './process-usage.js';
import { until } from '../cluster/until.js';

export interface GrowthOptions {
  readonly keys: number;
  readonly small: number;
  /** The length of each measurement. */
  readonly seconds: number;
  /** Names from `PARTS`. */
  readonly parts: readonly string[];
  readonly root: string;
  readonly say: (text: string) => void;
}

const ROUNDS = 3;
const WARM_UP_MS = 8_000;
const NANOSECONDS = 1e6;
const LOOK_EVERY_MS = 20;
const IDLE_MS = 10_000;
const IDLE_ATTEMPTS = 10;
const SETTLE_MS = 5_000;
/** A node writes a snapshot 2 s after the last write, and one second later for each 5 MB. */
const SNAPSHOT_AWAITED_MS = 600_000;
const JOINED_MS_MAX = 600_000;
const CAUGHT_UP_MS = 1_000;
const READ_MS_MAX = 60_000;
/** The last node. It starts after the others have all keys. */
const LATE = 'cy';

const p99 = (histogram: RecordableHistogram): number => histogram.percentile(99) / NANOSECONDS;
const percent = (share: number): string => `${(share * 100).toFixed(1)} %`;
const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** The order matters, because each part depends on the state after the previous ones. */
export const PARTS = [
  'join',
  'rate',
  'memory',
  'snapshot',
  'ranges',
  'idle',
  'restart',
  'terms',
  'log',
];

/** Also reports each result through `say` at once, so that it is not lost if a later part fails. */
export async function measureGrowth(options: GrowthOptions): Promise<Finding[]> {
  const { root, keys, parts, say } = options;
  const findings: Finding[] = [];
  const part = async (name: string, measure: () => Promise<Finding[]>): Promise<void> => {
    if (!parts.includes(name)) return;
    // An error in one part is a result too. The other parts still run.
    const found = await measure().catch((error: unknown): Finding[] => [
      { what: name, figure: `failed: ${String(error)}`, target: '', held: false },
    ]);
    for (const finding of found) say(`found      ${finding.what}: ${finding.figure}`);
    findings.push(...found);
  };
  if (parts.some((name) => name !== 'log')) {
    const late = parts.includes('join') ? [LATE] : [];
    await withCluster(GrowthCluster.start(root, keys, late), async (many) => {
      await filled(many, say);
      await part('join', () => join(many, say));
      await part('rate', () => rates(many, options));
      await part('memory', () => memory(many));
      await part('snapshot', () => snapshot(many, options));
      await part('ranges', () => ranges(many, options));
      await part('idle', () => idle(many));
      await part('restart', () => restart(many, 'its newest snapshot and the log after it'));
      await part('terms', () => terms(many));
    });
  }
  await part('log', () => restartFromLog(options));
  return findings;
}

async function withCluster<Result>(
  starting: Promise<GrowthCluster>,
  use: (cluster: GrowthCluster) => Promise<Result>,
): Promise<Result> {
  const cluster = await starting;
  try {
    return await use(cluster);
  } finally {
    await cluster.stop();
  }
}

async function filled(cluster: GrowthCluster, say: (text: string) => void): Promise<void> {
  const started = performance.now();
  await cluster.fill((done) => {
    const rate = Math.round((done / (performance.now() - started)) * 1000);
    say(`filling    ${done} of ${cluster.keys} keys, ${rate} /s`);
  });
}

/** Measures how a node without a data directory joins. It receives a snapshot from the leader. */
async function join(many: GrowthCluster, say: (text: string) => void): Promise<Finding[]> {
  const load = new Load(many);
  await pause(1000);
  say(`joining    ${LATE}, a new node without data, while ${CALLERS} callers write ...`);
  const started = performance.now();
  await many.cluster.start(LATE);
  const ms = await untilItAnswers(many, LATE, started, JOINED_MS_MAX);
  await load.stop();
  const bytes = many.snapshotBytes(many.cluster.node(LATE));
  return [
    {
      what:
        `a new node joins a cluster with ${many.keys} keys while ${CALLERS} callers write: time from the start ` +
        'of its process until it answers a linearizable read within a second',
      figure: `${seconds(ms)}, ${(bytes / 1e6).toFixed(0)} MB, ${load.operations} puts, ${load.failed} failed${load.firstFailure}`,
      target: '<= 20 s, 0',
      held: ms <= 20_000 && load.failed === 0 && bytes > 0,
    },
  ];
}

/** Ms from `started` until the node answers a linearizable read, for which it needs all committed entries. */
async function untilItAnswers(
  { cluster }: GrowthCluster,
  name: string,
  started: number,
  msMax: number,
): Promise<number> {
  const client = await cluster.connectTo(name, { timeoutMs: msMax });
  try {
    for (;;) {
      try {
        const asked = performance.now();
        await client.get('k0000001');
        // A slow answer shows only that the node has what was committed when it was asked.
        if (performance.now() - asked < CAUGHT_UP_MS) return performance.now() - started;
        if (performance.now() - started > msMax) throw new Error(`${name} does not catch up`);
      } catch (error) {
        if (performance.now() - started > msMax) throw error;
        await pause(LOOK_EVERY_MS);
      }
    }
  } finally {
    await client.close();
  }
}

function rates(many: GrowthCluster, options: GrowthOptions): Promise<Finding[]> {
  return withCluster(GrowthCluster.start(options.root, options.small), async (few) => {
    await filled(few, options.say);
    return compare(few, many, options);
  });
}

async function compare(
  few: GrowthCluster,
  many: GrowthCluster,
  { seconds: window, say }: GrowthOptions,
): Promise<Finding[]> {
  const sums = [few, many].map((cluster) => ({ cluster, operations: 0, cpuMs: 0 }));
  await until('no snapshot is being written', () => !many.writesSnapshot(), SNAPSHOT_AWAITED_MS);
  // The large cluster has compiled its code while it was filled.
  const warming = new Load(few);
  await pause(WARM_UP_MS);
  await warming.stop();
  for (let round = 1; round <= ROUNDS; round++) {
    for (const sum of sums) {
      say(`measuring  puts at ${sum.cluster.keys} keys, round ${round} of ${ROUNDS} ...`);
      const load = new Load(sum.cluster);
      await pause(500);
      const before = { operations: load.operations, cpuMs: sum.cluster.cpuMs() };
      await pause(window * 1000);
      sum.operations += load.operations - before.operations;
      await load.stop();
      // A snapshot that goes on must not slow the other cluster.
      await until(
        'no snapshot is being written',
        () => !sum.cluster.writesSnapshot(),
        SNAPSHOT_AWAITED_MS,
      );
      sum.cpuMs += sum.cluster.cpuMs() - before.cpuMs;
    }
  }
  const [small, large] = sums;
  if (small === undefined || large === undefined) return [];
  const rate = (sum: typeof small): number => sum.operations / (ROUNDS * window);
  const cost = (sum: typeof small): number => (sum.cpuMs * 1000) / sum.operations;
  const ratio = rate(large) / rate(small);
  const both = `${CALLERS} callers, ${ROUNDS} x ${window} s for each cluster in turn, including snapshots`;
  return [
    {
      what: `put rate with ${many.keys} keys, compared with ${few.keys} keys (${both})`,
      figure: `${ratio.toFixed(2)} x (${Math.round(rate(large))} /s, ${Math.round(rate(small))} /s)`,
      target: '>= 0.8 x',
      held: ratio >= 0.8,
    },
    {
      what: 'processor time of all nodes and the proxy for each put, with the same two sizes',
      figure: `${cost(large).toFixed(0)} us, ${cost(small).toFixed(0)} us`,
      target: '',
      held: null,
    },
  ];
}

async function memory(many: GrowthCluster): Promise<Finding[]> {
  const load = new Load(many);
  await pause(2000);
  const mb = many.memoryMb();
  const heap = await sumOfMetric(many.running, 'relevo_heap_live_bytes');
  await load.stop();
  return [
    {
      what: `resident memory of the largest node, ${many.keys} keys of 100 bytes, under load`,
      figure: `${mb.toFixed(0)} MB`,
      target: '',
      held: null,
    },
    {
      what: "a node's heap after its last full collection, for each key, with the log and the history",
      figure: `${(heap / many.running.length / many.keys).toFixed(0)} bytes`,
      target: '',
      held: null,
    },
  ];
}

/** Waits for the snapshot that a node writes when there are no writes, and puts while it is written. */
async function snapshot(many: GrowthCluster, options: GrowthOptions): Promise<Finding[]> {
  const without = createHistogram();
  const during = createHistogram();
  await until('no snapshot is being written', () => !many.writesSnapshot(), SNAPSHOT_AWAITED_MS);
  await loopDelay(many.running);
  const quiet = new Load(many);
  await pause(500);
  quiet.sink = without;
  const end = performance.now() + options.seconds * 1000;
  while (performance.now() < end && !many.writesSnapshot()) await pause(LOOK_EVERY_MS);
  await quiet.stop();
  const before = await loopDelay(many.running);
  options.say('waiting    for a snapshot, without load ...');
  await until('a snapshot is being written', () => many.writesSnapshot(), SNAPSHOT_AWAITED_MS);
  await loopDelay(many.running);
  const started = performance.now();
  const busy = new Load(many);
  busy.sink = during;
  await until('no snapshot is being written', () => !many.writesSnapshot(), SNAPSHOT_AWAITED_MS);
  const took = performance.now() - started;
  await busy.stop();
  const meanwhile = await loopDelay(many.running);
  const ratio = p99(during) / p99(without);
  return [
    {
      what: `put p99 while a snapshot of ${many.keys} keys is written, compared with no snapshot (${CALLERS} callers)`,
      figure: `${ratio.toFixed(2)} x (${p99(during).toFixed(1)} ms, ${p99(without).toFixed(1)} ms), ${seconds(took)} long`,
      target: '<= 2 x',
      held: ratio <= 2,
    },
    {
      what: 'event loop delay of the slowest node (p99 / maximum), without and with the snapshot',
      figure: `${delayText(before)}; ${delayText(meanwhile)}`,
      target: '',
      held: null,
    },
  ];
}

const delayText = ({ p99Ms, maxMs }: { p99Ms: number; maxMs: number }): string =>
  `${p99Ms.toFixed(1)} / ${maxMs.toFixed(0)} ms`;

/** Measures the first period without requests and without a snapshot. */
async function idle(many: GrowthCluster): Promise<Finding[]> {
  const cpu = (node: ClusterNode): number => usageOf(node.process.pid ?? 0)?.cpuMs ?? 0;
  let share = Infinity;
  for (let attempt = 0, isQuiet = false; attempt < IDLE_ATTEMPTS && !isQuiet; attempt++) {
    // First wait until the work of the previous load is done.
    await pause(SETTLE_MS);
    const before = many.running.map(cpu);
    const started = performance.now();
    isQuiet = true;
    while (performance.now() - started < IDLE_MS) {
      isQuiet &&= !many.writesSnapshot();
      await pause(LOOK_EVERY_MS);
    }
    const elapsed = performance.now() - started;
    share = Math.max(...many.running.map((node, at) => cpu(node) - (before[at] ?? 0))) / elapsed;
  }
  return [
    {
      what: `processor use of the busiest node without requests for ${IDLE_MS / 1000} s, with ${many.keys} keys`,
      figure: percent(share),
      target: '',
      held: null,
    },
    {
      what: `resident memory of the largest node after that, ${many.keys} keys of 100 bytes`,
      figure: `${many.memoryMb().toFixed(0)} MB`,
      target: '<= 400 MB',
      held: many.memoryMb() <= 400,
    },
  ];
}

/** Puts while another thread reads all keys repeatedly. */
async function ranges(many: GrowthCluster, options: GrowthOptions): Promise<Finding[]> {
  const without = createHistogram();
  const during = createHistogram();
  const load = new Load(many);
  await pause(500);
  load.sink = without;
  await pause(options.seconds * 1000);
  load.sink = null;
  await loopDelay(many.running);
  options.say(`reading    all ${many.keys} keys in one range, while ${CALLERS} callers write ...`);
  const reader = new Worker(new URL('./range-reader.js', import.meta.url), {
    workerData: { endpoints: many.cluster.endpoints, timeoutMs: READ_MS_MAX, times: 2 },
  });
  load.sink = during;
  const read = await new Promise<{ keys: number; ms: number }>((resolve, reject) => {
    reader.once('message', resolve);
    reader.once('error', reject);
  }).finally(async () => {
    load.sink = null;
    await load.stop();
  });
  const delay = await loopDelay(many.running);
  await reader.terminate();
  const ratio = p99(during) / p99(without);
  return [
    {
      what: `put p99 while ranges of ${many.keys} keys without values are read, compared with no such reads (${CALLERS} callers)`,
      figure:
        `${ratio.toFixed(2)} x (${p99(during).toFixed(1)} ms, ${p99(without).toFixed(1)} ms), ` +
        `${read.keys} keys in ${seconds(read.ms)}, loop ${delayText(delay)}, ${load.failed} failed${load.firstFailure}`,
      target: '',
      held: null,
    },
  ];
}

/** Kills a follower, and measures its restart. */
async function restart(many: GrowthCluster, from: string): Promise<Finding[]> {
  const { name } = await many.follower();
  await many.cluster.kill(name);
  const started = performance.now();
  await many.cluster.start(name);
  const ms = await untilItAnswers(many, name, started, JOINED_MS_MAX);
  const cpuMs = usageOf(many.cluster.node(name).process.pid ?? 0)?.cpuMs ?? 0;
  return [
    {
      what: `a killed follower with ${many.keys} keys starts again from ${from}: time from the start of its process to its first linearizable read`,
      figure: `${seconds(ms)} (${seconds(cpuMs)} of processor time)`,
      target: '<= 3 s',
      held: ms <= 3_000,
    },
  ];
}

/** The same without a snapshot: the node reads everything from the log. */
async function restartFromLog({ root, keys, say }: GrowthOptions): Promise<Finding[]> {
  const never = { SNAPSHOT_ENTRIES: '1000000000', SNAPSHOT_BYTES: '1000GiB' };
  const environment = { ...never, QUIET_SNAPSHOT: '24h' };
  return withCluster(GrowthCluster.start(root, keys, [], environment), async (cluster) => {
    await filled(cluster, say);
    return restart(cluster, 'a log with as many entries, without a snapshot');
  });
}

async function terms({ cluster }: GrowthCluster): Promise<Finding[]> {
  const { nodes } = await cluster.status();
  const term = Math.max(...nodes.map(({ state }) => state?.term ?? 0));
  const what = 'the term at the end; the first node may have taken the leadership once';
  return [{ what, figure: String(term), target: '<= 2', held: term <= 2 }];
}
