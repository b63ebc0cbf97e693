/**
 * Runs the leadership transfers that operators request through the admin service (Raft dissertation, section
 * 3.10). Raft performs a transfer, but does not return its result. So this class watches the role of the node,
 * retries, and reports the outcome.
 */
import { nodeId, type Raft } from '../../core/raft/index.js';
import type { ReplicaEvent, Report } from '../node/core/ports.js';
import { toEnglish } from '../../core/events/phrase.js';

/** A leader gives up a transfer after an election timeout. One slow sync of the transferee can take longer. */
const ATTEMPTS_MAX = 3;
/** Writes wait during an attempt. This pause before the next one lets them finish. */
const RETRY_MS = 200;

export type TransferOutcome =
  | { readonly type: 'done'; readonly leader: number; readonly term: number }
  /** This node is still the leader, or was elected again. */
  | { readonly type: 'kept'; readonly reason: string }
  /** This node is no longer the leader, and knows no new one. */
  | { readonly type: 'lost' };

interface PendingTransfer {
  /** The node that should lead. With 0, Raft chooses the follower with the longest log. */
  readonly to: number;
  /** The term in which this node led at the request. */
  readonly term: number;
  readonly onEnd: (outcome: TransferOutcome) => void;
  attempts: number;
  timer: NodeJS.Timeout | null;
  /** The timer of the next attempt, or null during an attempt. */
  retryTimer: NodeJS.Timeout | null;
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
   * `onEnd` is called once, within `timeoutMs`.
   */
  begin(to: number, timeoutMs: number, onEnd: (outcome: TransferOutcome) => void): void {
    const { raft } = this.#replica;
    const transfer: PendingTransfer = {
      to,
      term: raft.term,
      onEnd,
      attempts: 0,
      timer: null,
      retryTimer: null,
    };
    transfer.timer = setTimeout(() => this.#end(transfer, this.#outcomeAtTimeout()), timeoutMs);
    this.#running.add(transfer);
    this.#attempt(transfer);
  }

  #attempt(transfer: PendingTransfer): void {
    const { to } = transfer;
    transfer.retryTimer = null;
    transfer.attempts += 1;
    this.#handle({ type: 'transfer', to: to === 0 ? null : nodeId(to) });
  }

  /** Plans another attempt if one is allowed, and returns whether one follows. */
  #planRetry(transfer: PendingTransfer): boolean {
    if (transfer.retryTimer !== null) return true;
    if (transfer.to !== 0 || transfer.attempts === ATTEMPTS_MAX) return false;
    transfer.retryTimer = setTimeout(() => this.#attempt(transfer), RETRY_MS);
    return true;
  }

  /** Checks whether a report of the replica ends a transfer. */
  report(report: Report): void {
    if (this.#running.size === 0) return;
    if (report.type !== 'role' && report.type !== 'decision') return;
    const reason = report.type === 'decision' ? toEnglish(report.phrase) : '';
    for (const transfer of [...this.#running]) {
      const outcome = this.#findOutcome(transfer, reason);
      if (outcome === null || (outcome.type === 'kept' && this.#planRetry(transfer))) continue;
      this.#end(transfer, outcome);
    }
  }

  /** Ends all transfers, because the node stops. */
  close(): void {
    for (const transfer of [...this.#running]) this.#end(transfer, this.#outcomeAtTimeout());
  }

  /** Returns how the transfer ended, or null if it is still running. */
  #findOutcome({ to, term }: PendingTransfer, reason: string): TransferOutcome | null {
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

  #outcomeAtTimeout(): TransferOutcome {
    return this.#replica.raft.role === 'leader'
      ? { type: 'kept', reason: 'the transfer timed out' }
      : { type: 'lost' };
  }

  #end(transfer: PendingTransfer, outcome: TransferOutcome): void {
    if (!this.#running.delete(transfer)) return;
    clearTimeout(transfer.timer ?? undefined);
    clearTimeout(transfer.retryTimer ?? undefined);
    transfer.onEnd(outcome);
  }
}
