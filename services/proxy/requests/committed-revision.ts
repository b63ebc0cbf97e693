/**
 * The newest revision that the proxy knows to be committed, for `lost-writes.ts`. The log is committed, but each node
 * counts the revisions itself, and a node whose state has diverged may count too many. So a revision counts if
 * - two nodes have shown it, or
 * - the leader has shown it, and no other node contradicts the leader. This covers the newest writes, which the
 *   followers report only with their next state.
 *
 * The weakness: if a diverged leader dies before any contradiction, its revisions look exactly like lost writes.
 */
import { NodeRole, type NodeState } from '#core/envelope/frames.js';
import type { TrackedNode } from '../health.js';

/** What one node has shown. */
interface Witness {
  readonly node: TrackedNode;
  /** From its last state, or a later reply. */
  revision: number;
  /** The newest revision that it has shown as the leader. It is 0 while `isContradicted`. */
  leaderRevision: number;
  isContradicted: boolean;
}

export class CommittedRevision {
  #witnesses: Witness[] = [];
  #shownByTwo = 0;
  #value = 0;

  get value(): number {
    return this.#value;
  }

  /** A removed node may have been the diverged one, and must not confirm the next one. */
  keepOnly(members: readonly TrackedNode[]): void {
    for (const witness of this.#witnesses)
      if (!members.includes(witness.node)) witness.revision = 0;
    this.#witnesses = this.#witnesses.filter(
      ({ node, leaderRevision }) => members.includes(node) || leaderRevision > this.#shownByTwo,
    );
  }

  recordState(node: TrackedNode, state: NodeState): void {
    const witness = this.#witnessOf(node);
    for (const other of this.#witnesses) {
      if (other === witness) continue;
      compareStates(witness, other.node);
      compareStates(other, node);
    }
    const hasDiverged = state.problem === 'diverged';
    if (hasDiverged) contradict(witness);
    this.#record(witness, hasDiverged ? 0 : state.revision);
  }

  /** `revision` must come from the node's own state, and not from a reply that it has forwarded. */
  recordReply(node: TrackedNode, revision: number): void {
    const witness = this.#witnessOf(node);
    if (revision > witness.revision) this.#record(witness, revision);
  }

  /** A linearizable read at `reader` has only this revision. That contradicts a leader that still has its own. */
  recordOlderRead(reader: TrackedNode, revision: number): void {
    for (const witness of this.#witnesses) {
      const isAhead =
        revision < witness.leaderRevision && witness.leaderRevision <= witness.revision;
      if (isAhead && witness.node !== reader && sharesLog(witness.node, reader))
        contradict(witness);
    }
    this.#update();
  }

  #record(witness: Witness, revision: number): void {
    witness.revision = revision;
    if (witness.node.state?.role === NodeRole.leader && !witness.isContradicted)
      witness.leaderRevision = Math.max(witness.leaderRevision, revision);
    for (const other of this.#witnesses) {
      if (other !== witness)
        this.#shownByTwo = Math.max(this.#shownByTwo, Math.min(revision, other.revision));
    }
    this.#update();
  }

  #update(): void {
    this.#value = this.#shownByTwo;
    for (const { leaderRevision } of this.#witnesses)
      this.#value = Math.max(this.#value, leaderRevision);
  }

  #witnessOf(node: TrackedNode): Witness {
    for (const witness of this.#witnesses) if (witness.node === node) return witness;
    const witness = { node, revision: 0, leaderRevision: 0, isContradicted: false };
    this.#witnesses.push(witness);
    return witness;
  }
}

function contradict(witness: Witness): void {
  witness.isContradicted = true;
  witness.leaderRevision = 0;
}

/** Equal entries must give equal revisions. An agreement ends a contradiction, because the other node was wrong. */
function compareStates(witness: Witness, other: TrackedNode): void {
  const [own, others] = [witness.node.state, other.state];
  if (own === null || others === null || !sharesLog(witness.node, other)) return;
  if (own.appliedIndex <= others.appliedIndex && own.revision > others.revision)
    contradict(witness);
  else if (own.appliedIndex === others.appliedIndex && own.revision === others.revision)
    witness.isContradicted = false;
}

/**
 * Whether `other` has the log of `node`, so that lost writes cannot explain a difference. Only an election loses
 * writes, so `other` must know no leader that `node` has missed.
 */
function sharesLog({ isAlive, state }: TrackedNode, { state: other }: TrackedNode): boolean {
  if (!isAlive || state === null || other === null || state.leader === 0) return false;
  return other.term < state.term || (other.term === state.term && other.leader === state.leader);
}
