/**
 * Describes the cluster as this proxy sees it, for `relevo cluster`, the readiness check, the metrics and the
 * dashboard. It uses only the states that the nodes have reported, so it also works during an outage.
 */
import type { ProxyConfig } from '../../../runtime/config/index.js';
import {
  evaluateHealth,
  unknownNodeState,
  type ClusterView,
} from '../../../runtime/rpc/admin/admin.js';
import type { BackendStatus } from '../backends/backend.js';
import { failoverStatus } from '../core/metrics/failover-meter.js';
import type { RouterView } from '../core/types.js';

/** Combines the router's view of the nodes with their names and addresses from the back end. */
export function clusterView(
  { name: servedBy }: ProxyConfig,
  backend: BackendStatus,
  { nodes, queued, lastFailover }: RouterView,
): ClusterView {
  const now = performance.now();
  const nodeViews = nodes.map(({ id, state, connected, lastMessageAt, reads, writes }) => ({
    state: state === null ? unknownNodeState(id, backend.reportedName(id)) : state,
    silentMs: lastMessageAt === null ? 0 : Math.max(0, Math.round(now - lastMessageAt)),
    address: backend.list.find((node) => node.id === id)?.address ?? '',
    connected,
    reads,
    writes,
  }));
  const { clusterId, connectionProblems } = backend;
  const clockMs = Date.now();
  return {
    ...evaluateHealth(nodeViews),
    clusterId,
    queued,
    servedBy,
    clockMs,
    connectionProblems,
    ...(lastFailover && { lastFailover: failoverStatus(lastFailover, now) }),
  };
}
