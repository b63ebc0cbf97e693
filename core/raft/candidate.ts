/**
 * How a node tries to become the leader (paper, 5.2; dissertation, 9.6). `voter.ts` is the other side.
 *
 * An election has two rounds. As a pre-candidate, the node asks whether it could win, and changes no term. Only then
 * does it become a candidate. So a node that is cut off can't raise its term again and again, and depose a healthy
 * leader when it returns.
 *
 * The election timer starts the first round. A hint starts that round earlier. A hint is a sign that the leader has
 * failed, namely a lost connection or a late heartbeat.
 */
import { explain, type RunningState } from './running-state.js';
import { resetElectionTimer, nextHintDue } from './election-timers.js';
import { becomeLeader } from './leader.js';
import { isVoter } from './membership.js';
import { setVote, send } from './outbox.js';
import { failFollowerReads } from './read-index.js';
import { isInstalling } from './snapshot-transfer.js';
import { becomeFollower } from './step-down.js';
import { stopWatching, describeSuspicion } from './suspicion.js';
import { term, type Message, type MessageOf, type NodeId } from './types.js';
import { formatNodes, phrase, type Phrase } from '../events/phrase.js';

/** How often a failed election that a hint started is repeated. After that, the normal election timer applies. */
const HINT_RETRIES_MAX = 5;

/** Asks the voters whether this node could win an election, before it increases the term. */
export function startPreVote(raft: RunningState, hinted: boolean): void {
  if (!mayCampaign(raft)) {
    skipCampaign(raft);
    return;
  }
  if (!hinted) {
    resetElectionTimer(raft);
    raft.timers.hintDue = null;
  }
  const granted = isVoter(raft.log.membership, raft.id) ? [raft.id] : [];
  enterElection(raft, 'pre-candidate', { hinted, transfer: false, granted });
  const reason = hinted
    ? (describeSuspicion(raft) ?? phrase('leader-disconnected'))
    : phrase('election-timeout');
  explain(raft, phrase('pre-vote-started', { Reason: reason }));
  sendToVoters(raft, {
    type: 'pre-vote-request',
    term: raft.term,
    last: raft.log.last,
    hinted,
  });
  winIfQuorum(raft);
}

/** Increases the term and asks for votes. `transfer`: the leader asked this node to take over. */
export function startElection(raft: RunningState, hinted: boolean, transfer: boolean): void {
  if (!mayCampaign(raft)) {
    skipCampaign(raft);
    return;
  }
  const nextTerm = raft.term + 1;
  if (nextTerm >= Number.MAX_SAFE_INTEGER) {
    throw new RangeError('the term has reached 2^53: start a new cluster from its data');
  }
  const { election, leader } = raft;
  const transferReason =
    leader === null ? phrase('transfer-from-leader') : phrase('transfer-from', { node: leader });
  const reason = transfer
    ? transferReason
    : phrase('pre-vote-won', { voters: formatNodes(election?.granted ?? []) });
  setVote(raft, { term: term(nextTerm), votedFor: raft.id });
  resetElectionTimer(raft);
  raft.timers.hintDue = null;
  // The node's own vote is not counted yet: it must be on disk first.
  enterElection(raft, 'candidate', { hinted, transfer, granted: [] });
  explain(raft, phrase('election-started', { term: nextTerm, Reason: reason }));
  sendToVoters(raft, { type: 'vote-request', term: raft.term, last: raft.log.last, transfer });
}

/**
 * A node is `muted` if it has no data although the cluster may have data. `lost` is set if its disk lost acknowledged
 * entries.
 */
function mayCampaign(raft: RunningState): boolean {
  return raft.rules.mayCampaign(
    isVoterOrLeaving(raft),
    raft.muted || raft.vote.lost !== undefined,
    isInstalling(raft),
  );
}

/**
 * True for a voter, even if an uncommitted entry removes the voter. That node may be the only node whose log can win an
 * election, so it must campaign, but without counting its own vote (dissertation, 4.2.2).
 */
function isVoterOrLeaving({ id, log, commitIndex }: RunningState): boolean {
  return isVoter(log.membership, id) || isVoter(log.membershipAt(commitIndex).membership, id);
}

/** A node that may not campaign only forgets its silent leader, and waits for another leader. */
function skipCampaign(raft: RunningState): void {
  explain(raft, phrase('no-campaign', { Reason: explainSkippedCampaign(raft) }));
  raft.timers.hintDue = null;
  resetElectionTimer(raft);
  if (raft.role !== 'leader') becomeFollower(raft, raft.term, null);
}

function explainSkippedCampaign(raft: RunningState): Phrase {
  if (isInstalling(raft)) return phrase('installing-snapshot');
  const { lost } = raft.vote;
  if (lost !== undefined) {
    return phrase('log-incomplete', { index: lost.index });
  }
  return raft.muted ? phrase('no-data') : phrase('not-a-voter');
}

function enterElection(
  raft: RunningState,
  role: 'pre-candidate' | 'candidate',
  election: NonNullable<RunningState['election']>,
): void {
  failFollowerReads(raft, 'leader-changed');
  stopWatching(raft);
  raft.role = role;
  raft.leader = null;
  raft.timers.leaderLost = false;
  raft.election = election;
}

/** Sends to all other voters, even to those that seem to be down. */
function sendToVoters(raft: RunningState, message: Message): void {
  for (const voter of raft.log.membership.voters) if (voter !== raft.id) send(raft, voter, message);
}

/** Counts a pre-vote. A reply about another term belongs to an earlier attempt, and is ignored. */
export function onPreVoteReply(
  raft: RunningState,
  from: NodeId,
  reply: MessageOf<'pre-vote-reply'>,
): void {
  if (raft.role !== 'pre-candidate' || reply.proposedTerm !== raft.term + 1) return;
  if (reply.granted) countVoteFrom(raft, from);
}

/** Counts a vote. The caller has checked that the reply is of the current term. */
export function onVoteReply(
  raft: RunningState,
  from: NodeId,
  { granted }: MessageOf<'vote-reply'>,
): void {
  if (raft.role !== 'candidate') return;
  if (granted) countVoteFrom(raft, from);
  else retrySoon(raft);
}

/** The node's own vote counts once it is on disk, because then the node cannot vote for another candidate. */
export function countDurableOwnVote(raft: RunningState): void {
  const { term: durable, votedFor } = raft.outbox.durable;
  if (raft.role === 'candidate' && durable === raft.term && votedFor === raft.id) {
    countVoteFrom(raft, raft.id);
  }
}

function countVoteFrom(raft: RunningState, voter: NodeId): void {
  const { election } = raft;
  if (election === null || !isVoter(raft.log.membership, voter)) return;
  election.granted = raft.rules.countVote(election.granted, voter);
  winIfQuorum(raft);
}

/**
 * Ends a round when a majority has agreed. Any two majorities share a voter, and a voter has one vote in a term. So a
 * term has at most one leader (paper, figure 3, "Election Safety").
 */
function winIfQuorum(raft: RunningState): void {
  const { election } = raft;
  if (election === null) return;
  if (!raft.rules.isQuorum(election.granted.length, raft.log.membership.voters.length)) return;
  if (raft.role === 'pre-candidate') {
    startElection(raft, election.hinted, false);
  } else {
    explain(
      raft,
      phrase('election-won', {
        term: raft.term,
        voters: formatNodes(election.granted),
        count: election.granted.length,
        total: raft.log.membership.voters.length,
      }),
    );
    becomeLeader(raft);
  }
}

/** A refusal may mean a split vote. An election that a hint started is retried before the election timer expires. */
function retrySoon(raft: RunningState): void {
  const { election, timers } = raft;
  if (election?.hinted !== true || timers.hintDue !== null) return;
  timers.hintDue = nextHintDue(raft);
}

/** Marks the leader as unreachable after a hint, and schedules a pre-vote for the time `due`. */
export function scheduleEarlyPreVote(raft: RunningState, due: number): void {
  const { timers } = raft;
  timers.leaderLost = true;
  timers.hintAttempts = 0;
  timers.hintDue = due;
}

/** Starts the pre-vote that a hint has scheduled, and schedules its retry. */
export function tickEarlyPreVote(raft: RunningState): void {
  const { timers, now } = raft;
  if (timers.hintDue === null || now < timers.hintDue) return;
  timers.hintAttempts += 1;
  if (timers.hintAttempts > 1 + HINT_RETRIES_MAX) {
    timers.hintDue = null;
    return;
  }
  timers.hintDue = nextHintDue(raft);
  startPreVote(raft, true);
}
