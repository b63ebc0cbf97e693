/**
 * How a node tries to become the leader (paper, 5.2; dissertation, 9.6). `voter.ts` is the other side.
 *
 * An election has two rounds. As a pre-candidate, the node asks whether it could win, and changes no term. Only then
 * does it become a candidate. So a node that is cut off can't raise its term again and again, and depose a healthy
 * leader when it returns.
 *
 * The election timer starts the first round. A hint starts it earlier: that is a sign that the leader has failed,
 * namely a lost connection or a late heartbeat.
 */
import { decide, type Core } from './core.js';
import { armElection, nextHintDue } from './election-timers.js';
import { becomeLeader } from './leader.js';
import { isVoter } from './membership.js';
import { setVote, send } from './outbox.js';
import { failReads } from './read-index.js';
import { isInstalling } from './snapshot-transfer.js';
import { becomeFollower } from './step-down.js';
import { stopWatching, suspicionText } from './suspicion.js';
import { term, type Message, type MessageOf, type NodeId } from './types.js';
import { marks } from './descriptions.js';
import { phrase, type Phrase } from '../events/phrase.js';

/** How often a failed election that a hint started is repeated. After that, the normal election timer applies. */
const HINT_RETRIES_MAX = 5;

/** Asks the voters whether this node could win an election, before it increases the term. */
export function startPreVote(core: Core, hinted: boolean): void {
  if (!mayCampaign(core)) {
    standBack(core);
    return;
  }
  if (!hinted) {
    armElection(core);
    core.timers.hintDue = null;
  }
  const granted = isVoter(core.log.membership, core.id) ? [core.id] : [];
  enterElection(core, 'pre-candidate', { hinted, transfer: false, granted });
  const reason = hinted
    ? (suspicionText(core) ?? phrase('leader-disconnected'))
    : phrase('election-timeout');
  decide(core, phrase('pre-vote-started', { Reason: reason }));
  askVoters(core, {
    type: 'pre-vote-request',
    term: core.term,
    last: core.log.last,
    hinted,
  });
  winIfQuorum(core);
}

/** Increases the term and asks for votes. `transfer`: the leader asked this node to take over. */
export function startElection(core: Core, hinted: boolean, transfer: boolean): void {
  if (!mayCampaign(core)) {
    standBack(core);
    return;
  }
  const next = core.term + 1;
  if (next >= Number.MAX_SAFE_INTEGER) {
    throw new RangeError('the term has reached 2^53: start a new cluster from its data');
  }
  const { election, leader } = core;
  const byTransfer =
    leader === null ? phrase('transfer-from-leader') : phrase('transfer-from', { node: leader });
  const why = transfer
    ? byTransfer
    : phrase('pre-vote-won', { voters: marks(election?.granted ?? []) });
  setVote(core, { term: term(next), votedFor: core.id });
  armElection(core);
  core.timers.hintDue = null;
  // The node's own vote is not counted yet: it must be on disk first.
  enterElection(core, 'candidate', { hinted, transfer, granted: [] });
  decide(core, phrase('election-started', { term: next, Reason: why }));
  askVoters(core, { type: 'vote-request', term: core.term, last: core.log.last, transfer });
}

function mayCampaign(core: Core): boolean {
  return core.rules.mayCampaign(
    mayBeNeeded(core),
    core.muted || core.vote.lost !== undefined,
    isInstalling(core),
  );
}

/**
 * True for a voter, and for a node whose removal may not be committed yet: until then its log may be the only one that
 * a quorum votes for. Its own vote does not count in that case (dissertation, 4.2.2).
 */
function mayBeNeeded({ id, log, commitIndex }: Core): boolean {
  return isVoter(log.membership, id) || isVoter(log.membershipAt(commitIndex).membership, id);
}

/** A node that may not campaign only forgets its silent leader, and waits for another one. */
function standBack(core: Core): void {
  decide(core, phrase('no-campaign', { Reason: whyNot(core) }));
  core.timers.hintDue = null;
  armElection(core);
  if (core.role !== 'leader') becomeFollower(core, core.term, null);
}

function whyNot(core: Core): Phrase {
  if (isInstalling(core)) return phrase('installing-snapshot');
  const { lost } = core.vote;
  if (lost !== undefined) {
    return phrase('log-incomplete', { index: lost.index });
  }
  return core.muted ? phrase('no-data') : phrase('not-a-voter');
}

function enterElection(
  core: Core,
  role: 'pre-candidate' | 'candidate',
  election: NonNullable<Core['election']>,
): void {
  failReads(core, 'leader-changed');
  stopWatching(core);
  core.role = role;
  core.leader = null;
  core.timers.leaderLost = false;
  core.election = election;
}

/** Sends to all other voters, even to those that seem to be down. */
function askVoters(core: Core, message: Message): void {
  for (const voter of core.log.membership.voters) if (voter !== core.id) send(core, voter, message);
}

/** Counts a pre-vote. A reply about another term belongs to an earlier attempt, and is ignored. */
export function onPreVoteReply(core: Core, from: NodeId, reply: MessageOf<'pre-vote-reply'>): void {
  if (core.role !== 'pre-candidate' || reply.proposedTerm !== core.term + 1) return;
  if (reply.granted) takeVote(core, from);
}

/** Counts a vote. The caller has checked that the reply is of the current term. */
export function onVoteReply(core: Core, from: NodeId, { granted }: MessageOf<'vote-reply'>): void {
  if (core.role !== 'candidate') return;
  if (granted) takeVote(core, from);
  else retrySoon(core);
}

/** The node's own vote counts once it is on disk, because then the node cannot vote for another candidate. */
export function onVoteRecordDurable(core: Core): void {
  const { term: durable, votedFor } = core.outbox.durable;
  if (core.role === 'candidate' && durable === core.term && votedFor === core.id) {
    takeVote(core, core.id);
  }
}

function takeVote(core: Core, voter: NodeId): void {
  const { election } = core;
  if (election === null || !isVoter(core.log.membership, voter)) return;
  election.granted = core.rules.countVote(election.granted, voter);
  winIfQuorum(core);
}

/**
 * Ends a round when a majority has agreed. Any two majorities share a voter, and a voter has one vote in a term. So a
 * term has at most one leader (paper, figure 3, "Election Safety").
 */
function winIfQuorum(core: Core): void {
  const { election } = core;
  if (election === null) return;
  if (!core.rules.isQuorum(election.granted.length, core.log.membership.voters.length)) return;
  if (core.role === 'pre-candidate') {
    startElection(core, election.hinted, false);
  } else {
    decide(core, phrase('election-won', { term: core.term, voters: marks(election.granted) }));
    becomeLeader(core);
  }
}

/** After a split vote, an election that a hint started is repeated soon, without waiting for the election timer. */
function retrySoon(core: Core): void {
  const { election, timers } = core;
  if (election?.hinted !== true || timers.hintDue !== null) return;
  timers.hintDue = nextHintDue(core);
}

/** The connection to the leader is lost, or the leader is suspected. It counts as unreachable, and a pre-vote starts at `due`. */
export function takeHint(core: Core, due: number): void {
  const { timers } = core;
  timers.leaderLost = true;
  timers.hintAttempts = 0;
  timers.hintDue = due;
}

/** Starts the first or the next pre-vote of a hint when it is due. */
export function tickHint(core: Core): void {
  const { timers, now } = core;
  if (timers.hintDue === null || now < timers.hintDue) return;
  timers.hintAttempts += 1;
  if (timers.hintAttempts > 1 + HINT_RETRIES_MAX) {
    timers.hintDue = null;
    return;
  }
  timers.hintDue = nextHintDue(core);
  startPreVote(core, true);
}
