/**
 * The rules of the protocol as small functions. Tests and the dashboard's lessons replace a rule with a mutant,
 * to show what breaks. That is why even constant rules are functions. The numbers refer to README.md.
 */
import { isQuorum } from './quorum.js';
import type { LogIndex, LogPosition, NodeId, Term, Vote } from './types.js';

/** What this node knows about its leader when another node asks for a vote. */
export interface LeaderContact {
  /** True if this node itself leads. */
  readonly leading: boolean;
  readonly leader: NodeId | null;
  /**
   * Milliseconds since the last message of the leader. Null if no such message has arrived since this process started.
   */
  readonly silenceMs: number | null;
  /** True if the connection to the leader is lost. The leader then does not count as reachable. */
  readonly lost: boolean;
}

/** A follower, and when its last message of this term arrived, in milliseconds. */
export interface LastContact {
  readonly node: NodeId;
  readonly lastContactAt: number;
}

export interface Rules {
  /** Rules 2, 5: a message may be sent once the vote record that it needs is durable. */
  readonly maySend: (needed: Vote, durable: Vote) => boolean;
  /** Rule 3: after a restart, the term and the vote are those on disk. */
  readonly voteAtStart: (recovered: Vote) => Vote;
  /** Rules 1, 3, 4: one vote per term, and the same answer to the same candidate. */
  readonly mayVote: (vote: Vote, candidate: NodeId) => boolean;
  /** Rule 6 (paper, 5.4.1): the log with the later last term is newer; with equal terms, the longer log. */
  readonly isUpToDate: (candidate: LogPosition, local: LogPosition) => boolean;
  /**
   * Rule 6 for a node that lost the end of its log. It votes as if its log still ended at the last entry
   * that it had acknowledged. Otherwise a candidate could win that lacks entries which were committed with
   * this node's acknowledgement.
   */
  readonly lastEntryForVoting: (local: LogPosition, lost: LogPosition | null) => LogPosition;
  /** Rule 7: each voter counts once, even if its reply arrives several times. */
  readonly countVote: (granted: readonly NodeId[], voter: NodeId) => readonly NodeId[];
  /** A quorum is a strict majority of the voters, so that any two quorums overlap. */
  readonly isQuorum: (count: number, voters: number) => boolean;
  /** Rules 9, 10: a node that receives messages from a leader does not help another node to replace that leader. */
  readonly isSticky: (contact: LeaderContact, candidate: NodeId, timeoutMs: number) => boolean;
  /**
   * Rule 11: a voter may campaign, unless it may have lost data (`muted`) or a snapshot is about to replace its log.
   */
  readonly mayCampaign: (voter: boolean, muted: boolean, installing: boolean) => boolean;
  /** Rule 8: requests from the leader of an older term are refused. The refusal carries the newer term. */
  readonly acceptsLeader: (fromLeader: Term, current: Term) => boolean;
  /** Rules 7, 21: replies from an older term are ignored. */
  readonly isOfThisTerm: (replyTerm: Term, current: Term) => boolean;
  /** Rule 13 (paper, 5.3): two logs agree up to an index if their entries there have the same term. */
  readonly logsMatch: (local: Term | null, fromLeader: Term) => boolean;
  /** Rule 14: two entries conflict only if their terms differ. */
  readonly conflicts: (local: Term, fromLeader: Term) => boolean;
  /** Rule 16: a follower commits up to the leader's commit index, but only where its log is known to match. */
  readonly followerCommit: (fromLeader: LogIndex, verified: LogIndex) => LogIndex;
  /** Rule 17: a heartbeat carries no commit index beyond the entries that the follower is known to have. */
  readonly heartbeatCommit: (match: LogIndex, commit: LogIndex) => LogIndex;
  /** Rule 18 (paper, 5.4.2): only entries of the current term are committed by counting replicas. */
  readonly mayCommitByCount: (entryTerm: Term | null, current: Term) => boolean;
  /** Rule 19: a leader counts itself only for entries that are durable on its own disk. */
  readonly ownMatch: (durable: LogIndex, last: LogIndex) => LogIndex;
  /** Rule 20: a follower acknowledges only entries that are durable and verified against this term's leader. */
  readonly acknowledged: (durable: LogIndex, verified: LogIndex) => LogIndex;
  /** Rule 21: the match index never decreases, so older replies change nothing. */
  readonly nextMatch: (known: LogIndex, reported: LogIndex) => LogIndex;
  /** Rule 23: the report of a finished write has an index and a term, and both must match the log. */
  readonly isStillInLog: (inLog: Term | null, reported: Term) => boolean;
  /** Rule 28: a new leader knows the newest commit index only after it has committed an entry of its own term. */
  readonly mayAnswerReads: (committedTerm: Term | null, current: Term) => boolean;
  /** Rule 29: each round of confirmations has its own number. */
  readonly nextRound: (previous: number) => number;
  /** Rule 29: each ReadIndex request of a follower has its own number, even if it repeats an earlier one. */
  readonly nextReadIndexId: (previous: number) => number;
  /** Rule 31: a leader never relies on a clock to know that it still leads: clocks drift, and processes pause. */
  readonly trustsClock: (peers: readonly LastContact[], now: number) => boolean;
  /** Rule 31: a leader may answer a read only after a quorum has confirmed that it still leads. */
  readonly confirmsRead: (confirmations: number, voters: number) => boolean;
  /** Rule 35: a received snapshot is not installed if all its entries are already committed on this node. */
  readonly isOldSnapshot: (snapshotIndex: LogIndex, commit: LogIndex) => boolean;
  /** Rule 34: the log contains everything in a snapshot if its entry at the snapshot's index has the same term. */
  readonly holdsSnapshot: (local: Term | null, snapshotTerm: Term) => boolean;
  /** Rule 36: one uncommitted change at a time, and none before the first commit of this term. */
  readonly mayChangeMembership: (pending: boolean, committedInTerm: boolean) => boolean;
  /** Rule 37: if the entry of a membership is truncated, that membership no longer applies. */
  readonly revertsTruncatedMembership: () => boolean;
  /** Rule 40: no proposals during a leadership transfer, so that the next leader can catch up. */
  readonly mayPropose: (transferring: boolean) => boolean;
}

const minIndex = (a: LogIndex, b: LogIndex): LogIndex => (a < b ? a : b);

const isUpToDate = (candidate: LogPosition, local: LogPosition): boolean =>
  candidate.term > local.term || (candidate.term === local.term && candidate.index >= local.index);

export const RULES: Rules = Object.freeze<Rules>({
  maySend: (needed, durable) =>
    durable.term === needed.term &&
    (needed.votedFor === null || durable.votedFor === needed.votedFor) &&
    // A node that lost the end of its log must first record that loss durably.
    (needed.lost === undefined || durable.lost !== undefined),
  voteAtStart: (recovered) => recovered,
  mayVote: (vote, candidate) => vote.votedFor === null || vote.votedFor === candidate,
  isUpToDate,
  lastEntryForVoting: (local, lost) => (lost === null || isUpToDate(local, lost) ? local : lost),
  countVote: (granted, voter) => (granted.includes(voter) ? granted : [...granted, voter]),
  isQuorum,
  isSticky: (contact, candidate, timeoutMs) =>
    contact.leading ||
    (contact.leader !== null &&
      contact.leader !== candidate &&
      !contact.lost &&
      contact.silenceMs !== null &&
      contact.silenceMs < timeoutMs),
  mayCampaign: (voter, muted, installing) => voter && !muted && !installing,
  acceptsLeader: (fromLeader, current) => fromLeader >= current,
  isOfThisTerm: (reply, current) => reply === current,
  logsMatch: (local, fromLeader) => local === fromLeader,
  conflicts: (local, fromLeader) => local !== fromLeader,
  followerCommit: minIndex,
  heartbeatCommit: minIndex,
  mayCommitByCount: (entry, current) => entry === current,
  ownMatch: (durable) => durable,
  acknowledged: minIndex,
  nextMatch: (known, reported) => (reported > known ? reported : known),
  isStillInLog: (inLog, reported) => inLog === reported,
  mayAnswerReads: (committed, current) => committed === current,
  nextRound: (previous) => previous + 1,
  nextReadIndexId: (previous) => previous + 1,
  trustsClock: () => false,
  confirmsRead: isQuorum,
  isOldSnapshot: (snapshot, commit) => snapshot <= commit,
  holdsSnapshot: (local, snapshot) => local === snapshot,
  mayChangeMembership: (pending, committedInTerm) => !pending && committedInTerm,
  revertsTruncatedMembership: () => true,
  mayPropose: (transferring) => !transferring,
});
