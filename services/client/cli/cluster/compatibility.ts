/** Checks whether the nodes of a cluster, and a program that will join them, have compatible versions. */
import type { NodeState } from '../../../../proto/generated/relevo/v1/session.js';
import {
  formatProblem,
  nodesProblem,
  protocolProblem,
  type Versions,
} from '../../../../core/session/versions.js';

/** Names the first two nodes that are not compatible, and the remedy; null: all are compatible. */
export function problemAmong(states: readonly NodeState[]): string | null {
  for (const [at, one] of states.entries()) {
    for (const other of states.slice(at + 1)) {
      const problem = nodesProblem(speakerOf(one), speakerOf(other));
      if (problem !== null) return problem;
    }
  }
  return null;
}

/** Why a node with other versions can't work with the existing nodes; null: it can. */
export function problemOfNewcomer(
  newcomer: Versions,
  who: string,
  states: readonly NodeState[],
): string | null {
  for (const state of states) {
    // A member of etcd has no versions of our protocol.
    if (state.protocolMax === 0) continue;
    const comes = { who, versions: newcomer };
    const problem =
      protocolProblem(comes, speakerOf(state)) ?? formatProblem(comes, state.formatLevel);
    if (problem !== null) return problem;
  }
  return null;
}

const speakerOf = (state: NodeState): { who: string; versions: NodeState } => ({
  who: state.name,
  versions: state,
});
