/**
 * The safety rules of a node outside Raft: what it applies, whom it answers, and which peers it accepts. Production
 * uses `NODE_RULES`. Tests and lessons replace one rule with a mutant, to show why the rule is needed. The
 * numbers of rules are those of core/raft/README.md.
 */
import type { HistoryPosition } from '#core/kv/index.js';
import type { LogIndex } from '#core/raft/index.js';

export interface NodeRules {
  /** Rule 25: returns the last index that may be applied, which is the commit index (Raft paper, section 5.3). */
  readonly applies: (committed: LogIndex, last: LogIndex) => LogIndex;
  /** A linearizable read needs a ReadIndex request to the leader (dissertation, 6.4). */
  readonly asksLeader: (linearizable: boolean) => boolean;
  /** Rule 30: a read waits until this node has applied the index that the leader returned. */
  readonly mayAnswerRead: (readIndex: number, applied: number) => boolean;
  /** A read with a minimum revision waits until this node has that revision. */
  readonly hasRevision: (minRevision: number, revision: number) => boolean;
  /** When a leader steps down, the outcome of its pending writes is unknown: other entries may take their indexes. */
  readonly forgetsProposals: () => boolean;
  /**
   * A known node id with a different data directory has lost its vote and its log, so the messages of that node are
   * ignored.
   */
  readonly isOtherDirectory: (known: string, storeId: string) => boolean;
  /** A request is rejected if its caller has no room for the request in the memory pool for clients. */
  readonly admits: (hasRoom: boolean) => boolean;
  /**
   * A new leader does not know when a lease was last kept alive, so the lifetime is the full TTL.
   * `isInherited` says that the lease is from before the leader's election.
   */
  readonly leaseTermMs: (ttlMs: number, isInherited: boolean) => number;
  /** A lease can't be kept alive any more once its expiry has been proposed. */
  readonly mayRenewLease: (isEnding: boolean) => boolean;
  /** A watch asks the leader before it begins, so that it misses nothing that was committed before. */
  readonly watchAsksLeader: () => boolean;
  /** A watch that another node has begun resumes exactly where it was interrupted. */
  readonly resumesWatchAt: (resumePosition: HistoryPosition) => HistoryPosition;
  /** A watch whose client is slow continues with the first unsent change, and not after all changes that were read. */
  readonly servesSlowWatchFrom: (unsent: HistoryPosition, read: HistoryPosition) => HistoryPosition;
  /** A watch that got a part of a revision gets a message at the end of that revision, even without further changes. */
  readonly endsPartialRevision: () => boolean;
}

export const NODE_RULES: NodeRules = Object.freeze<NodeRules>({
  applies: (committed) => committed,
  asksLeader: (linearizable) => linearizable,
  mayAnswerRead: (readIndex, applied) => readIndex <= applied,
  hasRevision: (minRevision, revision) => minRevision <= revision,
  forgetsProposals: () => true,
  isOtherDirectory: (known, storeId) => known !== storeId,
  admits: (hasRoom) => hasRoom,
  leaseTermMs: (ttlMs) => ttlMs,
  mayRenewLease: (isEnding) => !isEnding,
  watchAsksLeader: () => true,
  resumesWatchAt: (resumePosition) => resumePosition,
  servesSlowWatchFrom: (unsent) => unsent,
  endsPartialRevision: () => true,
});
