/**
 * How a node grants or refuses its vote (paper, figure 2, "RequestVote") and its pre-vote (dissertation, 9.6).
 * `candidate.ts` is the other side. Two rules make elections safe:
 * - A node votes for at most one candidate in a term. So a term has at most one leader (paper, 5.2).
 * - It votes only for a candidate whose log is at least as up-to-date as its own. A committed entry is on a majority,
 *   and a winner needs a vote from that majority. So every leader has all committed entries (paper, 5.4.1).
 */
import { decide, type Core } from './core.js';
import { armElection, firstHintDue, nextHintDue } from './election-timers.js';
import { isVoter } from './membership.js';
import { setVote, send } from './outbox.js';
import { becomeFollower } from './step-down.js';
import { confirm, isWatching } from './suspicion.js';
import { term as toTerm, type LogPosition, type MessageOf, type NodeId } from './types.js';
import { comparison, mark } from './descriptions.js';
import { phrase, type Phrase } from '../events/phrase.js';

/**
 * If the last message of the leader is not older than this number of heartbeats, the node helps nobody to replace it.
 */
const STICKY_HEARTBEATS = 10;

const MUTED = phrase('waits-for-data');

/** Handles RequestVote: enters the candidate's term if that is newer, and then grants or refuses the vote. */
export function onVoteRequest(core: Core, from: NodeId, request: MessageOf<'vote-request'>): void {
  // This check comes before the term: a node with a working leader ignores requests of a higher term.
  const overridesLeader = request.transfer || endsTermAnyway(core, from);
  const leaderAlive = overridesLeader ? null : stickiness(core, from);
  const deaf = core.muted ? MUTED : leaderAlive;
  const no = { candidate: from, term: request.term, preVote: false, granted: false };
  if (request.term > core.term) {
    if (deaf !== null) {
      decide(core, phrase('vote-ignored', { node: from, Reason: deaf }), no);
      return;
    }
    becomeFollower(core, request.term, null);
  }
  const refusal = voteRefusal(core, from, request);
  if (refusal === null) {
    grant(core, from, whyGood(core, request));
    return;
  }
  decide(core, phrase('vote-refused', { node: from, Reason: refusal }), no);
  send(core, from, { type: 'vote-reply', term: core.term, granted: false });
  if (request.term === core.term) campaignInstead(core, request.last);
}

/** Returns the reason to refuse the vote, or null if the candidate gets it. */
function voteRefusal(core: Core, from: NodeId, request: MessageOf<'vote-request'>): Phrase | null {
  const { vote, leader, rules } = core;
  if (request.term < core.term) return olderTerm(core, request.term);
  if (core.muted) return MUTED;
  if (!rules.mayVote(vote, from)) {
    const other = vote.votedFor === null ? 'nobody' : mark(vote.votedFor);
    return phrase('already-voted', { candidate: other, term: vote.term });
  }
  if (leader !== null && leader !== from) {
    return phrase('term-has-leader', { node: leader, term: vote.term });
  }
  return shorterLog(core, request.last);
}

/**
 * Grants the vote. `send` holds the reply back until the vote is on disk, so that a restart can't undo it (rule 2). A
 * repeated request gets the same answer, because the first reply may have been lost (rule 4).
 */
function grant(core: Core, candidate: NodeId, why: Phrase): void {
  const { term, vote } = core;
  if (core.role !== 'follower') becomeFollower(core, term, null);
  if (vote.votedFor !== candidate) {
    setVote(core, { term, votedFor: candidate });
    const yes = { candidate, term, preVote: false, granted: true };
    decide(core, phrase('vote-granted', { node: candidate, term, Reason: why }), yes);
  }
  // The candidate needs time to win. A campaign of this node would only disturb it.
  core.timers.hintDue = null;
  armElection(core);
  send(core, candidate, { type: 'vote-reply', term, granted: true });
}

/**
 * A voter that has won its pre-vote will refuse the next heartbeat, and so depose the leader. With adaptive timers, a leader often
 * comes back at that moment. If the others then ignored the candidate, nobody would lead until an election timer expires.
 */
function endsTermAnyway({ detector, log }: Core, candidate: NodeId): boolean {
  return detector !== null && isVoter(log.membership, candidate);
}

/**
 * Answers whether this node would vote for the sender in the next term. The answer binds nobody, so it is not written
 * to disk.
 */
export function onPreVoteRequest(
  core: Core,
  from: NodeId,
  request: MessageOf<'pre-vote-request'>,
): void {
  const refusal = preVoteRefusal(core, from, request);
  const granted = refusal === null;
  const proposedTerm = toTerm(request.term + 1);
  const decision = granted
    ? phrase('pre-vote-granted', { node: from, Reason: whyGood(core, request) })
    : phrase('pre-vote-refused', { node: from, Reason: refusal });
  decide(core, decision, { candidate: from, term: proposedTerm, preVote: true, granted });
  if (granted) yieldHint(core, from);
  else if (request.hinted) campaignInstead(core, request.last);
  if (request.hinted && request.term === core.term) confirm(core);
  send(core, from, { type: 'pre-vote-reply', term: core.term, granted, proposedTerm });
}

/** Returns the reason for a refusal, or null. A pre-vote never changes the term or the vote (rule 9). */
function preVoteRefusal(
  core: Core,
  from: NodeId,
  request: MessageOf<'pre-vote-request'>,
): Phrase | null {
  if (request.term < core.term) return olderTerm(core, request.term);
  if (core.muted) return MUTED;
  return stickiness(core, from) ?? shorterLog(core, request.last);
}

/**
 * If two nodes lose their leader at the same time, the second one delays its own pre-vote. If their requests cross, the one
 * with the higher id withdraws. Otherwise both would become candidates, and split the vote.
 */
function yieldHint(core: Core, to: NodeId): void {
  const { timers } = core;
  if (timers.hintDue === null) return;
  timers.hintDue = Math.max(timers.hintDue, nextHintDue(core));
  if (core.role !== 'pre-candidate' || core.id < to) return;
  decide(core, phrase('pre-vote-withdrawn', { node: to }));
  becomeFollower(core, core.term, null);
}

/**
 * Starts a pre-vote soon if this node has no leader either, and its log is newer than the candidate's. Its earlier
 * attempts may have failed only because the other node had a longer timeout.
 */
function campaignInstead(core: Core, last: LogPosition): void {
  const { detector, role, leader, vote, timers } = core;
  const isFree = role === 'pre-candidate' || (leader === null && vote.votedFor === null);
  if (detector === null || !isFree || shorterLog(core, last) === null) return;
  timers.hintAttempts = 0;
  timers.hintDue = Math.min(timers.hintDue ?? Infinity, firstHintDue(core));
}

function olderTerm(core: Core, asked: number): Phrase {
  return phrase('older-term', { term: asked, ownTerm: core.term });
}

/**
 * Leader stickiness (dissertation, 4.2.3): returns a reason to refuse while this node has a working leader, and
 * otherwise null. So one node with a bad link can't depose a leader that the others still reach.
 */
function stickiness(core: Core, candidate: NodeId): Phrase | null {
  const { leader, now, timers, rules, config, role } = core;
  const { leaderHeardAt, leaderLost: lost } = timers;
  const silenceMs = leaderHeardAt === null ? null : now - leaderHeardAt;
  const contact = { leading: role === 'leader', leader, silenceMs, lost };
  // The limit is a few heartbeats, because with fixed timeouts another node may have a shorter timeout than this one.
  const stickyMs = Math.min(config.electionTimeoutMsMin, STICKY_HEARTBEATS * config.heartbeatMs);
  if (!rules.isSticky(contact, candidate, isWatching(core) ? Infinity : stickyMs)) return null;
  if (role === 'leader') return phrase('voter-leads');
  return leader === null ? phrase('some-leader-alive') : phrase('leader-alive', { node: leader });
}

/**
 * The election restriction (paper, 5.4.1): returns a reason to refuse if the candidate's log is less up-to-date, and
 * otherwise null.
 */
function shorterLog(core: Core, last: LogPosition): Phrase | null {
  const mine = votingPosition(core);
  if (core.rules.isUpToDate(last, mine)) return null;
  return comparison(last, mine, true);
}

function whyGood(core: Core, { last }: { readonly last: LogPosition }): Phrase {
  return comparison(last, votingPosition(core), false);
}

const votingPosition = ({ rules, log, vote }: Core): LogPosition =>
  rules.votesAs(log.last, vote.lost ?? null);
