/**
 * Reads the status of each real node from its own port, for the conditions of a scenario. A node that is paused or down
 * cannot answer, so it keeps its last known status.
 */
import { NodeRole } from '#proto/generated/relevo/v1/envelope.js';
import { StatusClient, type NodeState } from '#services/client/cli/index.js';
import type { NodeView, ProcessState } from '#simulator/scenarios/index.js';
import type { Cluster, ClusterNode } from '../../cluster/index.js';

const TIMEOUT_MS = 500;

const ROLES: Readonly<Partial<Record<NodeRole, string>>> = {
  [NodeRole.NODE_ROLE_FOLLOWER]: 'follower',
  [NodeRole.NODE_ROLE_PRE_CANDIDATE]: 'pre-candidate',
  [NodeRole.NODE_ROLE_CANDIDATE]: 'candidate',
  [NodeRole.NODE_ROLE_LEADER]: 'leader',
  [NodeRole.NODE_ROLE_LEARNER]: 'learner',
};

interface PolledNode {
  readonly node: ClusterNode;
  readonly status: StatusClient;
  lastState: NodeState | null;
}

export class NodeViews {
  readonly #nodes: readonly PolledNode[];

  constructor({ nodes }: Cluster) {
    this.#nodes = nodes.map((node) => ({
      node,
      status: new StatusClient(node.address),
      lastState: null,
    }));
  }

  readView(): Promise<readonly NodeView[]> {
    return Promise.all(this.#nodes.map((polled) => pollNode(polled)));
  }

  close(): void {
    for (const { status } of this.#nodes) status.close();
  }
}

async function pollNode(polled: PolledNode): Promise<NodeView> {
  const { node, status } = polled;
  if (node.process.state === 'running') {
    const response = await status.read(TIMEOUT_MS).catch(() => null);
    const reported = response?.nodes.find(({ state }) => state?.nodeId === node.id)?.state;
    // A node that is starting or stopping does not report a state.
    polled.lastState = reported ?? null;
  }
  const { lastState } = polled;
  return {
    id: node.id,
    name: node.name,
    state: toProcessState(node, lastState),
    role: ROLES[lastState?.role ?? NodeRole.NODE_ROLE_FOLLOWER] ?? 'follower',
    term: lastState?.term ?? 0,
    leader: lastState?.leader ?? 0,
    lastIndex: lastState?.lastIndex ?? 0,
    commitIndex: lastState?.commitIndex ?? 0,
    appliedIndex: lastState?.appliedIndex ?? 0,
    snapshotIndex: lastState?.snapshotIndex ?? 0,
    timeoutMs: lastState?.timeout?.ms ?? 0,
  };
}

function toProcessState({ process }: ClusterNode, lastState: NodeState | null): ProcessState {
  switch (process.state) {
    case 'running':
      return lastState === null ? 'starting' : 'up';
    case 'paused':
      return 'paused';
    case 'stopped':
      return 'down';
  }
}
