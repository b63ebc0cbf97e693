/** How a node answers vote requests (paper, figure 2, "RequestVote"; dissertation, 9.6 and 4.2.3). */
import { decide, armElection, firstHintDue, nextHintDue, type Core } from './core.js';
import { isVoter } from './membership.js';
import { setVote, send } from './outbox.js';
import { becomeFollower } from './step-down.js';
import { confirm, isWatching } from './suspicion.js';
import { term, type LogPosition, type MessageOf, type NodeId } from './types.js';
import { comparison, mark } from './descriptions.js';
import { phrase, type Phrase } from '../events/phrase.js';

export function onPreVoteRequest(
  core: Core,
  from: NodeId,
  request: MessageOf<'pre-vote-request'>,
): void {
  const refusal = preVoteRefusal(core, from, request);
  const granted = refusal === null;
  const proposedTerm = term(request.term + 1);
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
 * This node has no leader either, and its log is newer than that of the other node. It may have asked in vain before, because
 * the other node was more patient.
 */
function campaignInstead(core: Core, last: LogPosition): void {
  const { detector, role, leader, vote, timers } = core;
  const isFree = role === 'pre-candidate' || (leader === null && vote.votedFor === null);
  if (detector === null || !isFree || shorterLog(core, last) === null) return;
  timers.hintAttempts = 0;
  timers.hintDue = Math.min(timers.hintDue ?? Infinity, firstHintDue(core));
}

export function onVoteRequest(core: Core, from: NodeId, request: MessageOf<'vote-request'>): void {
  // This check comes before the term: a node with a working leader ignores requests of a higher term.
  const isObeyed = request.transfer || endsTermAnyway(core, from);
  const deaf = core.muted ? MUTED : isObeyed ? null : stickiness(core, from);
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

/**
 * A voter that has won its pre-vote will refuse the next heartbeat, and so depose the leader. With adaptive timers, a leader often
 * comes back at that moment. If the others then ignored the candidate, nobody would lead until an election timer expires.
 */
function endsTermAnyway({ detector, log }: Core, candidate: NodeId): boolean {
  return detector !== null && isVoter(log.membership, candidate);
}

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

/** The reply waits until the vote record is on disk (rule 2). A repeated request gets the same answer (rule 4). */
function grant(core: Core, candidate: NodeId, why: Phrase): void {
  const { term: now, vote } = core;
  if (core.role !== 'follower') becomeFollower(core, now, null);
  if (vote.votedFor !== candidate) {
    setVote(core, { term: now, votedFor: candidate });
    const yes = { candidate, term: now, preVote: false, granted: true };
    decide(core, phrase('vote-granted', { node: candidate, term: now, Reason: why }), yes);
  }
  core.timers.hintDue = null;
  armElection(core);
  send(core, candidate, { type: 'vote-reply', term: now, granted: true });
}

/**
 * If the last message of the leader is not older than this number of heartbeats, the node helps nobody to replace it.
 */
const STICKY_HEARTBEATS = 10;

const MUTED = phrase('waits-for-data');

function olderTerm(core: Core, asked: number): Phrase {
  return phrase('older-term', { term: asked, ownTerm: core.term });
}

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
