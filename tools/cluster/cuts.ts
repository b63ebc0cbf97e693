/** Finds the links that the user has cut, so that a command does not wait for a leader that nobody can elect. */
import { once } from 'node:events';
import type { NodeReport } from '#proto/generated/relevo/v1/observe.js';
import { NodeObserver } from '#runtime/rpc/admin/observer.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import { loadIdentity, toTlsProfile } from '#library/tls.js';
import type { Cluster, ClusterNode } from './cluster.js';
import type { Cut } from './majority.js';

const REPORT_TIMEOUT_MS = 2_000;

/** For each node, the peers from which the prompt has cut it off. These peers drop their messages to that node. */
export const cutOffFrom = new WeakMap<ClusterNode, Set<ClusterNode>>();

/**
 * Returns each link that is cut in at least one direction. It asks the nodes, because the dashboard cuts and heals
 * links too. If a node is paused, or needs a login, the notes of the prompt count instead.
 */
export async function readCuts({ nodes, tlsDirectory: directory }: Cluster): Promise<Cut[]> {
  const alive = nodes.filter(({ process }) => process.state !== 'stopped');
  const identity = directory === undefined ? null : loadIdentity(toTlsProfile({ directory }));
  const answers = await Promise.all(alive.map((node) => askForCuts(node, identity)));
  identity?.close();
  const drops = (from: ClusterNode, to: ClusterNode): boolean =>
    answers[alive.indexOf(from)]?.includes(to.id) ?? cutOffFrom.get(to)?.has(from) ?? false;
  return alive.flatMap((a, at) =>
    alive
      .slice(at + 1)
      .filter((b) => drops(a, b) || drops(b, a))
      .map((b): Cut => [a.name, b.name]),
  );
}

/** Returns the ids of the peers to which the node sends nothing, or null if it does not answer. */
async function askForCuts(
  { address, process }: ClusterNode,
  identity: TlsIdentity | null,
): Promise<readonly number[] | null> {
  if (process.state !== 'running') return null;
  const observer = new NodeObserver(address, identity);
  // The cancellation below arrives as an error.
  const reports = observer.observe().on('error', () => undefined);
  try {
    const signal = AbortSignal.timeout(REPORT_TIMEOUT_MS);
    const [report] = (await once(reports, 'data', { signal })) as [NodeReport];
    return report.cutTo;
  } catch {
    return null;
  } finally {
    reports.cancel();
    observer.close();
  }
}
