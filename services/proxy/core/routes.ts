/** Decides which nodes may get which requests, from the states that the nodes report. */
import { NodeRole } from '../../../core/session/frames.js';
import type { NodeConnection } from './requests/in-flight.js';
import type { RouterRules } from './rules.js';
import type { RouterConfig } from './types.js';

export interface Routes {
  readonly leader: NodeConnection | null;
  /** The node that gets writes: the leader, or a follower that forwards them while the proxy can't reach the leader. */
  readonly writer: NodeConnection | null;
  /** For linearizable reads, ascending by id. Without followers: the leader, if `readFromLeader` allows it. */
  readonly readers: readonly NodeConnection[];
  /** For stale reads, ascending by id. */
  readonly staleReaders: readonly NodeConnection[];
  /** When the routes must be found again if no message arrives: a node then counts as silent, or as out of reach. */
  readonly until: number;
}

export const NO_ROUTES: Routes = Object.freeze({
  leader: null,
  writer: null,
  readers: [],
  staleReaders: [],
  until: -Infinity,
});

export function findRoutes(
  nodes: readonly NodeConnection[],
  now: number,
  config: RouterConfig,
  rules: RouterRules,
): Routes {
  const until = markFresh(nodes, now);
  const newestLedTerm = Math.max(0, ...nodes.map(({ state }) => (state?.leader ? state.term : 0)));
  const leader = findLeader(nodes, newestLedTerm, rules);
  const isOutOfReach = (id: number): boolean => {
    const node = nodes.find((other) => other.id === id);
    return !node || node.leavesWrites || (!node.fresh && now >= outOfReachAt(node));
  };
  const passers = nodes.filter(
    (node) =>
      rules.writesThroughFollower(node, newestLedTerm) && isOutOfReach(node.state?.leader ?? 0),
  );
  const commit = leader?.state?.commitIndex ?? newestCommit(nodes);
  const followers = nodes.filter((node) =>
    rules.readsOnlyFromFresh(node, commit - (node.state?.appliedIndex ?? 0), config.maxLagEntries),
  );
  const fallback = config.readFromLeader && leader !== null ? [leader] : [];
  return {
    leader,
    writer: firstThatAnswers(leader === null ? passers : [leader, ...passers]),
    readers: preferred(followers, fallback),
    staleReaders: findStaleReaders(nodes),
    until: Math.min(until, ...nodes.map(outOfReachAt).filter((time) => time > now)),
  };
}

function outOfReachAt({ heard, silence, patience }: NodeConnection): number {
  return (heard ?? -Infinity) + silence.outOfReachMs(patience);
}

/** Prefers nodes that answer writes and reads: a node that leaves reads unanswered may not receive writes either. */
function firstThatAnswers(nodes: readonly NodeConnection[]): NodeConnection | null {
  const answering = nodes.filter((node) => !node.leavesWrites);
  return answering.find((node) => !node.leavesReads) ?? answering[0] ?? nodes[0] ?? null;
}

/** Nodes that leave reads unanswered are used only if there are no others. */
function preferred(
  followers: readonly NodeConnection[],
  fallback: readonly NodeConnection[],
): readonly NodeConnection[] {
  const answering = followers.filter((node) => !node.leavesReads);
  if (answering.length > 0) return answering;
  if (fallback.some((node) => !node.leavesReads)) return fallback;
  return followers.length > 0 ? followers : fallback;
}

/** Sets `fresh` on each node that is not silent for too long. Returns when the first of them may lose it. */
function markFresh(nodes: readonly NodeConnection[], now: number): number {
  let until = Infinity;
  for (const node of nodes) {
    node.fresh = node.connected && node.silence.isFresh(now);
    if (node.fresh) until = Math.min(until, node.silence.checkAt);
  }
  return until;
}

function findLeader(
  nodes: readonly NodeConnection[],
  newestLedTerm: number,
  rules: RouterRules,
): NodeConnection | null {
  const termOf = (node: NodeConnection): number => node.state?.term ?? 0;
  const leaders = nodes.filter((node) => rules.writesOnlyToNewestLeader(node, newestLedTerm));
  return leaders.sort((one, other) => termOf(other) - termOf(one))[0] ?? null;
}

function newestCommit(nodes: readonly NodeConnection[]): number {
  return Math.max(0, ...nodes.map(({ fresh, state }) => (fresh ? (state?.commitIndex ?? 0) : 0)));
}

/** Any node that sends messages will do. Prefers followers to the leader, and healthy nodes to those with a problem. */
function findStaleReaders(nodes: readonly NodeConnection[]): readonly NodeConnection[] {
  const spoke = nodes.filter((node) => node.fresh && !node.doubted && node.state !== null);
  const answering = spoke.filter((node) => !node.leavesReads);
  const fresh = answering.length > 0 ? answering : spoke;
  const healthy = fresh.filter((node) => node.state?.problem === '');
  const followers = healthy.filter((node) => node.state?.role !== NodeRole.leader);
  if (followers.length > 0) return followers;
  return healthy.length > 0 ? healthy : fresh;
}
