/**
 * On the host of a node or a proxy, `relevo doctor` asks each node about itself. This file puts the answers together:
 * who the members are now, and how healthy they are. `answers` always has one entry for each of `nodes`, in that order.
 */
import { matchesCluster } from '#core/identity/cluster-id.js';
import { clustersWithData } from '#core/identity/seen-clusters.js';
import type { NodeState } from '#proto/generated/relevo/v1/envelope.js';
import {
  endpointText,
  formatNodeList,
  parseNodeList,
  type NodeAddress,
  type NodeConfig,
} from '#runtime/config/index.js';
import { evaluateHealth, unknownNodeState, type ClusterView } from '#runtime/rpc/admin/admin.js';
import { viewOf, viewsOf, type Answer } from './answer.js';

export type ExpectedCluster = Pick<NodeConfig, 'clusterName' | 'nodes'>;

/** Only the state that a node has reported about itself has an incarnation, which is the id of its current run. */
export const isSelfReport = (state: NodeState | undefined): state is NodeState =>
  Boolean(state?.incarnation);

/** Returns the name of a node, if any answer has it. */
export function findName(answers: readonly Answer[], id: number): string | undefined {
  const nodes = viewsOf(answers).flatMap((view) => view.nodes);
  return nodes.find(({ state }) => state?.nodeId === id && state.name)?.state?.name;
}

/** Merges what each node reports about itself. Returns null if none answered. */
export function combineNodeViews(
  nodes: readonly NodeAddress[],
  answers: readonly Answer[],
): ClusterView | null {
  const views = viewsOf(answers);
  const [first] = views;
  if (first === undefined) return null;

  const outside = findNonMembers(nodes, answers);
  const reports = nodes.flatMap(({ id, host, port }, index) => {
    if (outside.some((node) => node.id === id)) return [];
    const selfReport = viewOf(answers[index])?.nodes.find(({ state }) => state?.nodeId === id);
    if (selfReport !== undefined) return selfReport;
    const state = unknownNodeState(id, findName(answers, id) ?? '');
    const address = endpointText(host, port);
    return { state, address, connected: false, silentMs: 0, reads: 0, writes: 0 };
  });

  const selfReports = views.flatMap(({ clusterId, nodes: known }) =>
    known.flatMap(({ state }) => (isSelfReport(state) ? { clusterId, state } : [])),
  );
  const clusters = clustersWithData(selfReports);
  const conflict = clusters.length > 1 ? { clusters } : undefined;
  const nonMembers = outside.length > 0 ? formatNodeList(outside) : undefined;
  return { ...first, ...evaluateHealth(reports), conflict, nonMembers };
}

/**
 * Returns the nodes that answer, but are not members. For example:
 * 1. NODES lists the nodes 1 to 3, and a restore makes only 1 and 2 members.
 * 2. Node 3 runs without data, and may list itself as a member. So only the nodes that serve are believed.
 * 3. Its address answers as node 3, so it is returned. If another node answered there, the mistake would be in NODES.
 */
function findNonMembers(nodes: readonly NodeAddress[], answers: readonly Answer[]): NodeAddress[] {
  const members = viewsOf(answers).flatMap((view) => (view.health.serves ? view.nodes : []));
  if (members.length === 0) return [];

  return nodes.filter(({ id }, at) => {
    const isMember = members.some(({ state }) => state?.nodeId === id);
    const view = viewOf(answers[at]);
    if (isMember || view === null) return false;

    const isAnotherNode = view.nodes.some(
      ({ state }) => isSelfReport(state) && state.nodeId !== id,
    );
    return !isAnotherNode;
  });
}

/**
 * Returns the nodes of the settings, without those that were removed and do not answer, and with the members that were
 * added. If this cluster does not answer, the function returns the nodes of the settings.
 */
export function currentNodes(
  { nodes, clusterName }: ExpectedCluster,
  answers: readonly Answer[],
): readonly NodeAddress[] {
  const view = combineNodeViews(nodes, answers);
  if (view === null || !matchesCluster(view.clusterId, clusterName)) return nodes;

  // The node with the highest commit index decides, because the leader may be a new node, which was not asked.
  const [newest] = view.nodes
    .flatMap(({ state, connected }) => (connected ? (state ?? []) : []))
    .sort((a, b) => b.commitIndex - a.commitIndex);
  const members = parseNodeList(newest?.members ?? '');
  if (members === null) return nodes;

  const has = (list: readonly NodeAddress[], node: NodeAddress): boolean =>
    list.some(({ id }) => id === node.id);
  return [
    ...nodes.filter((node, at) => has(members, node) || answers[at]?.kind !== 'failed'),
    ...members.filter((member) => !has(nodes, member)),
  ];
}
