/**
 * How a node grants or refuses its vote (paper, figure 2, "RequestVote") and its pre-vote (dissertation, 9.6).
 * `candidate.ts` is the other side. Two rules make elections safe:
 * - A node votes for at most one candidate in a term. So a term has at most one leader (paper, 5.2).
 * - It votes only for a candidate whose log is at least as up-to-date as its own. A committed entry is on a majority,
 *   and a winner needs a vote from that majority. So every leader has all committed entries (paper, 5.4.1).
 */
import { explain, type RunningState } from './running-state.js';
import { resetElectionTimer, firstHintDue, nextHintDue } from './election-timers.js';
import { isVoter } from './membership.js';
import { setVote, send } from './outbox.js';
import { becomeFollower } from './step-down.js';
import { confirmSuspicion, isWatching } from './suspicion.js';
import { term as toTerm, type LogPosition, type MessageOf, type NodeId } from './types.js';
import { describeLogs } from './decision-text.js';
import { formatNodes, phrase, type Phrase } from '../events/phrase.js';

/** For this many heartbeat intervals after the leader's last message, a node refuses other candidates. */
const STICKY_HEARTBEATS = 10;

/** Why a `muted` node does not vote: it has no data, so its disk may have been replaced, and its earlier votes lost. */
const WAITS_FOR_DATA = phrase('waits-for-data');

/** Handles RequestVote: enters the candidate's term if that is newer, and then grants or refuses the vote. */
export function onVoteRequest(
  raft: RunningState,
  from: NodeId,
  request: MessageOf<'vote-request'>,
): void {
  // This check comes before the term: a node with a working leader ignores requests of a higher term.
  const overridesLeader = request.transfer || endsTermAnyway(raft, from);
  const stickinessReason = overridesLeader ? null : checkStickiness(raft, from);
  const reasonToIgnore = raft.muted ? WAITS_FOR_DATA : stickinessReason;
  const negativeAnswer = { candidate: from, term: request.term, preVote: false, granted: false };
  if (request.term > raft.term) {
    if (reasonToIgnore !== null) {
      explain(raft, phrase('vote-ignored', { node: from, Reason: reasonToIgnore }), negativeAnswer);
      return;
    }
    becomeFollower(raft, request.term, null);
  }
  const refusal = checkVote(raft, from, request);
  if (refusal === null) {
    grantVote(raft, from, explainGrant(raft, request));
    return;
  }
  explain(raft, phrase('vote-refused', { node: from, Reason: refusal }), negativeAnswer);
  send(raft, from, { type: 'vote-reply', term: raft.term, granted: false });
  if (request.term === raft.term) campaignInstead(raft, request.last);
}

/** Returns the reason to refuse the vote, or null if the candidate gets the vote. */
function checkVote(
  raft: RunningState,
  from: NodeId,
  request: MessageOf<'vote-request'>,
): Phrase | null {
  const { vote, leader, rules } = raft;
  if (request.term < raft.term) return explainOlderTerm(raft, request.term);
  if (raft.muted) return WAITS_FOR_DATA;
  if (!rules.mayVote(vote, from)) {
    const other = vote.votedFor === null ? 'nobody' : formatNodes([vote.votedFor]);
    return phrase('already-voted', { candidate: other, term: vote.term });
  }
  if (leader !== null && leader !== from) {
    return phrase('term-has-leader', { node: leader, term: vote.term });
  }
  return checkLogUpToDate(raft, request.last);
}

/**
 * Grants the vote. `send` holds the reply back until the vote is on disk, so that a restart can't undo the vote. A
 * repeated request gets the same answer, because the first reply may have been lost (rules 2 and 4 in README.md).
 */
function grantVote(raft: RunningState, candidate: NodeId, reason: Phrase): void {
  const { term, vote } = raft;
  if (raft.role !== 'follower') becomeFollower(raft, term, null);
  if (vote.votedFor !== candidate) {
    setVote(raft, { term, votedFor: candidate });
    const answer = { candidate, term, preVote: false, granted: true };
    explain(raft, phrase('vote-granted', { node: candidate, term, Reason: reason }), answer);
  }
  // The candidate needs time to win. A campaign of this node would only disturb the candidate.
  raft.timers.hintDue = null;
  resetElectionTimer(raft);
  send(raft, candidate, { type: 'vote-reply', term, granted: true });
}

/**
 * Whether the leader's term ends even if this node ignores the candidate. A candidate has a higher term, so its reply
 * to the next heartbeat deposes the leader. That is common with adaptive timers, where a suspected leader is often only
 * late. Ignoring the candidate would then leave the cluster without a leader until an election timer expires.
 */
function endsTermAnyway({ detector, log }: RunningState, candidate: NodeId): boolean {
  return detector !== null && isVoter(log.membership, candidate);
}

/**
 * Answers whether this node would vote for the sender in the next term. The answer is no promise, so it is not
 * persisted.
 */
export function onPreVoteRequest(
  raft: RunningState,
  from: NodeId,
  request: MessageOf<'pre-vote-request'>,
): void {
  const refusal = checkPreVote(raft, from, request);
  const granted = refusal === null;
  const proposedTerm = toTerm(request.term + 1);
  const decision = granted
    ? phrase('pre-vote-granted', { node: from, Reason: explainGrant(raft, request) })
    : phrase('pre-vote-refused', { node: from, Reason: refusal });
  explain(raft, decision, { candidate: from, term: proposedTerm, preVote: true, granted });
  // `hinted` means that the sender has lost its connection to the leader, or has missed a heartbeat.
  if (granted) yieldToCandidate(raft, from);
  else if (request.hinted) campaignInstead(raft, request.last);
  if (request.hinted && request.term === raft.term) confirmSuspicion(raft);
  send(raft, from, { type: 'pre-vote-reply', term: raft.term, granted, proposedTerm });
}

/** Returns the reason for a refusal, or null. A pre-vote never changes the term or the vote (rule 9 in README.md). */
function checkPreVote(
  raft: RunningState,
  from: NodeId,
  request: MessageOf<'pre-vote-request'>,
): Phrase | null {
  if (request.term < raft.term) return explainOlderTerm(raft, request.term);
  if (raft.muted) return WAITS_FOR_DATA;
  return checkStickiness(raft, from) ?? checkLogUpToDate(raft, request.last);
}

/**
 * If two nodes lose their leader at the same time, the node that grants a pre-vote delays its own. If their requests
 * cross, the node with the higher id withdraws. Otherwise both would become candidates, and split the vote.
 */
function yieldToCandidate(raft: RunningState, to: NodeId): void {
  const { timers } = raft;
  // `hintDue` is the time of this node's own early pre-vote, after a sign that the leader has failed.
  if (timers.hintDue === null) return;
  timers.hintDue = Math.max(timers.hintDue, nextHintDue(raft));
  if (raft.role !== 'pre-candidate' || raft.id < to) return;
  explain(raft, phrase('pre-vote-withdrawn', { node: to }));
  becomeFollower(raft, raft.term, null);
}

/**
 * Starts a pre-vote soon if this node has no leader either, and its log is newer than the candidate's. This node's
 * earlier attempts may have failed only because the other node had a longer timeout.
 */
function campaignInstead(raft: RunningState, last: LogPosition): void {
  const { detector, role, leader, vote, timers } = raft;
  const isLeaderless = role === 'pre-candidate' || (leader === null && vote.votedFor === null);
  if (detector === null || !isLeaderless || checkLogUpToDate(raft, last) === null) return;
  timers.hintAttempts = 0;
  timers.hintDue = Math.min(timers.hintDue ?? Infinity, firstHintDue(raft));
}

function explainOlderTerm(raft: RunningState, requestTerm: number): Phrase {
  return phrase('older-term', { term: requestTerm, ownTerm: raft.term });
}

/**
 * Leader stickiness (dissertation, 4.2.3): returns a reason to refuse while this node has a working leader, and
 * otherwise null. So one node with a bad link can't depose a leader that the others still reach.
 */
function checkStickiness(raft: RunningState, candidate: NodeId): Phrase | null {
  const { leader, now, timers, rules, config, role } = raft;
  const { leaderContactAt, leaderLost: lost } = timers;
  const silenceMs = leaderContactAt === null ? null : now - leaderContactAt;
  const contact = { leading: role === 'leader', leader, silenceMs, lost };
  // With fixed timers, the limit is short because other nodes may have shorter timeouts. While the failure detector
  // watches the leader, there is no limit: the detector decides when the leader is lost.
  const stickyMs = Math.min(config.electionTimeoutMsMin, STICKY_HEARTBEATS * config.heartbeatMs);
  if (!rules.isSticky(contact, candidate, isWatching(raft) ? Infinity : stickyMs)) return null;
  if (role === 'leader') return phrase('voter-leads');
  return leader === null ? phrase('some-leader-alive') : phrase('leader-alive', { node: leader });
}

/** The election restriction (paper, 5.4.1). Returns a reason to refuse a less up-to-date log, or null. */
function checkLogUpToDate(raft: RunningState, last: LogPosition): Phrase | null {
  const ownLast = votingPosition(raft);
  if (raft.rules.isUpToDate(last, ownLast)) return null;
  return describeLogs(last, ownLast, true);
}

function explainGrant(raft: RunningState, { last }: { readonly last: LogPosition }): Phrase {
  return describeLogs(last, votingPosition(raft), false);
}

/** The end of this node's log for elections. It includes acknowledged entries that the disk has lost. */
const votingPosition = ({ rules, log, vote }: RunningState): LogPosition =>
  rules.lastEntryForVoting(log.last, vote.lost ?? null);
