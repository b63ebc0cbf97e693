/**
 * Kills, stops or pauses a node, and measures the failover from the logs and with a real write. The prompt of
 * `npm start` and the smoke test use it to show how long clients had to wait.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { FAILOVER_PROBE_KEY } from '#core/api/reserved.js';
import { describeQueueWait, type QueueWait } from '#core/events/queue-wait.js';
import { findLeader, type ClusterResponse } from '#services/client/cli/index.js';
import { hasCode, RelevoError, type RelevoClient } from '#library/index.js';
import type { Cluster } from './cluster.js';
import { readCuts } from './cuts.js';
import { ClusterError } from './error.js';
import { LogReader } from './log-reader.js';
import { describeObstacles, findMajority, namesIn, type Cut } from './majority.js';
import type { ClusterProcess } from './process.js';
import { findQueueWait } from './queue-wait.js';

const POLL_MS = 3;

/** SIGSTOP pauses the node: its connections stay open, but it answers nothing. */
export type StopSignal = 'SIGKILL' | 'SIGTERM' | 'SIGSTOP';

/** What happened after the signal. Times are in milliseconds since the signal was sent. */
export interface EndReport {
  readonly name: string;
  readonly pid: number;
  readonly stopSignal: StopSignal;
  /** When the process had exited, or null if it is only paused. */
  readonly exitedMs: number | null;
  readonly wasLeader: boolean;
  readonly outcome: Outcome;
}

/** What the signal means for writes. In each case but the first, enough nodes are left to elect a leader. */
type Outcome =
  /** `obstacles` names the nodes that are down and the links that are cut, with the commands that undo this. */
  | { readonly kind: 'no-majority'; readonly obstacles: string }
  /** Neither a proxy nor a node answered before the signal. */
  | { readonly kind: 'leader-unknown' }
  | { readonly kind: 'no-leader-yet' }
  | { readonly kind: 'leader-stays' }
  | Takeover
  /** The node was the leader, but the measurement has failed or was stopped. */
  | { readonly kind: 'not-measured'; readonly problem: string };

interface Takeover {
  readonly kind: 'takeover';
  readonly leader: string;
  readonly term: number;
  /** When the new leader logged its election. If LOG_LEVEL hides that line, this is an upper bound. */
  readonly electedMs: number;
  /**
   * When the first write was acknowledged that was sent after the old leader had ended or was paused. It is null if
   * the user may not write, or the cluster is read-only.
   */
  readonly firstWriteMs: number | null;
  /** How long that write waited in the proxy. It is null without a write, or if the proxy has not logged it. */
  readonly queueWait: QueueWait | null;
}

/**
 * Sends `stopSignal` to the node. If the node was the leader, measures the failover with a client from `connect`.
 * Aborting `signal` only stops the measurement.
 */
export async function endNode(
  cluster: Cluster,
  name: string,
  stopSignal: StopSignal,
  connect: () => Promise<RelevoClient>,
  signal?: AbortSignal,
): Promise<EndReport> {
  const node = cluster.node(name);
  const pid = node.process.pid ?? 0;

  // Prepare everything before the signal, so that it does not count as time of the failover.
  const cuts = await readCuts(cluster);
  const oldStatus = await cluster.anyStatus().catch(() => null);
  const oldLeader = oldStatus === null ? null : findLeader(oldStatus);
  const wasLeader = oldLeader?.nodeId === node.id;
  const isReadOnly = oldStatus?.health.isReadOnly === true;
  const probe = wasLeader ? { oldTerm: oldLeader.term, client: await connect(), isReadOnly } : null;
  const logs = new Map(
    [...cluster.nodes, ...cluster.proxies].map((each) => [
      each.name,
      new LogReader(each.process.settings.logFile),
    ]),
  );

  const sent = { atMs: performance.now(), wallMs: Date.now() };
  const exitedMs = await sendSignal(node.process, stopSignal, sent.atMs);

  let outcome: Outcome;
  if (!hasMajority(cluster, oldStatus, cuts)) {
    outcome = { kind: 'no-majority', obstacles: describeObstacles(cluster.nodes, cuts) };
  } else if (probe !== null) {
    const deadlineMs = sent.atMs + cluster.failoverTimeoutMs;
    outcome = await measureOutcome({ ...probe, cluster, sent, deadlineMs, logs, signal });
  } else if (oldStatus === null) {
    outcome = { kind: 'leader-unknown' };
  } else {
    outcome = { kind: oldLeader === null ? 'no-leader-yet' : 'leader-stays' };
  }
  return { name: node.name, pid, stopSignal, exitedMs, wasLeader, outcome };
}

/** Sends `stopSignal` to a proxy, and returns a line that says what this means for clients. */
export async function endProxy(
  { proxies }: Cluster,
  proxy: ClusterProcess,
  stopSignal: StopSignal,
): Promise<string> {
  const { name, pid } = proxy;
  await sendSignal(proxy, stopSignal, performance.now());

  const command = stopSignal === 'SIGSTOP' ? 'resume' : 'start';
  const effect = proxies.some(({ process }) => process.state === 'running')
    ? 'clients move to another proxy'
    : `this prompt and the library turn to the nodes; clients of etcd and the dashboard need: ${command} ${name}`;
  return `${name} ${SIGNAL_EFFECTS[stopSignal]} (${stopSignal}, pid ${pid}) · ${effect}`;
}

/** Whether the running nodes can elect a leader. */
function hasMajority(
  { nodes }: Cluster,
  oldStatus: ClusterResponse | null,
  cuts: readonly Cut[],
): boolean {
  const leader = oldStatus === null ? null : findLeader(oldStatus);
  const voters = nodes.filter(({ id }) => {
    const state = oldStatus?.nodes.find((view) => view.state?.nodeId === id)?.state;
    // A node with an older term, or without a status, was rejected by the others or is still starting.
    const hasCurrentTerm = state !== undefined && state.term >= (leader?.term ?? 0);
    return leader === null || hasCurrentTerm;
  });
  return findMajority(namesIn('running', voters), nodes.length, cuts).size > 0;
}

/**
 * Lists the events in order: `ada killed (SIGKILL, pid 4121) · gone 3 ms · bob elected 62 ms, term 2 · ...`
 * After a failover, a second line says how long the first write has waited in the proxy.
 */
export function describeEnd(report: EndReport): string {
  const { name, pid, stopSignal, exitedMs, outcome, wasLeader } = report;

  const events: [ms: number, text: string][] = [];
  if (exitedMs !== null) {
    events.push([exitedMs, `${wasLeader ? 'leader gone' : 'gone'} ${formatMs(exitedMs)}`]);
  }
  if (outcome.kind === 'takeover') {
    const { leader, term, electedMs, firstWriteMs } = outcome;
    events.push([electedMs, `${leader} elected ${formatMs(electedMs)}, term ${term}`]);
    if (firstWriteMs !== null)
      events.push([firstWriteMs, `test write acknowledged ${formatMs(firstWriteMs)}`]);
  }

  const parts = events.sort(([a], [b]) => a - b).map(([, text]) => text);
  if (outcome.kind !== 'takeover') parts.push(explainNoTakeover(outcome));
  const heading = `${name} ${SIGNAL_EFFECTS[stopSignal]} (${stopSignal}, pid ${pid})`;
  const line = [heading, ...parts].join(' · ');
  if (outcome.kind !== 'takeover' || outcome.queueWait === null) return line;
  return `${line}\n${describeQueueWait(outcome.queueWait, outcome.leader)}`;
}

function explainNoTakeover(outcome: Exclude<Outcome, Takeover>): string {
  switch (outcome.kind) {
    case 'no-majority':
      return `no majority is left, so writes wait: ${outcome.obstacles}`;
    case 'leader-unknown':
      return 'the proxy does not answer, so the leader is unknown';
    case 'no-leader-yet':
      return 'there is no leader yet, so writes wait';
    case 'leader-stays':
      return 'it was not the leader; writes continue';
    case 'not-measured':
      return `${outcome.problem}; to see the leader: cluster`;
  }
}

const SIGNAL_EFFECTS: Readonly<Record<StopSignal, string>> = {
  SIGKILL: 'killed',
  SIGTERM: 'stopped',
  SIGSTOP: 'paused',
};

/** Returns how many milliseconds after `sentMs` the process exited, or null if it was paused. */
async function sendSignal(
  process: ClusterProcess,
  stopSignal: StopSignal,
  sentMs: number,
): Promise<number | null> {
  if (stopSignal === 'SIGSTOP') {
    process.pause();
    return null;
  }
  const exit = await (stopSignal === 'SIGKILL' ? process.kill() : process.stop());
  return exit.atMs - sentMs;
}

interface Measurement {
  readonly cluster: Cluster;
  readonly oldTerm: number;
  readonly isReadOnly: boolean;
  readonly sent: { readonly atMs: number; readonly wallMs: number };
  /** The time limit of the measurement. */
  readonly deadlineMs: number;
  /** The logs by the name of the process, read from before the signal. */
  readonly logs: ReadonlyMap<string, LogReader>;
  readonly client: RelevoClient;
  readonly signal: AbortSignal | undefined;
}

async function measureOutcome(measurement: Measurement): Promise<Outcome> {
  try {
    const takeover = await measureTakeover(measurement);
    return takeover ?? { kind: 'not-measured', problem: 'the measurement was stopped' };
  } catch (error) {
    if (!(error instanceof RelevoError || error instanceof ClusterError)) throw error;
    return { kind: 'not-measured', problem: error.message };
  }
}

/** Returns null if `signal` was aborted first. */
async function measureTakeover(measurement: Measurement): Promise<Takeover | null> {
  const { cluster, sent, logs, signal } = measurement;
  const [elected, firstWriteMs] = await Promise.all([
    waitForElection(measurement),
    waitForFirstWrite(measurement).then((atMs) => (atMs === null ? null : atMs - sent.atMs)),
  ]);
  if (elected === null || signal?.aborted === true) return null;

  const { leader, term, reportedMs } = elected;
  const wonAtMs = findElectionTime(logs.get(leader), term);
  const wonMs = wonAtMs === null ? reportedMs : Math.max(0, wonAtMs - sent.wallMs);
  // The proxy is polled, so it may report the election late. The leader was certainly elected before the first write.
  const electedMs = Math.min(wonMs, firstWriteMs ?? Infinity);
  const proxyLines = cluster.proxies.flatMap(({ name }) => logs.get(name)?.lines() ?? []);
  const queueWait = firstWriteMs === null ? null : findQueueWait(proxyLines, leader);
  return { kind: 'takeover', leader, term, electedMs, firstWriteMs, queueWait };
}

interface Election {
  readonly leader: string;
  readonly term: number;
  /** When the proxy reported the new leader. */
  readonly reportedMs: number;
}

async function waitForElection(measurement: Measurement): Promise<Election | null> {
  const { cluster, oldTerm, sent, deadlineMs, signal } = measurement;
  while (performance.now() < deadlineMs) {
    if (signal?.aborted === true) return null;
    const leader = await cluster.anyStatus().then(findLeader, () => null);
    if (leader !== null && leader.term > oldTerm) {
      return { leader: leader.name, term: leader.term, reportedMs: performance.now() - sent.atMs };
    }
    await pause(POLL_MS);
  }

  throw new ClusterError(
    'not-ready',
    `no new leader after ${Math.round((deadlineMs - sent.atMs) / 1_000)} s; the logs are in ${cluster.logDirectory}`,
  );
}

/** The wall-clock time at which the node logged its election; null if it did not. */
function findElectionTime(log: LogReader | undefined, wonTerm: number): number | null {
  const won = log?.lines().find(({ event, fields: { role, term } }) => {
    return event === 'role' && role === 'leader' && term === wonTerm;
  });
  return won?.timeMs ?? null;
}

/**
 * Returns when a write was acknowledged; null if `signal` was aborted first, or no write is allowed.
 * The write deletes a key that never exists, so the write goes through the log but changes nothing.
 * The loop is needed because an election may take longer than the proxy keeps a write in its queue.
 */
async function waitForFirstWrite(measurement: Measurement): Promise<number | null> {
  const { client, deadlineMs, signal, isReadOnly } = measurement;
  if (isReadOnly) return null;
  for (;;) {
    const timeoutMs = Math.max(1, Math.round(deadlineMs - performance.now()));
    try {
      await client.delete(FAILOVER_PROBE_KEY, { timeoutMs, ...(signal && { signal }) });
      return performance.now();
    } catch (error) {
      if (signal?.aborted === true) return null;
      const isRetryable = error instanceof RelevoError && error.outcome !== 'refused';
      if (hasCode(error, 'not-authenticated') || hasCode(error, 'permission-denied')) return null;
      if (!isRetryable || performance.now() > deadlineMs) throw error;
    }
    await pause(POLL_MS);
  }
}

function formatMs(ms: number): string {
  return `${Math.round(ms)} ms`;
}
