/**
 * Describes the cluster as this proxy sees it, for `relevo cluster`, the readiness check, the metrics and the
 * dashboard. It uses only the states that the nodes have reported, so it also works during an outage.
 */
import {
  evaluateHealth,
  unknownNodeState,
  type ClusterView,
} from '../../../runtime/rpc/admin/admin.js';
import type { BackendStatus } from '../backends/backend.js';
import { failoverStatus } from '../core/metrics/failover-meter.js';
import type { RouterView } from '../core/types.js';

/** Adds to the router's view the nodes' names and addresses from the back end. `servedBy` names this proxy. */
export function clusterView(
  servedBy: string,
  backend: BackendStatus,
  { nodes, queued, lastFailover }: RouterView,
): ClusterView {
  const now = performance.now();
  const nodeViews = nodes.map(({ id, state, connected, lastMessageAt, reads, writes }) => ({
    state: state ?? unknownNodeState(id, backend.reportedName(id)),
    silentMs: lastMessageAt === null ? 0 : Math.max(0, Math.round(now - lastMessageAt)),
    address: backend.list.find((node) => node.id === id)?.address ?? '',
    connected,
    reads,
    writes,
  }));
  return {
    ...evaluateHealth(nodeViews),
    clusterId: backend.clusterId,
    queued,
    servedBy,
    clockMs: Date.now(),
    connectionProblems: backend.connectionProblems,
    ...(lastFailover && { lastFailover: failoverStatus(lastFailover, now) }),
  };
}
