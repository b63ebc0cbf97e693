/**
 * Sorts the nodes that answer into clusters. After a restore or a recovery, the nodes in NODES may belong to several
 * clusters. Proxies and `relevo doctor` find these clusters in the same way.
 *
 * Two values identify a cluster. The *id* is chosen when the cluster forms, and a restore makes a new id. The *origin*
 * is a number that also changes when the cluster is wiped. A node reports the origin 0 until it has applied its first
 * entries.
 */
import { NodeRole, type NodeState } from '../envelope/frames.js';

/** What a node says about itself. */
export interface NodeReport {
  readonly clusterId: string;
  readonly state: NodeState;
}

/** The nodes of one cluster that answer (admin.proto, SeenCluster). */
export interface SeenCluster {
  readonly id: string;
  readonly origin: number;
  readonly nodes: NodeState[];
}

/** Returns the clusters of these nodes. A node without an origin counts for the first cluster with its id. */
export function groupByCluster(reports: readonly NodeReport[]): SeenCluster[] {
  const clusters: SeenCluster[] = [];
  const withOriginFirst = [
    ...reports.filter(({ state }) => state.origin),
    ...reports.filter(({ state }) => !state.origin),
  ];
  for (const { clusterId: id, state } of withOriginFirst) {
    const { origin = 0 } = state;
    const known = clusters.find((each) => each.id === id && [0, each.origin].includes(origin));
    if (known === undefined) clusters.push({ id, origin, nodes: [state] });
    else known.nodes.push(state);
  }
  return clusters;
}

/** Groups the nodes that have data. An empty node belongs to none of two clusters, whatever its id. */
export function clustersWithData(reports: readonly NodeReport[]): SeenCluster[] {
  return groupByCluster(reports.filter(({ state }) => state.lastIndex > 0));
}

/** Empty nodes have the id that their settings give, but they are no cluster yet. */
export function hasData({ nodes }: SeenCluster): boolean {
  return nodes.some(({ lastIndex }) => lastIndex > 0);
}

/** Only a node with an origin counts, because any other node may follow the leader of another cluster. */
export function hasLeader({ nodes }: SeenCluster): boolean {
  return nodes.some(({ leader, origin = 0 }) => leader !== 0 && origin !== 0);
}

/** Whether the cluster has a leader, or will soon have a leader, because a majority of its voters answers with data. */
export function canLead(cluster: SeenCluster): boolean {
  const voters = cluster.nodes.filter(
    ({ role, lastIndex }) => role !== NodeRole.learner && lastIndex > 0,
  );
  return hasLeader(cluster) || voters.some((node) => 2 * voters.length > node.voters);
}

/** For example `relevo-1f2e3d4c (ada, bob)`. */
export function nameCluster({ id, nodes }: SeenCluster): string {
  return `${id} (${nodes.map(({ name }) => name).join(', ') || 'no node answers'})`;
}
