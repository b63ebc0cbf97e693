/** The cluster as this proxy sees it, for `relevo cluster`, readiness, metrics and the page. */
import type { ProxyConfig } from '../../../runtime/config/index.js';
import {
  evaluateHealth,
  unknownNodeState,
  type ClusterView,
} from '../../../runtime/rpc/admin/admin.js';
import type { Backend } from '../backends/backend.js';
import { failoverStatus } from '../core/metrics/failover-meter.js';
import type { RouterView } from '../core/types.js';

export function clusterView(
  { name: servedBy }: ProxyConfig,
  known: Backend,
  { nodes, queued, lastFailover }: RouterView,
): ClusterView {
  const now = performance.now();
  const heardNodes = nodes.map(({ id, state, connected, lastMessageAt, reads, writes }) => ({
    state: state === null ? unknownNodeState(id, known.reportedName(id)) : state,
    silentMs: lastMessageAt === null ? 0 : Math.max(0, Math.round(now - lastMessageAt)),
    address: known.addressOf(id),
    connected,
    reads,
    writes,
  }));
  const { clusterId, connectionProblems } = known;
  const clockMs = Date.now();
  return {
    ...evaluateHealth(heardNodes),
    clusterId,
    queued,
    servedBy,
    clockMs,
    connectionProblems,
    ...(lastFailover && { lastFailover: failoverStatus(lastFailover, now) }),
  };
}
