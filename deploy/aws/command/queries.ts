/** Asks a cluster about its health and the user's rights, by running `relevo` on one of its hosts. */
import type { Cluster } from './cluster.js';
import { Failure } from './terminal.js';

/** Exit statuses of `relevo`: the cluster has refused the request; it accepts writes, but a node is not healthy. */
const REFUSED = 2;
const DEGRADED = [5, 6];

interface Health {
  /** A degraded cluster accepts writes, but has a node that is not healthy. */
  readonly state: 'healthy' | 'degraded' | 'down';
  /** The text for the user. */
  readonly report: string;
}

/**
 * Rejects with a `Failure` if the cluster has users, and RELEVO_USER lacks the role root. Any other failure, such as an
 * outage, says nothing about the user, and passes.
 */
export async function requireRoot(cluster: Cluster): Promise<void> {
  const { status, err } = await cluster.run(cluster.client, 'relevo user list');
  const isRefused = status === REFUSED;
  // Only a wrong login is refused. A user without the role gets an incomplete list, and `relevo` adds the note
  // "only users with the role root see all users".
  const lacksRole = err.includes('role root');
  if (!isRefused && !lacksRole) return;

  throw new Failure(
    `${isRefused ? err : ''}This needs a user with the role root. Run \`export RELEVO_USER=root:PASSWORD\` with your password, and repeat the command.`,
  );
}

export async function readHealth(cluster: Cluster): Promise<Health> {
  if (!cluster.plan.hosts.some((host) => cluster.isRunning(host)))
    return { state: 'down', report: '' };

  // This needs no login, and a wrong one must not look like an outage.
  const { status, out, err } = await cluster.run(
    cluster.client,
    'env -u RELEVO_USER relevo cluster',
  );
  const report = `${out}${err}`;
  if (status === 0) return { state: 'healthy', report };
  return { state: DEGRADED.includes(status) ? 'degraded' : 'down', report };
}

/**
 * Whether the node with this id is healthy and may vote. A cluster can be healthy while the node is a
 * learner, or no member.
 */
export async function isHealthyVoter(cluster: Cluster, id: number): Promise<boolean> {
  const { out } = await cluster.run(cluster.client, 'env -u RELEVO_USER relevo cluster -o json');
  const { nodes = [] } = JSON.parse(out || '{}') as {
    nodes?: { counts: boolean; state?: { nodeId: number } }[];
  };
  return nodes.some(({ counts, state }) => counts && state?.nodeId === id);
}
