/**
 * Runs the leadership transfers that operators request through the admin service (Raft dissertation, section
 * 3.10). Raft performs a transfer, but does not return its result. So this class watches the role of the node,
 * retries, and reports the outcome.
 */
import { nodeId, type Raft } from '../../core/raft/index.js';
import type { ReplicaEvent, Report } from '../node/core/ports.js';
import { toEnglish } from '../../core/events/phrase.js';

/** Raft aborts an attempt after an election timeout. One slow disk sync on the target can cause that. */
const ATTEMPTS_MAX = 3;
/** Writes wait during an attempt. This pause before the next one lets them finish. */
const RETRY_MS = 200;
/** As the target of a transfer, it lets Raft choose the follower with the longest log. */
export const ANY_FOLLOWER = 0;

export type TransferOutcome =
  | { readonly type: 'done'; readonly leader: number; readonly term: number }
  /** This node is still the leader, or was elected again. */
  | { readonly type: 'kept'; readonly reason: string }
  /** This node is no longer the leader, and knows no new one. */
  | { readonly type: 'lost' };

interface PendingTransfer {
  /** The id of the node that should lead, or `ANY_FOLLOWER`. */
  readonly to: number;
  /** The term in which this node led when the transfer was requested. */
  readonly startTerm: number;
  readonly onEnd: (outcome: TransferOutcome) => void;
  attempts: number;
  readonly timeoutTimer: NodeJS.Timeout;
  /** The timer of the next attempt, or undefined during an attempt. */
  retryTimer?: NodeJS.Timeout | undefined;
}

interface TransferReplica {
  readonly raft: Pick<Raft, 'role' | 'term' | 'leader' | 'transferTarget'>;
}

export class LeadershipTransfers {
  readonly #replica: TransferReplica;
  readonly #sendToReplica: (event: ReplicaEvent) => void;
  readonly #pending = new Set<PendingTransfer>();

  constructor(replica: TransferReplica, sendToReplica: (event: ReplicaEvent) => void) {
    this.#replica = replica;
    this.#sendToReplica = sendToReplica;
  }

  /**
   * Starts a transfer; this node must be the leader. Only a transfer to `ANY_FOLLOWER` is retried. `onEnd` is called
   * once, within `timeoutMs`.
   */
  begin(to: number, timeoutMs: number, onEnd: (outcome: TransferOutcome) => void): void {
    const startTerm = this.#replica.raft.term;
    const timeoutTimer = setTimeout(() => this.#end(transfer, this.#outcomeOfAbort()), timeoutMs);
    const transfer: PendingTransfer = { to, startTerm, onEnd, timeoutTimer, attempts: 0 };
    this.#pending.add(transfer);
    this.#attempt(transfer);
  }

  #attempt(transfer: PendingTransfer): void {
    const { to } = transfer;
    transfer.retryTimer = undefined;
    transfer.attempts += 1;
    this.#sendToReplica({ type: 'transfer', to: to === ANY_FOLLOWER ? null : nodeId(to) });
  }

  /** Schedules another attempt if one is allowed. Returns true if an attempt is now scheduled. */
  #scheduleRetry(transfer: PendingTransfer): boolean {
    if (transfer.retryTimer !== undefined) return true;
    if (transfer.to !== ANY_FOLLOWER || transfer.attempts === ATTEMPTS_MAX) return false;
    transfer.retryTimer = setTimeout(() => this.#attempt(transfer), RETRY_MS);
    return true;
  }

  /** Ends or retries the transfers whose attempt is over. Call it for each report of the replica. */
  report(report: Report): void {
    if (this.#pending.size === 0) return;
    if (report.type !== 'role' && report.type !== 'decision') return;
    // A `decision` report explains a step of Raft, for example why it aborted the transfer.
    const reason = report.type === 'decision' ? toEnglish(report.phrase) : '';
    for (const transfer of [...this.#pending]) {
      const outcome = this.#findOutcome(transfer, reason);
      if (outcome === null || (outcome.type === 'kept' && this.#scheduleRetry(transfer))) continue;
      this.#end(transfer, outcome);
    }
  }

  close(): void {
    for (const transfer of [...this.#pending]) this.#end(transfer, this.#outcomeOfAbort());
  }

  /** Returns how the transfer ended, or null if it is still running. */
  #findOutcome({ to, startTerm }: PendingTransfer, reason: string): TransferOutcome | null {
    const { role, leader, term, transferTarget } = this.#replica.raft;
    if (role !== 'leader') {
      return leader === null || term === startTerm ? null : { type: 'done', leader, term };
    }
    if (term > startTerm) return { type: 'kept', reason: `it was elected again, in term ${term}` };
    if (transferTarget === null) return { type: 'kept', reason };
    return to === ANY_FOLLOWER || to === transferTarget
      ? null
      : { type: 'kept', reason: `it was asked to hand over to node ${transferTarget} instead` };
  }

  #outcomeOfAbort(): TransferOutcome {
    return this.#replica.raft.role === 'leader'
      ? { type: 'kept', reason: 'the transfer timed out' }
      : { type: 'lost' };
  }

  #end(transfer: PendingTransfer, outcome: TransferOutcome): void {
    if (!this.#pending.delete(transfer)) return;
    clearTimeout(transfer.timeoutTimer);
    clearTimeout(transfer.retryTimer);
    transfer.onEnd(outcome);
  }
}
