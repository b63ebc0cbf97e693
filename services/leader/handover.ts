/**
 * Hands the leadership over without a request, if this leader cannot serve and another voter can. Such a leader still
 * sends heartbeats, so no follower would replace it. `shutdown.ts` and `divergence-guard.ts` have the other cases.
 */
import { phrase } from '#core/events/phrase.js';
import type { RaftView, RaftEvent } from '#core/raft/index.js';
import type { LeaderClock } from '#services/replica/clock.js';
import type { Ports } from '#services/replica/ports.js';
import type { Proposals } from './proposals.js';
import type { Transfers } from './transfers.js';

export interface HandoverDependencies {
  readonly ports: Pick<Ports, 'report'>;
  readonly raft: RaftView;
  readonly clock: Pick<LeaderClock, 'successors'>;
  readonly health: {
    readonly disk: { readonly isStalled: boolean; readonly isSlowest: boolean };
    readonly isCatchingUp: boolean;
  };
  readonly applier: { readonly hasEntries: boolean };
  readonly proposals: Proposals;
  readonly transfers: Transfers;
  readonly outbox: RaftEvent[];
}

export class Handover {
  readonly #dependencies: HandoverDependencies;

  constructor(dependencies: HandoverDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Hands over if this node has won an election before it caught up, and another voter is ready. If none is, this node
   * is as good as any. `hasAppliedOwnTerm`: the entries of earlier terms are applied.
   */
  checkReplay(hasAppliedOwnTerm: boolean, now: number): void {
    const { ports, raft, health, applier, transfers } = this.#dependencies;
    if (hasAppliedOwnTerm || !health.isCatchingUp || !applier.hasEntries) return;
    if (raft.readyVoters().length === 0) return;
    transfers.transferTo(null, now, () =>
      ports.report({ type: 'decision', phrase: phrase('not-ready-to-lead') }),
    );
  }

  /** Hands over from a wrong wall clock, to a ready voter with a better one. */
  checkClock(now: number): void {
    const { ports, raft, clock, transfers } = this.#dependencies;
    const node = clock.successors.find((voter) => raft.readyVoters().includes(voter));
    if (node === undefined) return;
    transfers.transferTo(node, now, () =>
      ports.report({ type: 'decision', phrase: phrase('clock-outvoted', { node }) }),
    );
  }

  /**
   * Hands over from a stalled disk, but only if another voter has a faster one. The disks can only be compared while
   * they write, so an idle leader proposes a no-op.
   */
  checkDisk(): void {
    const { raft, health, proposals, outbox } = this.#dependencies;
    if (!health.disk.isStalled) return;
    if (health.disk.isSlowest) outbox.push({ type: 'disk-stalled' });
    else if (raft.durableIndex === raft.lastIndex) proposals.addOwn({ kind: 'no-op' });
  }
}
