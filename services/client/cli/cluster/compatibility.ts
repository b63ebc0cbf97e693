/**
 * Checks that the nodes of a cluster have compatible protocol and format versions. `relevo rolling` uses it before and
 * during an upgrade, and `relevo doctor` reports the result.
 */
import type { NodeState } from '../../../../proto/generated/relevo/v1/session.js';
import {
  formatProblem,
  nodesProblem,
  protocolProblem,
  type Versions,
} from '../../../../core/session/versions.js';

/** Describes the first two nodes that are not compatible, with the remedy. Returns null if all are compatible. */
export function problemAmong(states: readonly NodeState[]): string | null {
  for (const [at, one] of states.entries()) {
    for (const other of states.slice(at + 1)) {
      const problem = nodesProblem(speakerOf(one), speakerOf(other));
      if (problem !== null) return problem;
    }
  }
  return null;
}

/**
 * Explains why a node with the versions `newcomer` could not join these nodes, or returns null if it could. `who` names
 * it in the message.
 */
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
