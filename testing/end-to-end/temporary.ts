/**
 * Real clusters in temporary directories. Tests get them through fixture.ts. This part needs no Jest,
 * so programs can use it too.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import type { ConnectOptions, Relevo } from '#library/index.js';
import {
  Cluster,
  until,
  type ClusterOptions,
  type ClusterProcess,
  type PortRange,
} from '#tools/cluster/index.js';
import { NODE_COMPILE_CACHE } from './compile-cache.js';

export interface TemporaryOptions extends Omit<ClusterOptions, 'dataDirectory' | 'ports'> {
  /**
   * The default is `quick`. The `shipped` timers adapt to the network, and a busy host may change
   * their leader at any time.
   */
  readonly timers?: 'quick' | 'shipped';
}

/** What a test works with. */
export interface Temporary {
  readonly cluster: Cluster;
  /**
   * A client of the node with this name. The default is the proxies, or else the first node.
   * It is closed when the test ends.
   */
  readonly connect: (node?: string, options?: ConnectOptions) => Promise<Relevo>;
}

const FIRST_LEADER_MS_MAX = 3_000;

/** Short, so that tests do not wait long for elections, but long enough for a busy machine. */
const QUICK: TemporaryOptions = {
  electionTimeout: '300-600ms',
  environment: { HEARTBEAT: '50ms' },
};

/**
 * Ports for one cluster. Tests run in several processes, and each may have several clusters. The port of a stopped node
 * looks free to other tests. So each test process has its own range, and its clusters use the parts of that range in
 * turn. The part of a cluster that still exists is skipped.
 */
export function portsOfCluster(): PortRange {
  const worker = Number(process.env['JEST_WORKER_ID'] ?? 0) % WORKERS;
  const part = clustersMade % PARTS;
  clustersMade += 1;
  const first = FIRST_PORT + (worker * PARTS + part) * PORTS_OF_CLUSTER;
  const isInUse = [...firstPortsInUse.values()].includes(first);
  return isInUse ? portsOfCluster() : { first, end: first + PORTS_OF_CLUSTER };
}

let clustersMade = 0;
const firstPortsInUse = new Map<Cluster, number>();

/** No range begins with a port that `fetch` blocks, such as 6000. */
const FIRST_PORT = 5_001;
const PORTS_OF_CLUSTER = 40;
/** All ranges end below the random ports of tools/cluster/ports.ts. */
const PARTS = 12;
const WORKERS = 7;

const CLOSE_MS_MAX = 1_000;

/** Returns a cluster of which no process runs yet. End it with `removeCluster`. */
export async function createCluster({
  timers = 'quick',
  ...options
}: TemporaryOptions): Promise<Cluster> {
  const defaults = timers === 'quick' ? QUICK : {};
  const ports = portsOfCluster();
  const cluster = await Cluster.create({
    ...defaults,
    ...options,
    environment: { NODE_COMPILE_CACHE, ...defaults.environment, ...options.environment },
    dataDirectory: mkdtempSync(join(tmpdir(), 'relevo-test-')),
    ports,
  });
  firstPortsInUse.set(cluster, ports.first);
  return cluster;
}

/** Starts all processes, and waits until the cluster is ready. */
export async function startCluster(cluster: Cluster, options: TemporaryOptions): Promise<void> {
  await cluster.startAll();
  await cluster.waitUntilReady();
  if (options.hasInitialLeader !== false) await awaitFirstLeader(cluster);
  if (cluster.proxies.length > 0) await untilRecorded(cluster);
}

/** Kills the processes, which is faster than a clean stop, and removes their files. */
export async function removeCluster(cluster: Cluster): Promise<void> {
  const processes = [...cluster.nodes, ...cluster.proxies].map((one) => one.process);
  const running = processes.filter((process) => process.state !== 'stopped');
  await Promise.all(running.map((process) => process.kill()));
  await cluster.stopAll();
  rmSync(cluster.dataDirectory, { recursive: true, force: true });
  firstPortsInUse.delete(cluster);
}

/** `close` closes all clients that `connect` has made. */
export function clientsOf(cluster: Cluster): Pick<Temporary, 'connect'> & {
  readonly close: () => Promise<unknown>;
} {
  const clients: Relevo[] = [];
  const defaultNode = cluster.proxies.length === 0 ? cluster.nodes[0]?.name : undefined;
  return {
    connect: async (node = defaultNode, settings = {}) => {
      const to = node === undefined ? cluster.connect(settings) : cluster.connectTo(node, settings);
      const client = await to;
      clients.push(client);
      return client;
    },
    close: () => Promise.all(clients.map((client) => client.close(CLOSE_MS_MAX))),
  };
}

/** Runs `body` with a cluster that is ready. */
export async function withCluster(
  options: TemporaryOptions,
  body: (temporary: Temporary) => Promise<void>,
): Promise<void> {
  const cluster = await createCluster(options);
  const { connect, close } = clientsOf(cluster);
  try {
    await startCluster(cluster, options);
    await body({ cluster, connect });
  } finally {
    await close();
    await removeCluster(cluster);
  }
}

/**
 * If another node wins the first election, the first node asks it for the leadership. That must not surprise a test.
 * The node gives up after a few attempts, so this does too.
 */
async function awaitFirstLeader(cluster: Cluster): Promise<void> {
  const first = cluster.nodes[0]?.name;
  const giveUpAt = performance.now() + FIRST_LEADER_MS_MAX;
  const isSettled = async (): Promise<boolean> =>
    performance.now() > giveUpAt || (await cluster.leader().catch(() => first)) === first;
  if (await isSettled()) return;
  await until('the first node leads', isSettled);
  await cluster.waitUntilReady();
}

/** Waits until the proxy knows a leader, and returns its name. */
export async function leaderOf(cluster: Cluster): Promise<string> {
  const leaders: string[] = [];
  await until('there is a leader', async () => {
    const leader = await cluster.leader().catch(() => null);
    if (leader !== null) leaders.push(leader);
    return leader !== null;
  });
  return leaders.join();
}

export async function followersOf(cluster: Cluster): Promise<readonly string[]> {
  const leader = await leaderOf(cluster);
  return cluster.nodes.map((node) => node.name).filter((name) => name !== leader);
}

/**
 * Waits until the log has the name and the data directory of each node, which is a moment after the cluster is ready.
 * Only then is a wiped disk noticed, and only then do messages name a dead node.
 */
export function untilRecorded(cluster: Cluster): Promise<void> {
  return until('all members are recorded', async () => {
    const { members } = await cluster.admin.members(10_000);
    return members.every(({ name }) => name !== '');
  });
}

/** Waits until a process answers on its HTTP port. It may have no leader yet. Rejects if it has exited. */
export async function untilLive(cluster: Cluster, name: string): Promise<void> {
  const process = [...cluster.nodes, ...cluster.proxies].find((one) => one.name === name);
  if (process === undefined) throw new Error(`there is no process named ${name}`);
  await until(`${name} is live`, async () => {
    if (process.process.died) throw new Error(`${name} ended: ${lastLines(process.process)}`);
    const answer = await fetch(`http://127.0.0.1:${process.httpPort}/livez`).catch(() => null);
    return answer?.ok === true;
  });
}

const lastLines = ({ settings }: ClusterProcess): string =>
  readFileSync(settings.logFile, 'utf8').slice(-2_000);

export { until };
