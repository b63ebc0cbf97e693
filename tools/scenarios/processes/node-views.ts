/** The status of each node, read from its own port. For a silent node, the last known status. */
import { StatusClient, type NodeState } from '../../../services/client/cli/index.js';
import type { Cluster, ClusterNode } from '../../cluster/index.js';
import { NodeRole } from '../../../proto/generated/relevo/v1/session.js';
import type { NodeStanding, NodeView } from '../../../simulator/scenarios/language/index.js';

const ANSWER_MS_MAX = 500;

const ROLES: Readonly<Partial<Record<NodeRole, string>>> = {
  [NodeRole.NODE_ROLE_FOLLOWER]: 'follower',
  [NodeRole.NODE_ROLE_PRE_CANDIDATE]: 'pre-candidate',
  [NodeRole.NODE_ROLE_CANDIDATE]: 'candidate',
  [NodeRole.NODE_ROLE_LEADER]: 'leader',
  [NodeRole.NODE_ROLE_LEARNER]: 'learner',
};

interface Watched {
  readonly node: ClusterNode;
  readonly status: StatusClient;
  seen: NodeState | null;
}

export class NodeViews {
  readonly #watched: readonly Watched[];

  constructor({ nodes }: Cluster) {
    this.#watched = nodes.map((node) => ({
      node,
      status: new StatusClient([node.address]),
      seen: null,
    }));
  }

  look(): Promise<readonly NodeView[]> {
    return Promise.all(this.#watched.map((watched) => lookAt(watched)));
  }

  close(): void {
    for (const { status } of this.#watched) status.close();
  }
}

async function lookAt(watched: Watched): Promise<NodeView> {
  const { node, status } = watched;
  if (node.process.state === 'running') {
    const response = await status.read(ANSWER_MS_MAX).catch(() => null);
    const own = response?.nodes.find(({ state }) => state?.nodeId === node.id)?.state;
    // A node that is starting or stopping does not report a state.
    watched.seen = own ?? null;
  }
  const { seen } = watched;
  return {
    id: node.id,
    name: node.name,
    state: standingOf(node, seen),
    role: ROLES[seen?.role ?? NodeRole.NODE_ROLE_FOLLOWER] ?? 'follower',
    term: seen?.term ?? 0,
    leader: seen?.leader ?? 0,
    lastIndex: seen?.lastIndex ?? 0,
    commitIndex: seen?.commitIndex ?? 0,
    appliedIndex: seen?.appliedIndex ?? 0,
    snapshotIndex: seen?.snapshotIndex ?? 0,
    timeoutMs: seen?.timeout?.ms ?? 0,
  };
}

function standingOf({ process }: ClusterNode, seen: NodeState | null): NodeStanding {
  switch (process.state) {
    case 'running':
      return seen === null ? 'starting' : 'up';
    case 'paused':
      return 'paused';
    case 'stopped':
      return 'down';
  }
}
