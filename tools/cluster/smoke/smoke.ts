/**
 * The smoke test kills the leader while `relevo probe` writes, and then compares the files of the nodes. The probe
 * decides whether a write failed, was lost, or was applied twice.
 */
import { Connections } from '#services/client/cli/connections.js';
import {
  loadCommands,
  ExitCode,
  settingsForEndpoints,
  terminalEnvironment,
} from '#services/client/cli/index.js';
import { runLine } from '#services/client/cli/prompt/run-line.js';
import type { RelevoClient } from '#library/index.js';
import { Cluster, type ClusterOptions } from '../cluster.js';
import { ClusterError } from '../error.js';
import { describeEnd, endNode } from '../failover.js';
import { poll } from '#runtime/timers/poll.js';
import { waitForEqualFiles } from './data-equality.js';

type Log = (line: string) => void;

const PREFIX = 'smoke/';
/** The probe makes this many writes before the kill, and again after it. */
const WRITES_PER_PHASE = 50;
const REQUEST_MS_MAX = 30_000;
const EQUAL_FILES_MS_MAX = 15_000;

/** Starts a cluster, runs `checkFailover`, and stops the cluster. */
export async function smoke(options: ClusterOptions, log: Log): Promise<string[]> {
  log('starting the cluster');
  // The last check needs a snapshot, however much the probe has written.
  const environment = { ...options.environment, QUIET_SNAPSHOT: '2s' };
  const cluster = await Cluster.start({ ...options, environment });
  try {
    return await checkFailover(cluster, log);
  } finally {
    log('stopping the cluster');
    await cluster.stopAll();
  }
}

/** Returns the reasons for a failure, or none if the test has passed. Rejects if the cluster stops serving. */
export async function checkFailover(cluster: Cluster, log: Log): Promise<string[]> {
  const client = await cluster.connect({ name: 'smoke', timeoutMs: REQUEST_MS_MAX });
  try {
    const stop = new AbortController();
    const [exit] = await Promise.all([
      runProbe(cluster, stop.signal, log),
      killAndRestartLeader(cluster, client, log).finally(() => stop.abort()),
    ]);
    const reasons =
      exit === ExitCode.ok ? [] : [`the probe has the exit code ${exit}; see its lines above`];
    return [...reasons, ...(await checkFiles(cluster, client, log))];
  } finally {
    await client.close();
  }
}

/** Runs `relevo probe` until the signal, and returns its exit code. */
async function runProbe(cluster: Cluster, signal: AbortSignal, log: Log): Promise<ExitCode> {
  const write = (data: string | Uint8Array): void => {
    for (const line of Buffer.from(data).toString().split('\n')) if (line !== '') log(line);
  };
  const output = { write, isTerminal: false, columns: 80 };
  // The user's variables and .env may describe another cluster.
  const { environment, dataDirectory: directory } = cluster;
  const cli = { ...terminalEnvironment(), environment, directory, stdout: output, stderr: output };
  const settings = settingsForEndpoints(cluster.endpoints, cli, cluster.tlsDirectory);
  const connections = new Connections(cli);
  const line = `probe --prefix ${PREFIX} --rate 1000 --timeout ${REQUEST_MS_MAX}ms`;
  try {
    return await runLine(line, {
      cli,
      settings,
      connections,
      commands: await loadCommands(),
      signal,
    });
  } finally {
    await connections.close();
  }
}

async function killAndRestartLeader(
  cluster: Cluster,
  client: RelevoClient,
  log: Log,
): Promise<void> {
  await waitForWrites(cluster, client);
  const leader = await cluster.leader(cluster.failoverTimeoutMs);
  if (leader === null)
    throw new ClusterError(
      'not-ready',
      `there is no leader; the logs are in ${cluster.logDirectory}`,
    );
  const end = await endNode(cluster, leader, 'SIGKILL', () => Promise.resolve(client));
  for (const line of describeEnd(end).split('\n')) log(line);
  const majorityLeft = end.outcome.kind !== 'no-majority';
  // Without a majority, the writes continue only when the killed node is back.
  if (majorityLeft) await waitForWrites(cluster, client);
  await cluster.start(leader);
  await cluster.waitUntilReady();
  log(`${leader} is back`);
  if (!majorityLeft) await waitForWrites(cluster, client);
}

/** Each write of the probe adds one revision. A slow host may take any time, while the writes continue. */
async function waitForWrites(cluster: Cluster, client: RelevoClient): Promise<void> {
  let { revision } = await client.getWithMeta(PREFIX);
  const wanted = revision + WRITES_PER_PHASE;
  const readNewer = async (): Promise<number | null> => {
    const now = await client.getWithMeta(PREFIX);
    return now.revision > revision ? now.revision : null;
  };
  while (revision < wanted) {
    const newer = await poll(REQUEST_MS_MAX, readNewer);
    if (newer === null)
      throw new ClusterError(
        'not-ready',
        `no write succeeded for ${REQUEST_MS_MAX / 1_000} s; the logs are in ${cluster.logDirectory}`,
      );
    revision = newer;
  }
}

/** Returns the reason for a failure, if there is one. */
async function checkFiles(cluster: Cluster, client: RelevoClient, log: Log): Promise<string[]> {
  // A snapshot with this key is newer than all writes of the probe.
  const lastKey = `${PREFIX}end-${Date.now()}`;
  await client.put(lastKey, '');
  log('waiting for equal snapshots');
  const comparison = await waitForEqualFiles(cluster.nodes, [lastKey], EQUAL_FILES_MS_MAX);
  if (comparison.equal === null) return [`the snapshots are not equal: ${comparison.found}`];
  const { path, size, sha256 } = comparison.equal;
  log(`${path} is equal on all nodes: ${size} bytes, SHA-256 ${sha256}`);
  return [];
}
