/**
 * Compares each cluster status that `relevo probe` polls with the previous one, and returns the differences as events:
 * a new leader, a node that is down or back, or a lost majority.
 */
import type { ClusterEvent, NodeName } from './events.js';

export interface NodeStatus extends NodeName {
  readonly id: number;
  readonly isReachable: boolean;
  readonly isVoter: boolean;
  /** The term in which the node leads, or 0 if it does not lead. */
  readonly leaderTerm: number;
  /** A problem that the node reports about itself, such as a full disk. */
  readonly problem: { readonly code: string; readonly text: string } | null;
}

/** The last change of the leader, if the node `from` has handed over. `term` is that of the new leader. */
interface Handover {
  readonly from: number;
  readonly term: number;
}

export class ClusterChanges {
  /** The previous status by node id, or null before the first status. */
  #lastNodes: ReadonlyMap<number, NodeStatus> | null = null;
  /** The newest known leader, or null until a leader is seen. */
  #leader: { readonly id: number; readonly term: number } | null = null;
  #formerLeaderId: number | null = null;
  #hasMajority = true;
  #lastPollSucceeded = true;
  #hasProxy = true;

  /** Takes a new status, and returns what has changed. */
  update(nodes: readonly NodeStatus[], handover?: Handover): ClusterEvent[] {
    const before = this.#lastNodes;
    this.#lastNodes = new Map(nodes.map((node) => [node.id, node]));
    this.#lastPollSucceeded = true;
    const removed = [...(before?.values() ?? [])].filter(({ id }) => !this.#lastNodes?.has(id));
    const newHandover =
      handover && handover.term > (this.#leader?.term ?? Infinity) ? handover : null;
    return [
      ...removed.map(({ name, address }) => ({ event: 'node-removed' as const, name, address })),
      ...nodes.flatMap((node) => this.#compareNode(node, before, newHandover)),
      ...this.#updateMajority(nodes),
      ...this.#updateLeader(nodes, newHandover),
    ];
  }

  /** Takes why no proxy gave the status, or undefined if one did. Only a change gives an event. */
  updateProxy(problem: string | undefined): ClusterEvent[] {
    const hadProxy = this.#hasProxy;
    this.#hasProxy = problem === undefined;
    if (this.#hasProxy === hadProxy) return [];
    return [
      problem === undefined ? { event: 'proxy-back' } : { event: 'no-proxy', reason: problem },
    ];
  }

  /** Records that the status could not be read. Only the first failure in a row gives an event. */
  recordFailure(reason: string): ClusterEvent[] {
    const isFirstFailure = this.#lastPollSucceeded;
    this.#lastPollSucceeded = false;
    return isFirstFailure ? [{ event: 'no-status', reason }] : [];
  }

  #compareNode(
    node: NodeStatus,
    previous: ReadonlyMap<number, NodeStatus> | null,
    handover: Handover | null,
  ): ClusterEvent[] {
    const { id, name, address, isReachable, problem } = node;
    const before = previous?.get(id);
    if (previous !== null && before === undefined) return [{ event: 'node-added', name, address }];
    if (!isReachable) {
      if (before?.isReachable === false) return [];
      // A failed leader may be replaced before it is reported as unreachable. Its last known state still says leader.
      const wasLeader =
        id === this.#leader?.id || (id === this.#formerLeaderId && node.leaderTerm > 0);
      const hasShutDown = before?.problem?.code === 'stopping' || handover?.from === id;
      return [
        { event: 'node-down', name, address, wasLeader, ...(hasShutDown && { hasShutDown }) },
      ];
    }
    if (problem !== null) {
      const wasReported = before?.isReachable === true && before.problem?.code === problem.code;
      return wasReported ? [] : [{ event: 'node-problem', name, address, problem: problem.text }];
    }
    const wasHealthy = before === undefined || (before.isReachable && before.problem === null);
    return wasHealthy ? [] : [{ event: 'node-back', name, address }];
  }

  #updateMajority(nodes: readonly NodeStatus[]): ClusterEvent[] {
    const voters = nodes.filter(({ isVoter }) => isVoter);
    const answering = voters.filter(({ isReachable }) => isReachable).length;
    const hadMajority = this.#hasMajority;
    this.#hasMajority = answering > voters.length / 2;
    if (this.#hasMajority || !hadMajority) return [];
    return [{ event: 'no-majority', answering, voters: voters.length }];
  }

  /** A leader that is cut off still claims its old term, so only a newer term counts. */
  #updateLeader(nodes: readonly NodeStatus[], handover: Handover | null): ClusterEvent[] {
    const knownTerm = this.#leader?.term ?? 0;
    const [leader] = nodes
      .filter(({ isReachable, leaderTerm }) => isReachable && leaderTerm > knownTerm)
      .sort((a, b) => b.leaderTerm - a.leaderTerm);
    if (leader === undefined) return [];
    const { id, name, address, leaderTerm: term } = leader;
    this.#formerLeaderId = this.#leader?.id ?? null;
    this.#leader = { id, term };
    const afterHandover = handover?.term === term;
    return [{ event: 'leader', name, address, term, ...(afterHandover && { afterHandover }) }];
  }
}
