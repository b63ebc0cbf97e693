/**
 * Describes the cluster as this proxy sees it, for `relevo cluster`, the readiness check, the metrics and the
 * dashboard. The view uses only the states that the nodes have reported, so it is also available during an outage.
 */
import { mergeWarnings, type CertificateWarning } from '#core/diagnostics/certificate-expiry.js';
import { evaluateHealth, unknownNodeState, type ClusterView } from '#runtime/rpc/admin/admin.js';
import type { NodeState } from '#core/envelope/frames.js';
import type { NodeReport } from '#core/identity/seen-clusters.js';
import type { BackendStatus } from './backend.js';
import { failoverStatus } from '../metrics/failover-meter.js';
import type { RouterView } from '../types.js';

/**
 * Adds to the router's view the nodes' names and addresses from the back end. `servedBy` names this proxy, and
 * `ownWarning` is about its certificates.
 */
export function clusterView(
  servedBy: string,
  backend: BackendStatus,
  { nodes, queued, lastFailover, writesLost }: RouterView,
  ownWarning: CertificateWarning | undefined,
): ClusterView {
  const now = performance.now();
  const { unusedNodes = [], conflict = [], nonMembers = '' } = backend;
  const nodeViews = nodes.map(({ id, state, connected, lastMessageAt, reads, writes }) => {
    const address = backend.list.find((node) => node.id === id)?.address ?? '';
    const unused = unusedNodes.find((node) => node.state.nodeId === id);
    if (unused !== undefined)
      return { state: unusedState(unused), silentMs: 0, address, connected: true, reads, writes };
    return {
      state: state ?? unknownNodeState(id, backend.reportedName(id)),
      silentMs: lastMessageAt === null ? 0 : Math.max(0, Math.round(now - lastMessageAt)),
      address,
      connected,
      reads,
      writes,
      clockAheadMs: backend.clockAheadMs?.(id),
    };
  });
  const servedId = nodes.some(({ connected }) => connected) ? backend.clusterId : '';
  const ofSeveralClusters = conflict.length > 0 && { conflict: { clusters: conflict, servedId } };
  // The last state of a dead node would still warn after a renewal.
  const warnings = nodes.map(({ connected, state }) =>
    connected ? state?.certificateWarning : undefined,
  );
  const { nodes: evaluated, health } = evaluateHealth(nodeViews);
  return {
    nodes: evaluated,
    health:
      writesLost === null ? health : { ...health, serves: false, failuresTolerated: 0, writesLost },
    clusterId: backend.clusterId,
    queued,
    servedBy,
    clockMs: Date.now(),
    connectionProblems: backend.connectionProblems,
    certificateWarning: mergeWarnings([...warnings, ownWarning]),
    ...ofSeveralClusters,
    ...(nonMembers !== '' && { nonMembers }),
    ...(lastFailover && { lastFailover: failoverStatus(lastFailover, now) }),
  };
}

/** Leaves out the role and the indexes, which mean nothing in the served cluster. An empty node says why it waits. */
function unusedState({ clusterId, state }: NodeReport): NodeState {
  const problemText = `it belongs to cluster ${clusterId}, which the proxy does not serve now`;
  const own = { problem: state.problem, problemText: state.problemText };
  const isWaiting = state.lastIndex === 0 && state.problem !== '';
  const problem = isWaiting ? own : { problem: 'not-served', problemText };
  return { ...unknownNodeState(state.nodeId, state.name), ...problem };
}
