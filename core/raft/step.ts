/**
 * The dispatcher of Raft. Every event enters through `step`, which passes it to the module of the right role. Handlers
 * change the state and collect effects. They do no I/O, so the same events always give the same result.
 */
import { startElection, startPreVote, scheduleEarlyPreVote } from './candidate.js';
import { tickEarlyPreVote, onPreVoteReply, countDurableOwnVote, onVoteReply } from './candidate.js';
import { explain, type RunningState } from './running-state.js';
import { resetElectionTimer, firstHintDue } from './election-timers.js';
import { acknowledgeDurable, onLeaderProgress, onLeaderRequest } from './follower.js';
import { captureBefore, checkStep } from './invariants.js';
import {
  leaveIfRemoved,
  onDiskFailed,
  onDiskStalled,
  onFollowerLost,
  onFollowerMessage,
  onFollowerProgress,
  tickLeader,
} from './leader.js';
import { validateMessage } from './message-validation.js';
import { persistVote, clearLostIfRestored, send, voteBecameDurable } from './outbox.js';
import { changeMembership, propose } from './proposal.js';
import { requestReadIndex, onReadIndexReply, retryReadIndex, onLeaderRead } from './read-index.js';
import { advanceCommit } from './replication.js';
import {
  onSnapshotInstalled,
  onSnapshotRejected,
  onSnapshotSaved,
  onSnapshotStored,
  onSnapshotGone,
} from './snapshot-transfer.js';
import { becomeFollower } from './step-down.js';
import {
  clearSuspicion,
  forgetPeer,
  isWatching,
  speedUpHeartbeats,
  ignoreBurst,
  checkLeader,
} from './suspicion.js';
import { beginTransfer } from './leadership-transfer.js';
import type { Effect, LogPosition, Message, NodeId, RaftEvent, Term, Vote } from './types.js';
import { onPreVoteRequest, onVoteRequest } from './voter.js';
import { phrase } from '../events/phrase.js';

/** Handles one event and returns the effects. Throws InvariantBroken. */
export function step(raft: RunningState, event: RaftEvent, now: number): Effect[] {
  const before = captureBefore(raft);
  beginStep(raft, now);
  dispatch(raft, event);
  leaveIfRemoved(raft);
  finishStep(raft);
  checkStep(raft, before);
  return raft.effects;
}

function beginStep(raft: RunningState, now: number): void {
  raft.effects = [];
  raft.truncatedFrom = null;
  raft.membershipChanged = false;
  raft.installed = false;
  if (now > raft.now || !raft.started) raft.now = now;
  if (!raft.started) {
    raft.started = true;
    resetElectionTimer(raft);
  }
}

/** Emits the effects for this step's changes. Doing so at the end lets a new term and a vote share one disk write. */
function finishStep(raft: RunningState): void {
  const { reported, effects, role, term, leader, commitIndex } = raft;
  persistVote(raft);
  if (commitIndex > reported.commitIndex) {
    reported.commitIndex = commitIndex;
    effects.push({ type: 'commit', index: commitIndex });
  }
  if (raft.membershipChanged) {
    effects.push({ type: 'membership-changed', membership: raft.log.membership });
  }
  if (role !== reported.role || term !== reported.term || leader !== reported.leader) {
    if (term !== reported.term) ignoreBurst(raft);
    reported.role = role;
    reported.term = term;
    reported.leader = leader;
    effects.push({ type: 'role-changed', role, term, leader });
  }
}

function dispatch(raft: RunningState, event: RaftEvent): void {
  switch (event.type) {
    case 'tick':
      tick(raft);
      break;
    case 'message':
      onMessage(raft, event.from, event.message);
      break;
    case 'propose':
      speedUpHeartbeats(raft);
      propose(raft, event.bodies);
      break;
    case 'read':
      if (raft.leadership === null) requestReadIndex(raft, event.id);
      else onLeaderRead(raft, { from: null, id: event.id });
      break;
    case 'parallel-read':
      speedUpHeartbeats(raft);
      break;
    case 'transfer':
      beginTransfer(raft, event.to, false);
      break;
    case 'change-membership':
      changeMembership(raft, event.change, event.text);
      break;
    case 'vote-durable':
      onVoteDurable(raft, event.vote);
      break;
    case 'log-durable':
      onLogDurable(raft, event.last);
      break;
    case 'connection-lost':
      onConnectionLost(raft, event.peer);
      break;
    case 'receiving':
      if (raft.leadership !== null) onFollowerProgress(raft, raft.leadership, event.peer);
      else onLeaderProgress(raft, event.peer);
      break;
    case 'snapshot-saved':
      onSnapshotSaved(raft, event.snapshot, event.keepAfter);
      break;
    case 'snapshot-stored':
      onSnapshotStored(raft, event.index, event.offset);
      break;
    case 'snapshot-rejected':
      onSnapshotRejected(raft, event.index);
      break;
    case 'snapshot-installed':
      onSnapshotInstalled(raft, event.snapshot);
      break;
    case 'snapshot-gone':
      onSnapshotGone(raft, event.to, event.index);
      break;
    case 'campaign':
      if (raft.role !== 'leader') startPreVote(raft, false);
      break;
    case 'all-empty':
      raft.muted = false;
      break;
    case 'disk-stalled':
      onDiskStalled(raft);
      break;
    case 'disk-failed':
      onDiskFailed(raft);
      break;
  }
}

function tick(raft: RunningState): void {
  if (raft.leadership !== null) {
    tickLeader(raft, raft.leadership);
    return;
  }
  if (checkLeader(raft)) {
    resetElectionTimer(raft);
    // The leader is now suspected. The pre-vote needs no random delay, because nodes suspect the leader at different
    // times.
    scheduleEarlyPreVote(raft, raft.now);
  }
  tickEarlyPreVote(raft);
  if (raft.now >= raft.timers.electionDue && !isWatching(raft)) {
    if (raft.detector !== null) raft.detector.timeouts += 1;
    startPreVote(raft, false);
  }
  retryReadIndex(raft);
}

function onVoteDurable(raft: RunningState, vote: Vote): void {
  voteBecameDurable(raft, vote);
  countDurableOwnVote(raft);
}

/** Ignores a report about entries that were truncated since their write began (rule 23 in README.md). */
function onLogDurable(raft: RunningState, { index, term }: LogPosition): void {
  const { log, rules } = raft;
  if (index > log.lastIndex || !rules.isStillInLog(log.termAt(index), term)) return;
  log.markDurable(index);
  // These entries survive a restart, so a node that started without data may vote from now on.
  raft.muted = false;
  clearLostIfRestored(raft);
  if (raft.leadership === null) acknowledgeDurable(raft);
  else advanceCommit(raft);
}

function onConnectionLost(raft: RunningState, peer: NodeId): void {
  forgetPeer(raft, peer);
  if (raft.leadership !== null) onFollowerLost(raft, raft.leadership, peer);
  else if (raft.config.hints && raft.role === 'follower' && raft.leader === peer)
    scheduleEarlyPreVote(raft, firstHintDue(raft));
}

function onMessage(raft: RunningState, from: NodeId, message: Message): void {
  const flaw =
    from === raft.id ? 'it has the id of this node as its sender' : validateMessage(message);
  if (flaw !== null) {
    explain(raft, phrase('invalid-message', { type: message.type, node: from, flaw }));
    return;
  }
  clearSuspicion(raft, from);
  switch (message.type) {
    case 'append-request':
    case 'heartbeat-request':
    case 'snapshot-chunk':
      onLeaderRequest(raft, from, message);
      break;
    case 'pre-vote-request':
      onPreVoteRequest(raft, from, message);
      break;
    case 'vote-request':
      onVoteRequest(raft, from, message);
      break;
    case 'timeout-now':
      onTimeoutNow(raft, from, message.term);
      break;
    default:
      onReplyOrReadRequest(raft, from, message);
  }
}

/** The leader transfers leadership to this node, which campaigns without a pre-vote (dissertation, 3.10). */
function onTimeoutNow(raft: RunningState, from: NodeId, term: Term): void {
  if (term < raft.term) return;
  if (term > raft.term) becomeFollower(raft, term, from);
  if (raft.role === 'leader' || (raft.leader !== null && raft.leader !== from)) return;
  startElection(raft, false, true);
}

/**
 * Handles replies and ReadIndex requests. A higher term makes this node a follower, and a message of a lower term is
 * stale.
 */
function onReplyOrReadRequest(raft: RunningState, from: NodeId, message: Message): void {
  const { leadership, term, rules } = raft;
  if (message.term > term) {
    explain(raft, phrase('newer-term', { term: message.term, node: from, ownTerm: term }));
    becomeFollower(raft, message.term, null);
  } else if (message.type === 'pre-vote-reply') {
    // The reply may come from an older term. What counts is the term that was proposed.
    onPreVoteReply(raft, from, message);
  } else if (
    message.type === 'read-index-request' &&
    (leadership === null || message.term < term)
  ) {
    send(raft, from, { type: 'read-index-reply', term, id: message.id, index: null });
  } else if (!rules.isOfThisTerm(message.term, term)) {
    return;
  } else if (message.type === 'vote-reply') {
    onVoteReply(raft, from, message);
  } else if (message.type === 'read-index-reply') {
    if (from === raft.leader) onReadIndexReply(raft, message);
  } else if (leadership !== null) {
    onFollowerMessage(raft, leadership, from, message);
  }
}
