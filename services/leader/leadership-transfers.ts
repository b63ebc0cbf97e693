/** The leadership transfers that operators have requested from this node, until they succeed or fail. */
import { nodeId } from '../../core/raft/index.js';
import type { Raft } from '../../core/raft/index.js';
import type { ReplicaEvent, Report } from '../node/core/ports.js';
import { toEnglish } from '../../core/events/phrase.js';

/** A leader gives up a transfer after an election timeout. One slow sync of the transferee can take longer. */
const ATTEMPTS_MAX = 3;
/** Between two attempts, in which writes wait, those that have waited are done. */
const PAUSE_MS = 200;

export type TransferOutcome =
  | { readonly type: 'done'; readonly leader: number; readonly term: number }
  /** This node is still the leader, or was elected again. */
  | { readonly type: 'kept'; readonly reason: string }
  /** This node is no longer the leader, and knows no new one. */
  | { readonly type: 'lost' };

interface PendingTransfer {
  /** The transferee; 0: the follower with the longest log. */
  readonly to: number;
  /** The term in which this node led at the request. */
  readonly term: number;
  readonly ended: (end: TransferOutcome) => void;
  attempts: number;
  timer: NodeJS.Timeout | null;
  /** Set between two attempts. */
  pause: NodeJS.Timeout | null;
}

interface TransferReplica {
  readonly raft: Pick<Raft, 'role' | 'term' | 'leader' | 'transferTarget'>;
}

export class LeadershipTransfers {
  readonly #replica: TransferReplica;
  readonly #handle: (event: ReplicaEvent) => void;
  readonly #running = new Set<PendingTransfer>();

  constructor(replica: TransferReplica, handle: (event: ReplicaEvent) => void) {
    this.#replica = replica;
    this.#handle = handle;
  }

  /**
   * Starts a transfer; this node must be the leader. If it chooses the transferee (`to` is 0), it tries up to three times.
   * `ended` is called once, within `timeoutMs`.
   */
  begin(to: number, timeoutMs: number, ended: (end: TransferOutcome) => void): void {
    const { raft } = this.#replica;
    const handOver: PendingTransfer = {
      to,
      term: raft.term,
      ended,
      attempts: 0,
      timer: null,
      pause: null,
    };
    handOver.timer = setTimeout(() => this.#end(handOver, this.#standingAtTheEnd()), timeoutMs);
    this.#running.add(handOver);
    this.#attempt(handOver);
  }

  #attempt(handOver: PendingTransfer): void {
    const { to } = handOver;
    handOver.pause = null;
    handOver.attempts += 1;
    this.#handle({ type: 'transfer', to: to === 0 ? null : nodeId(to) });
  }

  /** Whether another attempt follows. */
  #triesAgain(handOver: PendingTransfer): boolean {
    if (handOver.pause !== null) return true;
    if (handOver.to !== 0 || handOver.attempts === ATTEMPTS_MAX) return false;
    handOver.pause = setTimeout(() => this.#attempt(handOver), PAUSE_MS);
    return true;
  }

  /** Checks whether a report of the replica ends a transfer. */
  report(report: Report): void {
    if (this.#running.size === 0) return;
    if (report.type !== 'role' && report.type !== 'decision') return;
    const reason = report.type === 'decision' ? toEnglish(report.phrase) : '';
    for (const handOver of [...this.#running]) {
      const end = this.#endOf(handOver, reason);
      if (end === null || (end.type === 'kept' && this.#triesAgain(handOver))) continue;
      this.#end(handOver, end);
    }
  }

  /** Ends all transfers, because the node stops. */
  close(): void {
    for (const handOver of [...this.#running]) this.#end(handOver, this.#standingAtTheEnd());
  }

  /** Returns how the transfer ended; null if it is still running. */
  #endOf({ to, term }: PendingTransfer, reason: string): TransferOutcome | null {
    const { raft } = this.#replica;
    if (raft.role !== 'leader') {
      const { leader } = raft;
      return leader === null || raft.term === term
        ? null
        : { type: 'done', leader, term: raft.term };
    }
    if (raft.term > term) {
      return { type: 'kept', reason: `it was elected again, in term ${raft.term}` };
    }
    const { transferTarget } = raft;
    if (transferTarget === null) return { type: 'kept', reason };
    return to === 0 || to === transferTarget
      ? null
      : { type: 'kept', reason: `it was asked to hand over to node ${transferTarget} instead` };
  }

  #standingAtTheEnd(): TransferOutcome {
    return this.#replica.raft.role === 'leader'
      ? { type: 'kept', reason: 'the transfer timed out' }
      : { type: 'lost' };
  }

  #end(handOver: PendingTransfer, end: TransferOutcome): void {
    if (!this.#running.delete(handOver)) return;
    clearTimeout(handOver.timer ?? undefined);
    clearTimeout(handOver.pause ?? undefined);
    handOver.ended(end);
  }
}
