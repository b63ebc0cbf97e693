/**
 * Reads the Raft status of a cluster for the commands of relevo-aws. No port of the cluster is open to the operator's machine,
 * so this runs `relevo cluster` on one of the hosts.
 */
import { findCommandHost, runOn } from './hosts.js';
import type { RunningHost } from './hosts.js';
import { OperatorError } from './io.js';
import type { OperatorIo } from './io.js';

export interface NodeView {
  readonly name: string;
  readonly role: string;
  readonly isHealthy: boolean;
  /** How many entries it is behind the most advanced node. */
  readonly lag: number;
}

interface ClusterOutput {
  readonly nodes: readonly {
    /** It is empty if the node is healthy. */
    readonly problem: string;
    readonly state?: {
      readonly name: string;
      readonly role: string;
      readonly appliedIndex: number;
    };
  }[];
}

/** The path of the command `relevo` on a host. */
export const RELEVO = '/usr/local/bin/relevo';

/** `relevo cluster` exits with 5 to 7 if a node is not healthy or there is no leader. Here that is not an error. */
export const IGNORE_UNHEALTHY = 'case $? in [567]) ;; *) false ;; esac';

/** Returns every node that the proxies know. */
export async function readNodes(
  io: OperatorIo,
  commandHost: RunningHost,
): Promise<readonly NodeView[]> {
  const out = await runOn(
    io,
    commandHost,
    `${RELEVO} --output json cluster || ${IGNORE_UNHEALTHY}`,
  );
  const { nodes } = JSON.parse(out) as ClusterOutput;
  const furthest = Math.max(0, ...nodes.map(({ state }) => state?.appliedIndex ?? 0));
  return nodes.map(({ problem, state }) => ({
    name: state?.name ?? '?',
    role: state?.role ?? '?',
    isHealthy: problem === '',
    lag: furthest - (state?.appliedIndex ?? 0),
  }));
}

/** Returns the name of the leader. Rejects with an OperatorError if there is no healthy one. */
export async function findLeader(io: OperatorIo, cluster: string): Promise<string> {
  const nodes = await readNodes(io, await findCommandHost(io, cluster));
  const leader = nodes.find(({ role, isHealthy }) => role === 'leader' && isHealthy);
  if (leader === undefined)
    throw new OperatorError(
      `${cluster} has no leader at the moment; see docs/runbooks/quorum-lost.md if this lasts`,
    );
  return leader.name;
}

/** A node has caught up if it is at most this many entries behind. Under load the lag never stays at 0. */
const LAG_MAX = 100;
const POLL_MS = 5_000;

/** Waits until `count` nodes are healthy and have caught up, and one leads. Rejects after `timeoutMs`. */
export async function waitUntilHealthy(
  io: OperatorIo,
  cluster: string,
  count: number,
  timeoutMs: number,
): Promise<void> {
  const deadline = io.now() + timeoutMs;
  for (;;) {
    const nodes = await readNodes(io, await findCommandHost(io, cluster));
    const healthy = nodes.filter(({ isHealthy, lag }) => isHealthy && lag <= LAG_MAX);
    if (healthy.length >= count && healthy.some(({ role }) => role === 'leader')) return;
    if (io.now() > deadline) {
      const unhealthy = nodes.filter((node) => !healthy.includes(node)).map(({ name }) => name);
      throw new OperatorError(
        `not healthy after ${timeoutMs / 1000} s: ${unhealthy.join(', ') || 'no leader'}`,
      );
    }
    await io.sleep(POLL_MS);
  }
}
