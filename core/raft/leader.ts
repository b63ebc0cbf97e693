/**
 * The life of a leader: how it starts, sends heartbeats, dispatches the replies of its followers, and steps down
 * (paper, 5.2 to 5.4 and figure 2, "Leaders"). `proposal.ts` appends its entries, and `replication.ts` replicates and
 * commits them.
 */
import { sendCommit, sendHeartbeat } from './announcement.js';
import { decide, type Core } from './core.js';
import { stretch } from './election-timers.js';
import type { Leadership, Progress } from './leadership.js';
import { newLeadership, progressOf, becomeProbe } from './leadership.js';
import { isVoter, isMember } from './membership.js';
import { send, dropVoteRequests } from './outbox.js';
import { appendBodies, syncPeers } from './proposal.js';
import { confirmRound, settleRound, takeRead } from './read-index.js';
import {
  onAcknowledged,
  onAppendReply,
  onHeartbeatMatch,
  replicate,
  tellCommitIndex,
} from './replication.js';
import { onSnapshotOffset, sendSnapshot } from './snapshot-transfer.js';
import { becomeFollower } from './step-down.js';
import { measureRoundTrip, observeOwnPause, planHeartbeat } from './suspicion.js';
import {
  sendTimeoutNow,
  askTransferee,
  beginTransfer,
  bestTransferee,
  endTransfer,
} from './transfer.js';
import type { LogIndex, Message, MessageOf, NodeId } from './types.js';
import { mark } from './descriptions.js';
import { phrase, type Phrase } from '../events/phrase.js';

/**
 * Becomes leader of the current term. It appends an empty entry, because older entries can only be committed together
 * with one of the current term (5.4.2).
 */
export function becomeLeader(core: Core): void {
  const { timers, log } = core;
  core.role = 'leader';
  core.leader = core.id;
  core.election = null;
  // A leader has all committed entries, so it does not need the snapshot that it was receiving.
  core.incomingSnapshot = null;
  timers.hintDue = null;
  timers.leaderLost = false;
  dropVoteRequests(core);
  const uncommitted = log.bytesBetween(core.commitIndex, log.lastIndex);
  // The failure detector of a follower starts with the first heartbeat, so with adaptive timers that is sent at once.
  const firstMs = core.detector === null ? core.config.heartbeatMs : 0;
  const leadership = newLeadership(core.now + firstMs, uncommitted);
  core.leadership = leadership;
  core.verifiedIndex = log.lastIndex;
  syncPeers(core, leadership);
  appendBodies(core, leadership, [{ kind: 'empty' }]);
}

/** When the first of the leader's timers expires. */
export function leaderDeadline({ heartbeatDue, announceDue, transfer }: Leadership): number {
  return Math.min(heartbeatDue, announceDue ?? Infinity, transfer?.due ?? Infinity);
}

/** Handles the timers that have expired: the timeout of a transfer, a delayed commit index, and the heartbeat. */
export function tickLeader(core: Core, leadership: Leadership): void {
  const { transfer } = leadership;
  if (transfer !== null && core.now >= transfer.due) {
    decide(
      core,
      phrase('transfer-failed', { detail: `${mark(transfer.to)} did not take over in time` }),
    );
    endTransfer(core, leadership, false);
    if (transfer.stepDown) {
      stepDown(core, phrase('disk-slow'));
      return;
    }
  }
  tellCommitIndex(core, leadership);
  if (core.now < leadership.heartbeatDue) return;
  observeOwnPause(core, leadership);
  if (!hearsQuorum(core, leadership)) {
    if (core.config.hints) askToTakeOver(core, leadership);
    stepDown(core, phrase('quorum-lost'));
    return;
  }
  const timing = planHeartbeat(core, leadership);
  settleRound(core);
  for (const peer of leadership.peers) {
    sendHeartbeat(core, peer, timing);
    if (leadership.transfer?.asked === true) askTransferee(core, peer);
  }
}

/**
 * Check-quorum (dissertation, 6.2). A leader that no quorum answers can commit nothing. It steps down, so that its
 * clients do not wait, and look for another leader.
 */
function hearsQuorum(core: Core, { peers }: Leadership): boolean {
  let heard = isVoter(core.log.membership, core.id) ? 1 : 0;
  const timeoutMs = core.config.electionTimeoutMsMax * stretch(core);
  for (const { node, lastHeard, excusedMs } of peers) {
    const silent = core.now - lastHeard - excusedMs >= timeoutMs;
    if (!silent && isVoter(core.log.membership, node)) heard += 1;
  }
  return core.rules.isQuorum(heard, core.log.membership.voters.length);
}

/**
 * Asks the most advanced voter to campaign. A leader that receives nothing may still reach its followers: they would
 * wait for another election timeout before one of them campaigns.
 */
function askToTakeOver(core: Core, { peers }: Leadership): void {
  const [transferee] = peers
    .filter(({ node }) => isVoter(core.log.membership, node))
    .sort((a, b) => b.matchIndex - a.matchIndex);
  if (transferee !== undefined)
    send(core, transferee.node, { type: 'timeout-now', term: core.term });
}

function stepDown(core: Core, reason: Phrase): void {
  decide(core, phrase('steps-down', { Reason: reason }));
  becomeFollower(core, core.term, null);
}

/**
 * A leader with a slow disk still sends heartbeats, so no follower would replace it. It gives up the leadership by
 * itself.
 */
export function onDiskStalled(core: Core): void {
  if (core.leadership === null) return;
  if (core.leadership.transfer === null && bestTransferee(core) === null) {
    stepDown(core, phrase('disk-slow-no-transferee'));
    return;
  }
  beginTransfer(core, null, true);
}

/**
 * Asks the target of the transfer to campaign at once. The missing entries were already sent to it, and messages arrive
 * in order. This node can't wait for their acknowledgement, because it handles no more replies.
 */
export function onDiskFailed(core: Core): void {
  onDiskStalled(core);
  const transfer = core.leadership?.transfer ?? null;
  if (transfer?.asked === false) sendTimeoutNow(core, transfer);
}

/** The process of a follower ended or was replaced. Messages in flight to it are lost. */
export function onFollowerLost(core: Core, leadership: Leadership, node: NodeId): void {
  const peer = progressOf(leadership, node);
  if (peer === null) return;
  peer.gone = true;
  if (leadership.transfer?.to === node) {
    decide(core, phrase('transfer-failed', { detail: `${mark(node)} is gone` }));
    endTransfer(core, leadership, false);
  }
  if (peer.state !== 'replicate') return;
  becomeProbe(peer, peer.matchIndex + 1);
  replicate(core, peer);
}

/** Handles any reply of this term, and the ReadIndex request of a follower. */
export function onLeaderMessage(
  core: Core,
  leadership: Leadership,
  from: NodeId,
  message: Message,
): void {
  const peer = progressOf(leadership, from);
  if (peer === null) return;
  peer.lastHeard = core.now;
  peer.excusedMs = 0;
  peer.gone = false;
  switch (message.type) {
    case 'append-reply':
      if (message.success && !isPossible(core, peer, message.matchIndex)) return;
      onAppendReply(core, peer, message);
      break;
    case 'heartbeat-reply':
      if (!isPossible(core, peer, message.matchIndex)) return;
      if (message.sentAtUs !== undefined) measureRoundTrip(core, peer, message.sentAtUs);
      confirmRound(core, from, message.round);
      onHeartbeatMatch(core, peer, message.matchIndex);
      break;
    case 'read-index-request':
      takeRead(core, { from, id: message.id });
      break;
    case 'snapshot-reply':
      onSnapshotReply(core, peer, message);
      break;
    default:
  }
}

/** A follower cannot have verified more entries than the leader has. */
function isPossible(core: Core, peer: Progress, matchIndex: LogIndex): boolean {
  if (matchIndex <= core.log.lastIndex) return true;
  decide(
    core,
    phrase('invalid-acknowledgement', {
      node: peer.node,
      index: matchIndex,
      lastIndex: core.log.lastIndex,
    }),
  );
  return false;
}

function onSnapshotReply(core: Core, peer: Progress, reply: MessageOf<'snapshot-reply'>): void {
  if (!reply.installed) {
    onSnapshotOffset(core, peer, reply);
    return;
  }
  if (reply.index > core.commitIndex) return;
  const waited = peer.state === 'snapshot';
  onAcknowledged(core, peer, reply.index, false);
  // The log in memory has been compacted in the meantime, so the follower needs a newer snapshot.
  if (waited && peer.state === 'snapshot') sendSnapshot(core, peer);
}

/** A leader that was removed from the membership steps down once the removal is committed (dissertation, 4.2.2). */
export function leaveIfRemoved(core: Core): void {
  const { leadership, log, commitIndex } = core;
  if (leadership === null || isMember(log.membership, core.id)) return;
  if (log.membershipIndex > commitIndex) return;
  for (const peer of leadership.peers) sendCommit(core, peer);
  const transferee = bestTransferee(core);
  if (transferee !== null) send(core, transferee.node, { type: 'timeout-now', term: core.term });
  stepDown(core, phrase('not-a-member'));
}
