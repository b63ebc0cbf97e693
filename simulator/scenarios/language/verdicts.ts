/** Checks conditions against a single view, and describes what was observed. */
import { leaderIn, nameOf, type NameResolver } from './name-resolver.js';
import type { NodeView, View } from './stage.js';
import type { Condition, NodeName } from './syntax.js';

export interface Verdict {
  readonly holds: boolean;
  /** Describes the actual state, whether the condition is true or not. */
  readonly description: string;
}

/** The conditions that need only a view. */
export type SeenCondition = Exclude<
  Condition,
  { readonly type: 'log' | 'logs' | 'begins-behind' | 'files-equal' | 'told' | 'call' | 'version' }
>;

export function verdictOn(condition: SeenCondition, view: View, resolver: NameResolver): Verdict {
  switch (condition.type) {
    case 'leader':
      return leaderVerdict(condition, view, resolver);
    case 'new-leader': {
      const leader = leaderIn(view);
      return verdict((leader?.term ?? 0) > resolver.highestTerm, describeLeader(leader));
    }
    case 'no-leader':
      return verdict(leaderIn(view) === null, describeLeader(leaderIn(view)));
    case 'converged':
      return convergence(view);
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
      const fits = broken !== '' && broken.includes(condition.property ?? '');
      return verdict(fits, soundness(broken));
    }
    case 'sound':
      return verdict(view.broken === '', soundness(view.broken));
    case 'same-term':
    case 'longer':
      return pairVerdict(condition, view, resolver);
    default:
      return nodeVerdict(condition, view, resolver);
  }
}

type NodeCondition = Extract<
  SeenCondition,
  { readonly type: 'role' | 'term' | 'timeout' | 'state' | 'snapshot' | 'uncommitted' }
>;

function nodeVerdict(condition: NodeCondition, view: View, resolver: NameResolver): Verdict {
  const node = resolver.find(condition.node, view);
  if (node === null) return missing(condition.node);
  const { name, role, term, state, lastIndex, commitIndex, snapshotIndex } = node;
  const up = state === 'up';
  switch (condition.type) {
    case 'role':
      return verdict(
        up && (role === condition.role) !== condition.not,
        `${name} is ${up ? role : state}`,
      );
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

function pairVerdict(
  { type, nodes }: Extract<SeenCondition, { readonly type: 'same-term' | 'longer' }>,
  view: View,
  resolver: NameResolver,
): Verdict {
  const [one, other] = nodes.map((name) => resolver.find(name, view));
  if (!one || !other) return missing(one ? nodes[1] : nodes[0]);
  if (type === 'same-term') {
    const description = `${one.name} is in term ${one.term}, ${other.name} in term ${other.term}`;
    return verdict(one.term === other.term, description);
  }
  const description = `${one.name}'s log ends at ${one.lastIndex}, ${other.name}'s at ${other.lastIndex}`;
  return verdict(one.lastIndex > other.lastIndex, description);
}

function leaderVerdict(
  { is, not }: Extract<SeenCondition, { readonly type: 'leader' }>,
  view: View,
  resolver: NameResolver,
): Verdict {
  const leader = leaderIn(view);
  if (leader === null || is === null) return verdict(leader !== null, describeLeader(leader));
  const meant = resolver.find(is, view);
  return verdict((leader.id === meant?.id) !== not, describeLeader(leader));
}

function convergence(view: View): Verdict {
  const running = view.nodes.filter(({ state }) => state === 'up');
  const leader = leaderIn(view);
  if (leader === null) return verdict(false, 'nobody leads');
  const starting = view.nodes.find(({ state }) => state === 'starting');
  if (starting !== undefined) return verdict(false, `${starting.name} is starting`);
  const stray = running.find((node) => node.leader !== leader.id || node.term !== leader.term);
  if (stray !== undefined) {
    const follows = stray.leader === 0 ? 'nobody' : nameOf(view, stray.leader);
    return verdict(false, `${stray.name} follows ${follows} in term ${stray.term}`);
  }
  const end = leader.lastIndex;
  const behind = running.find((node) => !isWhole(node, end));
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

function isWhole({ lastIndex, commitIndex, appliedIndex }: NodeView, end: number): boolean {
  return lastIndex === end && commitIndex === end && appliedIndex === end;
}

function describeLeader(leader: NodeView | null): string {
  return leader === null ? 'nobody leads' : `${leader.name} is the leader in term ${leader.term}`;
}

function soundness(broken: string): string {
  return broken === '' ? 'all invariants hold' : `broken: ${broken}`;
}

function missing(name: NodeName): Verdict {
  return verdict(false, name === 'leader' ? 'nobody leads' : `${name} is not known`);
}

export function verdict(holds: boolean, description: string): Verdict {
  return { holds, description };
}
