/**
 * Read balancing: reads go round-robin to the healthy followers, which leaves the leader free for writes.
 *
 * The router calls `update` whenever the health of a node changes, and `pickNode` for each read. The choice of a node
 * for a linearizable read affects only the speed: the leader confirms it, to the proxy (requests/parallel-reads.ts) or
 * to the follower (ReadIndex: Raft dissertation, section 6.4).
 */
import { NodeRole, type NodeState } from '#core/envelope/frames.js';
import { check } from '#core/invariants/checks.js';
import type { TrackedNode } from './health.js';
import type { Report, RouterConfig } from './types.js';

/** `read` is a linearizable read, and `stale` is a read that may return old data. */
type ReadType = 'read' | 'stale' | 'watch';

/**
 * A follower that lags by more log entries than this gets no linearizable reads, because the reads would wait there.
 */
export const LAG_ENTRIES_MAX = 20_000;

/** Tests and lessons can replace these rules (rules.ts). */
export const READ_RULES = {
  /** A follower or learner gets linearizable reads if it is healthy, knows a leader, and is not far behind. */
  readsOnlyFromHealthy: (node: TrackedNode, lagEntries: number): boolean =>
    (node.isHealthyAs(NodeRole.follower) || node.isHealthyAs(NodeRole.learner)) &&
    node.state.leader !== 0 &&
    lagEntries <= LAG_ENTRIES_MAX,
  /**
   * This rule is the whole balancing policy. Round-robin takes the candidate with the next higher id, and starts
   * again after the last candidate. It ignores the load of a node: `node.inFlight`, its number of unanswered requests.
   * That number does not count running watches.
   */
  nextReader: (candidates: readonly TrackedNode[], lastId: number): TrackedNode | undefined =>
    candidates.find((node) => node.id > lastId && node.hasRoom) ??
    candidates.find((node) => node.hasRoom),
};

export class ReadBalancing {
  readonly #config: RouterConfig;
  readonly #rules: typeof READ_RULES;
  readonly #report: Report;
  #readers: readonly TrackedNode[] = [];
  #staleReaders: readonly TrackedNode[] = [];
  /** The newest state in which a node has reported that requests need a login, or null if none has. */
  #withLogins: NodeState | null = null;
  /** The id of the node that got the last request of each type. */
  readonly #lastNodeId = { read: 0, stale: 0, watch: 0 };

  constructor(config: RouterConfig, rules: typeof READ_RULES, report: Report) {
    this.#config = config;
    this.#rules = rules;
    this.#report = report;
  }

  /** Chooses the node for the next read. Returns null if there is no candidate. The read then waits in the queue. */
  pickNode(type: ReadType): TrackedNode | null {
    const next = this.#rules.nextReader(this.candidates(type), this.#lastNodeId[type]);
    if (next === undefined) return null;
    this.#lastNodeId[type] = next.id;
    return next;
  }

  /** Returns the nodes that may get this type of read, ascending by id. */
  candidates(type: ReadType): readonly TrackedNode[] {
    return type === 'stale' ? this.#staleReaders : this.#readers;
  }

  /** Finds the candidates among `nodes`, which must be ascending by id. */
  update(nodes: readonly TrackedNode[], leader: TrackedNode | null): void {
    const previous = this.#readers;
    const eligible = this.#config.readFromLearners
      ? nodes
      : nodes.filter((node) => node.state?.role !== NodeRole.learner);
    const readers = this.#findReaders(eligible, leader);
    this.#readers = readers;
    for (const { state } of nodes) {
      if (state?.authEnabled === true && !this.#isBeforeLogins(state)) this.#withLogins = state;
    }
    const staleReaders = findStaleReaders(eligible.filter((node) => !this.#lacksLogins(node)));
    // Without a leader, a node that is behind stays behind.
    this.#staleReaders = readers.length > 0 ? staleReaders : findNewest(staleReaders);
    if (readers.length !== previous.length || readers.some((node) => !previous.includes(node))) {
      this.#report({ type: 'readers', nodes: readers.map((node) => node.id) });
    }
  }

  /** Call it when the cluster was wiped or restored. */
  forgetLogins(): void {
    this.#withLogins = null;
  }

  /** A node that was down during `auth enable` would let everybody read, and alone it cannot find that out. */
  #lacksLogins({ state }: TrackedNode): boolean {
    return state !== null && state.authEnabled !== true && this.#isBeforeLogins(state);
  }

  #isBeforeLogins({ origin, appliedIndex }: NodeState): boolean {
    const known = this.#withLogins;
    return known !== null && origin === known.origin && appliedIndex < known.appliedIndex;
  }

  checkInvariants(): void {
    for (const { isReachable, isSuspected } of this.#staleReaders)
      check('the routes follow the health of the nodes', isReachable && !isSuspected);
  }

  /** The leader serves reads only if no follower can, and only if READ_FROM_LEADER allows it. */
  #findReaders(nodes: readonly TrackedNode[], leader: TrackedNode | null): readonly TrackedNode[] {
    const commitIndex = leader?.state?.commitIndex ?? findHighestCommitIndex(nodes);
    const followers = nodes.filter((node) =>
      this.#rules.readsOnlyFromHealthy(node, commitIndex - (node.state?.appliedIndex ?? 0)),
    );
    const fallback = this.#config.readFromLeader && leader !== null ? [leader] : [];
    return firstNonEmpty(
      // In order of preference. Nodes whose reads have stalled come last.
      followers.filter(answersReads),
      fallback.filter(answersReads),
      followers,
      fallback,
    );
  }
}

/** Any reachable node can serve a stale read. Healthy followers are still the first choice. */
function findStaleReaders(nodes: readonly TrackedNode[]): readonly TrackedNode[] {
  const reachable = nodes.filter((node) => node.isReachable && !node.isSuspected);
  const usable = firstNonEmpty(reachable.filter(answersReads), reachable);
  const healthy = usable.filter((node) => node.state?.problem === '');
  const followers = healthy.filter((node) => node.state?.role !== NodeRole.leader);
  return firstNonEmpty(followers, healthy, usable);
}

function findNewest(nodes: readonly TrackedNode[]): readonly TrackedNode[] {
  const revision = Math.max(...nodes.map(({ state }) => state?.revision ?? 0));
  return nodes.filter(({ state }) => state?.revision === revision);
}

function findHighestCommitIndex(nodes: readonly TrackedNode[]): number {
  const alive = nodes.filter((node) => node.isAlive);
  return Math.max(0, ...alive.map((node) => node.state?.commitIndex ?? 0));
}

function answersReads(node: TrackedNode): boolean {
  return !node.hasStalledReads;
}

function firstNonEmpty(...choices: (readonly TrackedNode[])[]): readonly TrackedNode[] {
  return choices.find((nodes) => nodes.length > 0) ?? [];
}
