/**
 * What `relevo cluster` and `relevo doctor` advise if the proxy is gone, or if the nodes belong to several clusters,
 * or wait for other nodes.
 */
import { formatTime } from '#core/kv/index.js';
import type { NodeState } from '#core/envelope/frames.js';
import { hasLeader, nameCluster, type SeenCluster } from '#core/identity/seen-clusters.js';
import type { ClusterConflict } from '#proto/generated/relevo/v1/admin.js';
import { parseNodeList } from '#runtime/config/index.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import type { Invocation } from '../invocation.js';
import { explainDownProcess } from './connection-causes.js';

const RUNBOOK = 'docs/runbooks.md#quorum-lost';

/**
 * Returns the lines that compare the clusters, and say how to end each cluster. The text recommends no cluster: only
 * the operator knows which should stay.
 */
export function describeConflict({ clusters, servedId }: ClusterConflict): string[] {
  const served = servedId === undefined ? '' : `, and the proxy serves ${servedId || 'none'}`;
  return [
    `the nodes belong to ${clusters.length} different clusters${served}. Decide which one stays, and end only the other:`,
    ...clusters.flatMap((cluster) => [
      `  cluster ${nameCluster(cluster)}: ${describeData(cluster)}`,
      ...cluster.nodes.map((node) => `    to end it, stop ${node.name}: ${stopCommand(node)}`),
    ]),
    '  Then rename the data directories of the stopped nodes, and keep them. You can start these nodes again, empty.',
    '  Restart each proxy that has served the stopped cluster. See docs/runbooks.md#two-clusters',
  ];
}

function describeData(cluster: SeenCluster): string {
  const [newest] = [...cluster.nodes].sort((a, b) => b.appliedIndex - a.appliedIndex);
  if (newest === undefined) return 'the proxy has served it, and waits for its nodes';
  const { keys = 0, lastWriteMs } = newest;
  const lastWrite =
    lastWriteMs === undefined
      ? 'no write since its restore or last compaction'
      : `last write ${formatTime(lastWriteMs)}`;
  return `${keys} keys, ${lastWrite}, ${hasLeader(cluster) ? 'has a' : 'no'} leader`;
}

/** The data directory shows how the node was started. systemd and Docker would start a killed process again. */
function stopCommand({ nodeId, name, members, dataDirectory, processId }: NodeState): string {
  if (dataDirectory === `/data/${name}`) return `docker compose stop ${name}`;
  const host = parseNodeList(members)?.find(({ id }) => id === nodeId)?.host ?? 'its host';
  const isInstalled = dataDirectory === '/var/lib/relevo/data';
  return `on ${host}, run: ${isInstalled ? 'sudo systemctl disable --now relevo-node' : `kill ${processId}`}`;
}

/** Says what to do about a proxy that is gone. */
export function adviseOnProxy({ settings, launcher }: Invocation): string {
  const proxy = launcher?.services().all.find(({ address }) => address === settings.endpoints[0]);
  if (proxy !== undefined && proxy.state !== 'running') return explainDownProcess(proxy);

  const isAddressKnown = settings.areEndpointsGiven || settings.clusterId !== null;
  const remedy = isAddressKnown
    ? 'clients of etcd and the dashboard need one'
    : 'if it runs on another host, set RELEVO_ENDPOINTS to its address';
  return `${remedy}. To bring it back, see docs/runbooks.md#proxy-lost`;
}

/** Says what to do for a cluster that does not serve. Its running nodes have a problem too, but need no repair. */
export function adviseOnOutage({ nodes, health }: ClusterView): string {
  if (health.writesLost !== undefined) return health.writesLost;
  const missing = nodes.filter(({ problem }) => problem === 'unreachable' || problem === 'silent');
  if (missing.length === 0) return `keep all data directories, and see ${RUNBOOK}`;
  const names = missing.map(({ state, address }) =>
    state?.name ? `${state.name} (${address})` : `the node at ${address}`,
  );
  return `start ${names.join(' and ')}: the others wait for that. If the data cannot come back, see ${RUNBOOK}`;
}
