/**
 * Interprets the connection problems in the status of a cluster. The commands use this file to explain why the cluster
 * is unavailable, and to decide whether waiting can help. The flag `isMisconfigured` of a problem means a
 * misconfiguration, as opposed to a node that may only be down.
 */
import type { NodeView } from '#proto/generated/relevo/v1/admin.js';
import type { ClusterView } from '#runtime/rpc/admin/cluster-health.js';
import type { Service } from './services.js';

/**
 * Returns one sentence for each cause, such as `ada and cy cannot connect to bob: ...`. `launched` are the processes of
 * a launcher. If one of them does not run, that fact replaces the guesses about its address.
 */
export function connectionCauses(
  view: ClusterView,
  launched: readonly Service[] = [],
): readonly string[] {
  const down = launched.filter(({ node, state }) => node !== null && state !== 'running');
  const proxyProblems = view.connectionProblems?.problems ?? [];
  const nodeName = (id: number): string =>
    view.nodes.find(({ state }) => state?.nodeId === id)?.state?.name || `node ${id}`;
  const callersByCause = new Map<string, string[]>();
  const add = (caller: string, node: number, text: string): void => {
    if (down.some((service) => service.node?.id === node)) return;
    const cause = `cannot connect to ${nodeName(node)}: ${text}`;
    callersByCause.set(cause, [...(callersByCause.get(cause) ?? []), caller]);
  };
  for (const { node, text } of proxyProblems) add('the proxy', node, text);
  for (const from of view.nodes) {
    for (const { node, text, isMisconfigured } of reportedProblems(from)) {
      // If the target only seems to be down and the proxy already reports that, do not repeat the problem for every
      // other node.
      if (!isMisconfigured && proxyProblems.some((each) => each.node === node)) continue;
      add(nodeName(idOf(from)), node, text);
    }
  }
  return [
    ...down.map((service) => `${service.name}: ${explainDownProcess(service)}`),
    ...[...callersByCause].map(([cause, names]) => `${names.join(' and ')} ${cause}`),
  ];
}

/** Says how to bring back a process of the launcher that is paused or has ended. */
export function explainDownProcess({ name, state }: Service): string {
  return state === 'paused'
    ? `its process is paused; type: resume ${name}`
    : `its process has ended; type: start ${name}`;
}

/**
 * Returns true if connection problems make the cluster unavailable, and an election cannot help: no reachable node has
 * connections in both directions with a majority of the voters, counting itself.
 */
export function isPartitioned(view: ClusterView): boolean {
  const { nodes, health } = view;
  if (health.serves || connectionCauses(view).length === 0) return false;
  const cannotReach = (from: NodeView, to: NodeView): boolean =>
    reportedProblems(from).some(({ node }) => node === idOf(to));
  const countReachable = (source: NodeView): number =>
    nodes.filter((other) => !cannotReach(source, other) && !cannotReach(other, source)).length;
  return !nodes.some((node) => node.connected && countReachable(node) > health.voters / 2);
}

/**
 * Returns true if some node has stopped responding, and no misconfiguration explains it. That node may be restarting.
 */
export function mayNodeBeRestarting({ nodes, connectionProblems }: ClusterView): boolean {
  const misconfigurations = (connectionProblems?.problems ?? []).filter(
    (each) => each.isMisconfigured,
  );
  return nodes.some((view) => {
    // `silentMs` is the time since the node's last message. A proxy reports 0 for a node that has never responded.
    const hasStopped = view.connected ? view.problem === 'silent' : view.silentMs > 0;
    return hasStopped && !misconfigurations.some(({ node }) => node === idOf(view));
  });
}

const UNKNOWN_NODE_ID = 0;
const idOf = ({ state }: NodeView): number => state?.nodeId ?? UNKNOWN_NODE_ID;

/**
 * Returns the connection problems that a node reports. The report of a disconnected node is out of
 * date, and is ignored.
 */
const reportedProblems = ({ connected, state }: NodeView) =>
  connected ? (state?.connectionProblems?.problems ?? []) : [];
