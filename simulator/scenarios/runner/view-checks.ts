/**
 * Checks the conditions of a scenario that need only one view of the cluster, such as `leader is ada` or `converged`.
 * Each verdict also describes the actual state, so that a report explains a failure.
 */
import type { Condition, NodeName } from '../language/syntax.js';
import { findLeader, nodeName, type NameResolver } from './name-resolver.js';
import type { NodeView, View } from './stage.js';

export interface Verdict {
  readonly holds: boolean;
  /** Describes the actual state, whether the condition is true or not. */
  readonly description: string;
}

/** The conditions that need only a view. */
export type ViewCondition = Exclude<
  Condition,
  {
    readonly type:
      | 'log'
      | 'logs'
      | 'begins-behind'
      | 'files-equal'
      | 'reported'
      | 'call'
      | 'version';
  }
>;

export function checkView(condition: ViewCondition, view: View, resolver: NameResolver): Verdict {
  switch (condition.type) {
    case 'leader':
      return checkLeader(condition, view, resolver);
    case 'new-leader': {
      const leader = findLeader(view);
      return verdict((leader?.term ?? 0) > resolver.highestTerm, describeLeader(leader));
    }
    case 'no-leader':
      return verdict(findLeader(view) === null, describeLeader(findLeader(view)));
    case 'converged':
      return checkConvergence(view);
    case 'quorum-lost': {
      const up = view.nodes.filter(({ state }) => state === 'up').length;
      const needed = Math.floor(view.nodes.length / 2) + 1;
      return verdict(
        up < needed,
        `${up} of ${view.nodes.length} nodes are running; a majority needs ${needed}`,
      );
    }
    case 'broken': {
      const { broken } = view;
      const matches = broken !== '' && broken.includes(condition.property ?? '');
      return verdict(matches, describeInvariants(broken));
    }
    case 'sound':
      return verdict(view.broken === '', describeInvariants(view.broken));
    case 'same-term':
    case 'longer':
      return checkPair(condition, view, resolver);
    default:
      return checkNode(condition, view, resolver);
  }
}

type NodeCondition = Extract<
  ViewCondition,
  { readonly type: 'role' | 'term' | 'timeout' | 'state' | 'snapshot' | 'uncommitted' | 'sending' }
>;

function checkNode(condition: NodeCondition, view: View, resolver: NameResolver): Verdict {
  const node = resolver.find(condition.node, view);
  if (node === null) return reportMissing(condition.node);
  const { name, role, term, state, lastIndex, commitIndex, snapshotIndex } = node;
  const up = state === 'up';
  switch (condition.type) {
    case 'role':
      return verdict(
        up && (role === condition.role) !== condition.not,
        `${name} is ${up ? role : state}`,
      );
    case 'sending': {
      const kinds = (view.messages ?? [])
        .filter(({ from }) => from === name)
        .map(({ kind }) => kind);
      return verdict(
        kinds.includes(condition.kind),
        `${name} is sending: ${kinds.join(', ') || 'nothing'}`,
      );
    }
    case 'term':
      return verdict(term === condition.term, `${name} is in term ${term}`);
    case 'timeout':
      return verdict(
        up && (condition.isBelow ? node.timeoutMs < condition.ms : node.timeoutMs > condition.ms),
        `${name} waits ${node.timeoutMs} ms for a silent leader`,
      );
    case 'state':
      return verdict(state === condition.state, `${name} is ${state}`);
    case 'snapshot':
      return verdict(
        snapshotIndex > 0,
        snapshotIndex > 0
          ? `${name} has a snapshot of index ${snapshotIndex}`
          : `${name} has no snapshot`,
      );
    case 'uncommitted':
      return verdict(
        lastIndex > commitIndex,
        `${name}: last entry ${lastIndex}, committed ${commitIndex}`,
      );
  }
}

function checkPair(
  { type, nodes }: Extract<ViewCondition, { readonly type: 'same-term' | 'longer' }>,
  view: View,
  resolver: NameResolver,
): Verdict {
  const [first, second] = nodes.map((name) => resolver.find(name, view));
  if (!first || !second) return reportMissing(first ? nodes[1] : nodes[0]);
  if (type === 'same-term') {
    const description = `${first.name} is in term ${first.term}, ${second.name} in term ${second.term}`;
    return verdict(first.term === second.term, description);
  }
  const description = `${first.name}'s log ends at ${first.lastIndex}, ${second.name}'s at ${second.lastIndex}`;
  return verdict(first.lastIndex > second.lastIndex, description);
}

function checkLeader(
  { is, not }: Extract<ViewCondition, { readonly type: 'leader' }>,
  view: View,
  resolver: NameResolver,
): Verdict {
  const leader = findLeader(view);
  if (leader === null || is === null) return verdict(leader !== null, describeLeader(leader));
  const expected = resolver.find(is, view);
  return verdict((leader.id === expected?.id) !== not, describeLeader(leader));
}

function checkConvergence(view: View): Verdict {
  const running = view.nodes.filter(({ state }) => state === 'up');
  const leader = findLeader(view);
  if (leader === null) return verdict(false, 'nobody leads');
  const starting = view.nodes.find(({ state }) => state === 'starting');
  if (starting !== undefined) return verdict(false, `${starting.name} is starting`);
  const dissenter = running.find((node) => node.leader !== leader.id || node.term !== leader.term);
  if (dissenter !== undefined) {
    const follows = dissenter.leader === 0 ? 'nobody' : nodeName(view, dissenter.leader);
    return verdict(false, `${dissenter.name} follows ${follows} in term ${dissenter.term}`);
  }
  const end = leader.lastIndex;
  const behind = running.find((node) => !hasAppliedAll(node, end));
  if (behind === undefined) {
    const names = running.map(({ name }) => name).join(', ');
    return verdict(true, `${names} follow ${leader.name} and have applied all up to ${end}`);
  }
  const { name, lastIndex, commitIndex, appliedIndex } = behind;
  return verdict(
    false,
    `${name}: last entry ${lastIndex}, committed ${commitIndex}, applied ${appliedIndex} of ${end}`,
  );
}

function hasAppliedAll({ lastIndex, commitIndex, appliedIndex }: NodeView, end: number): boolean {
  return lastIndex === end && commitIndex === end && appliedIndex === end;
}

function describeLeader(leader: NodeView | null): string {
  return leader === null ? 'nobody leads' : `${leader.name} is the leader in term ${leader.term}`;
}

function describeInvariants(broken: string): string {
  return broken === '' ? 'all invariants hold' : `broken: ${broken}`;
}

function reportMissing(name: NodeName): Verdict {
  return verdict(false, name === 'leader' ? 'nobody leads' : `${name} is not known`);
}

export function verdict(holds: boolean, description: string): Verdict {
  return { holds, description };
}
