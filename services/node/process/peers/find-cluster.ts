/**
 * Finds out which cluster a node without data belongs to. The node asks the nodes in the setting NODES at its start,
 * and again each second until it has data. `node/cluster-choice.ts` decides.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import { endpointText, type NodeConfig } from '#runtime/config/index.js';
import { nodeId, type Entry } from '#core/raft/index.js';
import { listMembers } from '#runtime/rpc/admin/admin.js';
import { isPortOpen } from '#runtime/rpc/transport/port-probe.js';
import { StartRefused } from '#runtime/lifecycle/index.js';
import { clusterNameOf } from '#core/identity/cluster-id.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import type { Log } from '#runtime/telemetry/index.js';
import {
  chooseCluster,
  clusterToEnter,
  type ClusterChoice,
  type FoundCluster,
} from '../../cluster-choice.js';
import type { Replica } from '../../replica.js';

/**
 * The initial value of the `ConnectTimeout` for a query. This timeout is short, because the other hosts of a new
 * cluster may not exist yet.
 */
const QUERY_TIMEOUT_MS = 1_000;
/**
 * The maximum number of attempts to ask a slow node. These attempts take 7 s together. A frozen node must not prevent
 * the start of the others.
 */
const SLOW_ATTEMPTS_MAX = 3;
const RETRY_MS = 1_000;

/**
 * Asks the other nodes, with this TLS identity. Returns the cluster for which the data directory must be initialised,
 * or null if the directory stays in the cluster `own`. `own` is null for a blank directory.
 * Throws `StartRefused` if the cluster has another name.
 */
export async function findCluster(
  config: NodeConfig,
  tlsIdentity: TlsIdentity | null,
  own: FoundCluster | null,
  timeoutMs = QUERY_TIMEOUT_MS,
): Promise<FoundCluster | null> {
  const choice = await askNodes(config, tlsIdentity, new ConnectTimeout(timeoutMs));
  const cluster = clusterToEnter(own, configuredCluster(config), choice);
  if (cluster !== null) checkClusterName(config, cluster.clusterId);
  return cluster;
}

/**
 * Keeps asking the other nodes while this node runs without data, and logs for which nodes it waits. Resolves to true
 * when this node belongs to another cluster, and to false when this node has data, or the signal is aborted.
 */
export async function waitForOtherCluster(
  config: NodeConfig,
  tlsIdentity: TlsIdentity | null,
  replica: Replica,
  log: Log,
  signal: AbortSignal,
): Promise<boolean> {
  const isOver = (): boolean => signal.aborted || replica.raft.lastIndex > 0;
  // The rounds share one timeout, so that the timeout can grow further on a slow network.
  const timeout = new ConnectTimeout(QUERY_TIMEOUT_MS);
  let logged: string | null = null;
  while (true) {
    await sleep(RETRY_MS, undefined, { ref: false });
    if (isOver()) return false;
    const choice = await askNodes(config, tlsIdentity, timeout);
    if (isOver()) return false;
    if (clusterToEnter(replica.identity, configuredCluster(config), choice) !== null) return true;
    const message =
      choice.kind === 'several' ? describeSeveral(choice.clusterIds) : replica.founding.wait;
    if (message !== null && message !== logged)
      log(choice.kind === 'several' ? 'warn' : 'info', 'waits-for-its-cluster', { message });
    logged = message;
  }
}

function describeSeveral(clusterIds: readonly string[]): string {
  return (
    `has no data, and waits: the nodes of NODES have the data of different clusters, ${clusterIds.join(' and ')}. ` +
    '`relevo doctor` compares them, and says how to end one'
  );
}

function configuredCluster({ clusterId, nodes }: NodeConfig): FoundCluster {
  return { clusterId, voters: nodes.map(({ id }) => nodeId(id)) };
}

/**
 * Throws `StartRefused` if this node has always been a cluster of its own, but NODES lists other nodes. The node would
 * serve alone, and its operator would believe that the data is replicated. That happens when machines are cloned from
 * an image with the data of a test run.
 */
export function refuseSingleNodeData(
  config: NodeConfig,
  { raft, store, identity }: Replica,
  entries: readonly Entry[],
): void {
  const wasAlwaysAlone =
    identity.voters.every((node) => node === config.nodeId) &&
    store.highestMember === 0 &&
    entries.every(({ body }) => body.kind !== 'membership');
  if (!wasAlwaysAlone || raft.lastIndex === 0 || config.nodes.length === 1 || config.mustJoin)
    return;
  throw new StartRefused(
    `DATA_DIR ${config.dataDirectory} has the data of a cluster of one node, but NODES lists ${config.nodes.length}. To keep the data, ` +
      'set CLUSTER_STATE=existing, and add each other node with relevo member add. For a new, empty cluster, set DATA_DIR to a new directory on all nodes',
  );
}

/** Asks the other nodes for their cluster. Slow nodes may have data, so they are asked again with a longer timeout. */
async function askNodes(
  config: NodeConfig,
  tlsIdentity: TlsIdentity | null,
  timeout: ConnectTimeout,
): Promise<ClusterChoice> {
  const addresses = config.nodes
    .filter(({ id }) => id !== config.nodeId)
    .map(({ host, port }) => endpointText(host, port));
  for (let attempt = 1; ; attempt += 1) {
    const timedOut: string[] = [];
    const answers = await Promise.all(
      addresses.map((address) =>
        listMembers(address, tlsIdentity, timeout.ms).catch((error: unknown) => {
          if ((error as { code?: status }).code === status.DEADLINE_EXCEEDED)
            timedOut.push(address);
          return null;
        }),
      ),
    );
    const areOpen = await Promise.all(timedOut.map((address) => isPortOpen(address)));
    const isAnySlow = areOpen.includes(true);
    if (isAnySlow) timeout.record(timeout.ms);
    if (!isAnySlow || attempt === SLOW_ATTEMPTS_MAX)
      return chooseCluster(configuredCluster(config), answers);
  }
}

function checkClusterName({ clusterName, nodeList }: NodeConfig, clusterId: string): void {
  const found = clusterNameOf(clusterId);
  if (found === clusterName) return;
  throw new StartRefused(
    `CLUSTER_NAME is ${clusterName}, and the nodes in NODES (${nodeList}) belong to cluster ${found}; correct one of them`,
  );
}
