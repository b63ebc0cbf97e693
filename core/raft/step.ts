/**
 * The dispatcher of Raft. Every event enters through `step`, which passes it to the module of the right role. Handlers
 * change the state and collect effects. They do no I/O, so the same events always give the same result.
 */
import { startElection, startPreVote, takeHint, tickHint } from './candidate.js';
import { onPreVoteReply, onVoteRecordDurable, onVoteReply } from './candidate.js';
import { decide, type Core } from './core.js';
import { armElection, firstHintDue } from './election-timers.js';
import { acknowledgeDurable, onLeaderRequest } from './follower.js';
import { before, checkStep } from './invariants.js';
import {
  leaveIfRemoved,
  onDiskFailed,
  onDiskStalled,
  onFollowerLost,
  onLeaderMessage,
  tickLeader,
} from './leader.js';
import { messageFlaw } from './message-flaw.js';
import { persistVote, regainEntries, send, voteBecameDurable } from './outbox.js';
import { changeMembership, propose } from './proposal.js';
import { requestReadIndex, onReadIndexReply, retryReadIndex, takeRead } from './read-index.js';
import { advanceCommit } from './replication.js';
import {
  onSnapshotInstalled,
  onSnapshotSaved,
  onSnapshotStored,
  onSnapshotGone,
} from './snapshot-transfer.js';
import { becomeFollower } from './step-down.js';
import {
  acquit,
  forgetPeer,
  isWatching,
  noteRequest,
  settle,
  suspectsLeader,
  watchLeader,
} from './suspicion.js';
import { beginTransfer } from './transfer.js';
import type { Effect, LogPosition, Message, NodeId, RaftEvent, Term, Vote } from './types.js';
import { onPreVoteRequest, onVoteRequest } from './voter.js';
import { phrase } from '../events/phrase.js';

/** Handles one event and returns the effects. Throws InvariantBroken. */
export function step(core: Core, event: RaftEvent, now: number): Effect[] {
  const was = before(core);
  begin(core, now);
  handle(core, event);
  leaveIfRemoved(core);
  finish(core);
  checkStep(core, was);
  return core.effects;
}

/** True if the log or a snapshot contains anything, or if the node has ever entered a term. */
export function hasHistory({ log, term, snapshot }: Core): boolean {
  return log.lastIndex > 0 || term > 0 || snapshot !== null;
}

function begin(core: Core, now: number): void {
  core.effects = [];
  core.truncatedFrom = null;
  core.membershipChanged = false;
  core.installed = false;
  if (now > core.now || !core.started) core.now = now;
  if (!core.started) {
    core.started = true;
    armElection(core);
  }
}

/**
 * Emits the effects for what this step has changed. Doing it once at the end lets a new term and a vote share one disk
 * write.
 */
function finish(core: Core): void {
  const { reported, effects, role, term, leader, commitIndex } = core;
  persistVote(core);
  if (commitIndex > reported.commitIndex) {
    reported.commitIndex = commitIndex;
    effects.push({ type: 'commit', index: commitIndex });
  }
  if (core.membershipChanged) {
    effects.push({ type: 'membership-changed', membership: core.log.membership });
  }
  if (role !== reported.role || term !== reported.term || leader !== reported.leader) {
    if (term !== reported.term) settle(core);
    reported.role = role;
    reported.term = term;
    reported.leader = leader;
    effects.push({ type: 'role-changed', role, term, leader });
  }
}

function handle(core: Core, event: RaftEvent): void {
  switch (event.type) {
    case 'tick':
      tick(core);
      break;
    case 'message':
      onMessage(core, event.from, event.message);
      break;
    case 'propose':
      noteRequest(core);
      propose(core, event.bodies);
      break;
    case 'read':
      if (core.leadership === null) requestReadIndex(core, event.id);
      else takeRead(core, { from: null, id: event.id });
      break;
    case 'transfer':
      beginTransfer(core, event.to, false);
      break;
    case 'change-membership':
      changeMembership(core, event.change);
      break;
    case 'vote-durable':
      onVoteDurable(core, event.vote);
      break;
    case 'log-durable':
      onLogDurable(core, event.last);
      break;
    case 'connection-lost':
      onConnectionLost(core, event.peer);
      break;
    case 'receiving':
      if (event.peer === core.leader && isWatching(core)) watchLeader(core, undefined);
      break;
    case 'snapshot-saved':
      onSnapshotSaved(core, event.snapshot, event.keepAfter);
      break;
    case 'snapshot-stored':
      onSnapshotStored(core, event.index, event.offset);
      break;
    case 'snapshot-rejected':
      onSnapshotStored(core, event.index, 0);
      break;
    case 'snapshot-installed':
      onSnapshotInstalled(core, event.snapshot);
      break;
    case 'snapshot-gone':
      onSnapshotGone(core, event.to, event.index);
      break;
    case 'campaign':
      if (core.role !== 'leader') startPreVote(core, false);
      break;
    case 'peer-has-history':
      if (!hasHistory(core)) mute(core);
      break;
    case 'disk-stalled':
      onDiskStalled(core);
      break;
    case 'disk-failed':
      onDiskFailed(core);
      break;
  }
}

function tick(core: Core): void {
  if (core.leadership !== null) {
    tickLeader(core, core.leadership);
    return;
  }
  if (suspectsLeader(core)) {
    armElection(core);
    // No random pause: unlike broken connections, suspicions do not begin at the same moment on all nodes.
    takeHint(core, core.now);
  }
  tickHint(core);
  if (core.now >= core.timers.electionDue && !isWatching(core)) {
    if (core.detector !== null) core.detector.timeouts += 1;
    startPreVote(core, false);
  }
  retryReadIndex(core);
}

function onVoteDurable(core: Core, vote: Vote): void {
  voteBecameDurable(core, vote);
  onVoteRecordDurable(core);
}

/**
 * A report about entries that were truncated since then is ignored: the log has another term at its index (rule 23).
 */
function onLogDurable(core: Core, { index, term }: LogPosition): void {
  const { log, rules } = core;
  if (index > log.lastIndex || !rules.isStillThere(log.termAt(index), term)) return;
  log.markDurable(index);
  // These entries survive a restart, so a node that started without data may vote from now on.
  core.muted = false;
  regainEntries(core);
  if (core.leadership === null) acknowledgeDurable(core);
  else advanceCommit(core);
}

function onConnectionLost(core: Core, peer: NodeId): void {
  forgetPeer(core, peer);
  if (core.leadership !== null) onFollowerLost(core, core.leadership, peer);
  else if (core.config.hints && core.role === 'follower' && core.leader === peer)
    takeHint(core, firstHintDue(core));
}

/** Stops this node from voting and campaigning until it has entries (see `muted` in `state.ts`). */
function mute(core: Core): void {
  core.muted = true;
  if (core.role !== 'follower') becomeFollower(core, core.term, null);
}

function onMessage(core: Core, from: NodeId, message: Message): void {
  const flaw = from === core.id ? 'it has the id of this node as its sender' : messageFlaw(message);
  if (flaw !== null) {
    decide(core, phrase('invalid-message', { type: message.type, node: from, flaw }));
    return;
  }
  acquit(core, from);
  switch (message.type) {
    case 'append-request':
    case 'heartbeat-request':
    case 'snapshot-chunk':
      onLeaderRequest(core, from, message);
      break;
    case 'pre-vote-request':
      onPreVoteRequest(core, from, message);
      break;
    case 'vote-request':
      onVoteRequest(core, from, message);
      break;
    case 'timeout-now':
      onTimeoutNow(core, from, message.term);
      break;
    default:
      onReply(core, from, message);
  }
}

/** The leader transfers leadership to this node: no pre-vote, and stickiness does not apply (dissertation, 3.10). */
function onTimeoutNow(core: Core, from: NodeId, term: Term): void {
  if (term < core.term) return;
  if (term > core.term) becomeFollower(core, term, from);
  if (core.role === 'leader' || (core.leader !== null && core.leader !== from)) return;
  startElection(core, false, true);
}

/** A reply with a higher term makes this node a follower. A reply with a lower term is too late (rules 8, 21). */
function onReply(core: Core, from: NodeId, message: Message): void {
  const { leadership, term, rules } = core;
  if (message.term > term) {
    decide(core, phrase('newer-term', { term: message.term, node: from, ownTerm: term }));
    becomeFollower(core, message.term, null);
  } else if (message.type === 'pre-vote-reply') {
    // The reply may come from an older term. What counts is the term that was proposed.
    onPreVoteReply(core, from, message);
  } else if (
    message.type === 'read-index-request' &&
    (leadership === null || message.term < term)
  ) {
    send(core, from, { type: 'read-index-reply', term, id: message.id, index: null });
  } else if (!rules.isOfThisTerm(message.term, term)) {
    return;
  } else if (message.type === 'vote-reply') {
    onVoteReply(core, from, message);
  } else if (message.type === 'read-index-reply') {
    if (from === core.leader) onReadIndexReply(core, message);
  } else if (leadership !== null) {
    onLeaderMessage(core, leadership, from, message);
  }
}
