/** Tells a person which node has answered, and in which role. An answer has only the node's id. */
import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import { reportedServices } from '../cluster/services.js';
import type { Invocation } from '../invocation.js';

/** How long a finished answer waits for the status, if only the status has the node's name. */
const NAME_TIMEOUT_MS = 1_000;
/** A launcher knows the names. The role alone is not worth a delay that a person notices. */
const ROLE_TIMEOUT_MS = 100;

const ROLES: Readonly<Record<number, string>> = {
  [NodeRole.NODE_ROLE_LEADER]: 'leader',
  [NodeRole.NODE_ROLE_FOLLOWER]: 'follower',
  [NodeRole.NODE_ROLE_LEARNER]: 'learner',
};

/**
 * Returns a suffix such as ` (from follower bob)` on a terminal. Otherwise it returns nothing, and sends no request. It
 * never fails, because the command has succeeded: without a name, the suffix shows the node's id.
 */
export async function formatSource(
  invocation: Invocation,
  { servedBy }: { readonly servedBy: number | readonly number[] },
  ...details: string[]
): Promise<string> {
  if (!invocation.print.isInteractive) return '';

  const status = await readStatus(invocation).catch(() => null);
  const services = invocation.launcher?.services() ?? (status && reportedServices(status));
  const elapsedMs = invocation.cli.now() - invocation.startedMs;

  const nodes = [servedBy].flat().map((id) => {
    const name = services?.all.find(({ node }) => node?.id === id)?.name ?? `node ${id}`;
    const role = status && findSteadyRole(status, id, elapsedMs);
    return role === null ? name : `${role} ${name}`;
  });
  return ` (${[`from ${nodes.join(' and ')}`, ...details].join(', ')})`;
}

async function readStatus(invocation: Invocation): Promise<ClusterView> {
  if (invocation.launcher === undefined) return invocation.status(NAME_TIMEOUT_MS);

  // The timeout of `status` applies to each endpoint, and this timer to all together.
  const deadline = new AbortController();
  const timer = setTimeout(() => deadline.abort(), ROLE_TIMEOUT_MS);
  try {
    return await invocation.until(deadline.signal).status(ROLE_TIMEOUT_MS);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Returns the role that a node has had for the last `elapsedMs`, or null in doubt. The status is newer than the answer:
 * ada may take a write, hand over to bob, and then appear as a follower. Only a proxy reports such a failover.
 */
function findSteadyRole(status: ClusterView, id: number, elapsedMs: number): string | null {
  const { servedBy, health, lastFailover, nodes } = status;
  const isFromNode = nodes.some(({ state }) => state?.name === servedBy);
  if (isFromNode || !health.serves) return null;
  if (lastFailover !== undefined && lastFailover.agoMs <= elapsedMs) return null;

  const node = nodes.find(({ state }) => state?.nodeId === id);
  if (node?.state === undefined || node.problem !== '') return null;
  return ROLES[node.state.role] ?? null;
}
