/**
 * Interprets the connection problems in the status of a cluster. The commands use it to explain why the cluster is
 * unavailable, and to decide whether waiting can help.
 */
import type { NodeView } from '../../../proto/generated/relevo/v1/admin.js';
import type { ClusterView } from './cluster-health.js';

/** Returns one sentence for each cause, such as `ada and cy cannot connect to bob: ...`. */
export function connectionCauses(view: ClusterView): readonly string[] {
  const proxyProblems = view.connectionProblems?.problems ?? [];
  const nodeName = (id: number): string =>
    view.nodes.find(({ state }) => state?.nodeId === id)?.state?.name || `node ${id}`;
  const callers = new Map<string, string[]>();
  const add = (caller: string, node: number, text: string): void => {
    const cause = `cannot connect to ${nodeName(node)}: ${text}`;
    callers.set(cause, [...(callers.get(cause) ?? []), caller]);
  };
  for (const { node, text } of proxyProblems) add('the proxy', node, text);
  for (const from of view.nodes) {
    for (const { node, text, isMistake } of reportedProblems(from)) {
      // For a node that seems down, the sentence of the proxy is enough.
      if (!isMistake && proxyProblems.some((each) => each.node === node)) continue;
      add(nodeName(idOf(from)), node, text);
    }
  }
  return [...callers].map(([cause, names]) => `${names.join(' and ')} ${cause}`);
}

/**
 * True if no election can help: no node that the answering process reaches is connected to a majority. Two nodes need a
 * connection in each direction.
 */
export function isCutOff(view: ClusterView): boolean {
  const { nodes, health } = view;
  if (health.serves || connectionCauses(view).length === 0) return false;
  const cannotReach = (from: NodeView, to: NodeView): boolean =>
    reportedProblems(from).some(({ node }) => node === idOf(to));
  const countReachable = (source: NodeView): number =>
    nodes.filter((other) => !cannotReach(source, other) && !cannotReach(other, source)).length;
  return !nodes.some((node) => node.connected && countReachable(node) > health.voters / 2);
}

/** True if a node has answered before, and now seems only to be down. It may be restarting, so waiting may help. */
export function mayComeBack({ nodes, connectionProblems }: ClusterView): boolean {
  const mistakes = (connectionProblems?.problems ?? []).filter(({ isMistake }) => isMistake);
  return nodes.some((view) => {
    const isGone = view.connected ? view.problem === 'silent' : view.silentMs > 0;
    return isGone && !mistakes.some(({ node }) => node === idOf(view));
  });
}

const idOf = ({ state }: NodeView): number => state?.nodeId ?? 0;

/** Returns the connection problems that a node reports. The report of a disconnected node is out of date, and is ignored. */
const reportedProblems = ({ connected, state }: NodeView) =>
  connected ? (state?.connectionProblems?.problems ?? []) : [];
