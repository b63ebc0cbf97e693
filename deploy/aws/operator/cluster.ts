/** Gets the status of the cluster from one of its hosts. */
import { consoleOf, runOn } from './hosts.js';
import type { RunningHost } from './hosts.js';
import { Complaint } from './io.js';
import type { World } from './io.js';

export interface NodeView {
  readonly name: string;
  readonly role: string;
  readonly isHealthy: boolean;
  /** How many entries it is behind the most advanced node. */
  readonly lag: number;
}

interface ClusterAnswer {
  readonly nodes: readonly {
    /** Empty: it is healthy. */
    readonly problem: string;
    readonly state?: {
      readonly name: string;
      readonly role: string;
      readonly appliedIndex: number;
    };
  }[];
}

export const RELEVO = '/usr/local/bin/relevo';

/** `relevo cluster` exits with 5 to 7 if a node is not healthy or there is no leader. Here that is not an error. */
export const CLUSTER_ANSWERS = 'case $? in [567]) ;; *) false ;; esac';

/** Every node that the proxies know. */
export async function nodesOf(world: World, console: RunningHost): Promise<readonly NodeView[]> {
  const out = await runOn(world, console, `${RELEVO} --output json cluster || ${CLUSTER_ANSWERS}`);
  const { nodes } = JSON.parse(out) as ClusterAnswer;
  const furthest = Math.max(0, ...nodes.map(({ state }) => state?.appliedIndex ?? 0));
  return nodes.map(({ problem, state }) => ({
    name: state?.name ?? '?',
    role: state?.role ?? '?',
    isHealthy: problem === '',
    lag: furthest - (state?.appliedIndex ?? 0),
  }));
}

export async function leaderOf(world: World, cluster: string): Promise<string> {
  const nodes = await nodesOf(world, await consoleOf(world, cluster));
  const leader = nodes.find(({ role, isHealthy }) => role === 'leader' && isHealthy);
  if (leader === undefined) throw new Complaint(`${cluster} has no leader at the moment`);
  return leader.name;
}

const LAG_MAX = 100;
const POLL_MS = 5_000;

/** Waits until every node is healthy and has caught up, and one leads. Rejects after `limitMs`. */
export async function untilWhole(
  world: World,
  cluster: string,
  count: number,
  limitMs: number,
): Promise<void> {
  const end = world.now() + limitMs;
  for (;;) {
    const nodes = await nodesOf(world, await consoleOf(world, cluster));
    const well = nodes.filter(({ isHealthy, lag }) => isHealthy && lag <= LAG_MAX);
    if (well.length >= count && well.some(({ role }) => role === 'leader')) return;
    if (world.now() > end) {
      const ill = nodes.filter((node) => !well.includes(node)).map(({ name }) => name);
      throw new Complaint(
        `not healthy after ${limitMs / 1000} s: ${ill.join(', ') || 'no leader'}`,
      );
    }
    await world.sleep(POLL_MS);
  }
}
