/**
 * The rules of a node outside Raft: what it applies, whom it answers, and which peers it accepts. Production uses
 * `NODE_RULES`. Tests and lessons replace one rule to show what goes wrong without it.
 */
import type { HistoryPosition } from '../../../core/kv/index.js';
import type { LogIndex } from '../../../core/raft/index.js';

export interface NodeRules {
  /** Rule 25: only committed entries are applied and answered (paper, 5.3; R27). */
  readonly applies: (committed: LogIndex, last: LogIndex) => LogIndex;
  /** A linearizable read needs a ReadIndex request to the leader (dissertation, 6.4). */
  readonly asksLeader: (linearizable: boolean) => boolean;
  /** Rule 30: a read waits until this node has applied the index that the leader returned. */
  readonly mayAnswerRead: (named: number, applied: number) => boolean;
  /** A read with a minimum revision waits until this node has that revision. */
  readonly hasRevision: (asked: number, revision: number) => boolean;
  /** When a leader steps down, the outcome of its pending writes is unknown: other entries may take their indexes. */
  readonly forgetsProposals: () => boolean;
  /** A known node id with a different data directory has lost its vote and its log, so its messages are ignored. */
  readonly isStranger: (known: string, storeId: string) => boolean;
  /** A request is rejected if the resources that clients use have reached their limit. */
  readonly hasRoom: (held: number, max: number) => boolean;
  /**
   * A new leader does not know when a lease was last kept alive, so it grants each a full term. `isOld`: the lease is from
   * before its election.
   */
  readonly leaseTermMs: (ttlMs: number, isOld: boolean) => number;
  /** A lease can't be kept alive any more when its end is in the log. */
  readonly mayRenewLease: (isEnding: boolean) => boolean;
  /** A watch asks the leader before it begins, so that it misses nothing that was committed before. */
  readonly watchAsksLeader: () => boolean;
  /** A watch that another node has begun goes on at the place up to which it was served. */
  readonly resumesWatchAt: (served: HistoryPosition) => HistoryPosition;
  /** A watch whose client is slow goes on with the changes that were not sent, and not after all that were read. */
  readonly servesSlowWatchFrom: (unsent: HistoryPosition, read: HistoryPosition) => HistoryPosition;
  /** A watch that got a part of a revision gets a message at the end of that revision, even without further changes. */
  readonly endsPartialRevision: () => boolean;
  /**
   * The format level that the leader may write: this release writes it, and all members can read it. `read`: the
   * highest level of each other member; 0 for one that is not connected, because it may run any release.
   */
  readonly formatToWrite: (written: number, read: readonly number[]) => number;
}

export const NODE_RULES: NodeRules = Object.freeze<NodeRules>({
  applies: (committed) => committed,
  asksLeader: (linearizable) => linearizable,
  mayAnswerRead: (named, applied) => named <= applied,
  hasRevision: (asked, revision) => asked <= revision,
  forgetsProposals: () => true,
  isStranger: (known, storeId) => known !== storeId,
  hasRoom: (held, max) => held < max,
  leaseTermMs: (ttlMs) => ttlMs,
  mayRenewLease: (isEnding) => !isEnding,
  watchAsksLeader: () => true,
  resumesWatchAt: (served) => served,
  servesSlowWatchFrom: (unsent) => unsent,
  endsPartialRevision: () => true,
  formatToWrite: (written, read) => Math.min(written, ...read),
});
