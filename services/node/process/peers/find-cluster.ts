/**
 * Finds out at the start which cluster a node belongs to. A node with an empty data directory first asks the nodes in
 * the setting NODES, so that it joins their cluster instead of forming a second one.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { ConnectTimeout } from '../../../../core/failure-detector/connect-timeout.js';
import { endpointText, type NodeConfig } from '../../../../runtime/config/index.js';
import { nodeId, type Entry } from '../../../../core/raft/index.js';
import { listMembers } from '../../../../runtime/rpc/admin/admin.js';
import { isPortOpen } from '../../../../runtime/rpc/transport/port-probe.js';
import { StartRefused } from '../../../../runtime/lifecycle/index.js';
import { clusterNameOf } from '../../../../core/session/cluster-id.js';
import type { TlsIdentity } from '../../../../runtime/tls/index.js';
import type { Log } from '../../../../runtime/telemetry/index.js';
import { chooseCluster, isLaterRestore, type FoundCluster } from '../../core/cluster-choice.js';
import type { Replica } from '../../core/replica.js';

/** The first `ConnectTimeout`. It is short, because the other hosts of a new cluster may not exist yet. */
const QUERY_TIMEOUT_MS = 1_000;
/** These take 31 s together. A frozen node must not prevent the start of the others. */
const SLOW_ATTEMPTS_MAX = 5;
const RETRY_MS = 1_000;

/**
 * Asks the other nodes in NODES, with this TLS identity. If none has data, the cluster forms now from the nodes in
 * NODES. With CLUSTER_STATE=existing, it retries until one answers. Throws `StartRefused` if the cluster has
 * another name.
 */
export async function findCluster(
  config: NodeConfig,
  tlsIdentity: TlsIdentity | null,
  log: Log,
  timeoutMs = QUERY_TIMEOUT_MS,
): Promise<FoundCluster> {
  for (let attempt = 0; ; attempt += 1) {
    const found = await askNodes(config, tlsIdentity, timeoutMs);
    if (found !== null) {
      checkClusterName(config, found.clusterId);
      return found;
    }
    if (config.clusterIsNew) {
      return { clusterId: config.clusterId, voters: config.nodes.map(({ id }) => nodeId(id)) };
    }
    const message = `CLUSTER_STATE is existing, and no node in NODES has answered: ${config.nodeList}`;
    if (attempt === 0)
      log('warn', 'looks-for-its-cluster', { message: `looks for its cluster: ${message}` });
    await sleep(RETRY_MS);
  }
}

/**
 * Returns whether the others in NODES have formed a cluster without this node, which happens if it first started with a
 * different NODES, or before a restore. A node without data may then join them, because its votes never counted there.
 * Throws `StartRefused` if their cluster has another name.
 */
export async function haveOthersFormedCluster(
  config: NodeConfig,
  tlsIdentity: TlsIdentity | null,
  own: FoundCluster,
): Promise<boolean> {
  const found = await askNodes(config, tlsIdentity, QUERY_TIMEOUT_MS);
  if (found === null || found.clusterId === own.clusterId || isLaterRestore(own, found))
    return false;
  checkClusterName(config, found.clusterId);
  return true;
}

/**
 * Keeps asking the other nodes while this one runs without data. Resolves to true when one of them has a later restore,
 * and to false when this node has data, or the signal is aborted.
 */
export async function waitForRestore(
  config: NodeConfig,
  tlsIdentity: TlsIdentity | null,
  { raft, identity }: Replica,
  signal: AbortSignal,
): Promise<boolean> {
  while (true) {
    await sleep(RETRY_MS, undefined, { ref: false });
    if (signal.aborted || raft.lastIndex > 0) return false;
    const found = await askNodes(config, tlsIdentity, QUERY_TIMEOUT_MS);
    if (found !== null && isLaterRestore(found, identity)) return true;
  }
}

/**
 * Throws `StartRefused` if this node has always been a cluster of its own, but NODES lists others. It would serve
 * alone, and its operator would believe that the data is replicated. That happens when machines are cloned from an
 * image with the data of a test run.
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
  if (!wasAlwaysAlone || raft.lastIndex === 0 || config.nodes.length === 1 || !config.clusterIsNew)
    return;
  throw new StartRefused(
    `DATA_DIR ${config.dataDirectory} has the data of a cluster of one node, but NODES lists ${config.nodes.length}. To keep the data, ` +
      'set CLUSTER_STATE=existing, and add each other node with relevo member add. For a new, empty cluster, set DATA_DIR to a new directory on all nodes',
  );
}

/** Returns null if no node has data. It asks slow nodes again, because their silence does not show that. */
async function askNodes(
  { nodeId: self, nodes }: NodeConfig,
  tlsIdentity: TlsIdentity | null,
  firstTimeoutMs: number,
): Promise<FoundCluster | null> {
  const others = nodes.filter(({ id }) => id !== self);
  const timeout = new ConnectTimeout(firstTimeoutMs);
  for (let attempt = 0; attempt < SLOW_ATTEMPTS_MAX; attempt += 1) {
    const timedOut: string[] = [];
    const answers = await Promise.all(
      others.map(({ host, port }) => {
        const address = endpointText(host, port);
        return listMembers(address, tlsIdentity, timeout.ms).catch((error: unknown) => {
          if ((error as { code?: status }).code === status.DEADLINE_EXCEEDED)
            timedOut.push(address);
          return null;
        });
      }),
    );
    const found = chooseCluster(answers.filter((answer) => answer !== null));
    if (found !== null) return found;
    const areOpen = await Promise.all(timedOut.map((address) => isPortOpen(address)));
    if (!areOpen.includes(true)) break;
    timeout.record(timeout.ms);
  }
  return null;
}

function checkClusterName({ clusterName, nodeList }: NodeConfig, clusterId: string): void {
  const found = clusterNameOf(clusterId);
  if (found === clusterName) return;
  throw new StartRefused(
    `CLUSTER_NAME is ${clusterName}, and the nodes in NODES (${nodeList}) belong to cluster ${found}; correct one of them`,
  );
}
