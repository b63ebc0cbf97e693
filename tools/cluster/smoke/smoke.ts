/** The smoke test: starts a cluster, writes with many callers, kills the leader, and checks that nothing was lost. */
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster, type ClusterOptions } from '../cluster.js';
import { waitForEqualFiles, type EqualFiles } from './data-equality.js';
import { describeEnd, endNode, type EndReport } from '../failover.js';
import { Load } from './load.js';
import type { LoadRecord } from './load-record.js';
import { verifyReplicas, type Verdict } from './verdict.js';

export interface SmokeOptions extends ClusterOptions {
  readonly callers?: number;
  readonly writesPerSecond?: number;
  /** How long the load runs before the kill, and after the takeover. */
  readonly phaseMs?: number;
}

export interface SmokeReport {
  readonly record: LoadRecord;
  readonly end: EndReport;
  readonly writesPerSecond: number;
  /** The longest period without an acknowledged write, in the whole load. */
  readonly outageMs: number;
  readonly verdict: Verdict;
  readonly files: EqualFiles | null;
  /** The reasons for a failure; empty if the test passed. */
  readonly reasons: readonly string[];
}

export type Log = (text: string) => void;

const CALLERS = 100;
const CONNECTIONS = 4;
const WRITES_PER_SECOND = 2_000;
const PHASE_MS = 2_500;
const EQUAL_FILES_MS_MAX = 15_000;

export async function smoke(options: SmokeOptions, log: Log): Promise<SmokeReport> {
  log('starting the cluster');
  // The last check needs a snapshot, however much the load has written.
  const environment = { ...options.environment, QUIET_SNAPSHOT: '2s' };
  const cluster = await Cluster.start({ ...options, environment });
  try {
    return await exercise(cluster, options, log);
  } finally {
    log('stopping the cluster');
    await cluster.stopAll();
  }
}

async function exercise(cluster: Cluster, options: SmokeOptions, log: Log): Promise<SmokeReport> {
  const leader = await cluster.leader();
  if (leader === null) throw new Error('there is no leader, although all nodes are ready');
  log(`ready: ${cluster.nodes.map(({ name }) => name).join(', ')}; ${leader} leads`);
  const { record, end, writesPerSecond } = await killUnderLoad(cluster, leader, options, log);
  log(
    `load finished: ${record.writesAcknowledged} writes acknowledged, ${record.reads} reads, ` +
      `${record.failures.length} failed`,
  );
  if (cluster.node(leader).process.state === 'stopped') await cluster.start(leader);
  await cluster.waitUntilReady();
  log(`${leader} is back; checking the data of all nodes`);
  const verdict = await verifyReplicas(cluster, record);
  log('waiting for equal snapshots');
  const keys = [...record.puts].filter(([, put]) => put === 'acknowledged').map(([key]) => key);
  const comparison = await waitForEqualFiles(cluster.nodes, keys, EQUAL_FILES_MS_MAX);
  const outageMs = record.longestGapMs;
  const files = comparison.equal;
  const reasons = listFailures(
    record,
    verdict,
    comparison.equal === null ? comparison.found : null,
  );
  return { record, end, writesPerSecond, outageMs, verdict, files, reasons };
}

interface KillResult {
  readonly record: LoadRecord;
  readonly end: EndReport;
  /** The rate before the kill. */
  readonly writesPerSecond: number;
}

async function killUnderLoad(
  cluster: Cluster,
  leader: string,
  options: SmokeOptions,
  log: Log,
): Promise<KillResult> {
  const callers = options.callers ?? CALLERS;
  const clients = await Promise.all(
    Array.from({ length: Math.min(CONNECTIONS, callers) }, () => cluster.connect({ name: 'load' })),
  );
  const prober = await cluster.connect({ name: 'probe' });
  const load = new Load({
    clients,
    callers,
    writesPerSecond: options.writesPerSecond ?? WRITES_PER_SECOND,
    prefix: `smoke/${Date.now().toString(36)}/`,
  });
  try {
    load.start();
    const startedMs = performance.now();
    await pause(options.phaseMs ?? PHASE_MS);
    const writesPerSecond = load.record.rate(startedMs, performance.now());
    log(`${Math.round(writesPerSecond)} writes/s from ${callers} callers; killing ${leader}`);
    const end = await endNode(cluster, leader, 'SIGKILL', () => Promise.resolve(prober));
    log(describeEnd(end));
    // Without a majority, the killed node must start again. Otherwise the load continues without it.
    if (!end.majorityLeft) await cluster.start(leader);
    await pause(options.phaseMs ?? PHASE_MS);
    return { record: await load.stop(), end, writesPerSecond };
  } finally {
    await load.stop();
    await Promise.all([...clients, prober].map((client) => client.close()));
  }
}

function listFailures(
  record: LoadRecord,
  { lost, doubled, unexpected }: Verdict,
  unequal: string | null,
): readonly string[] {
  const [failure] = record.failures;
  const reasons: (string | null)[] = [
    record.writesAcknowledged === 0 ? 'no write was acknowledged' : null,
    failure === undefined
      ? null
      : `${record.failures.length} requests failed; the first: ${failure.code}: ${failure.message}`,
    some('acknowledged writes were lost', lost),
    some('writes were applied twice', doubled),
    some('unexpected writes (never sent, or reported as not done)', unexpected),
    some('reads that did not see an acknowledged write', record.staleReads),
    unequal === null ? null : `the snapshots are not equal: ${unequal}`,
  ];
  return reasons.filter((reason) => reason !== null);
}

function some(what: string, found: readonly string[]): string | null {
  const [first] = found;
  return first === undefined ? null : `${what}: ${found.length}; the first: ${first}`;
}
