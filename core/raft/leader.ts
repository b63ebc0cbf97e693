/**
 * The life of a leader: how it starts, sends heartbeats, dispatches the replies of its followers, and steps down
 * (paper, 5.2 to 5.4 and figure 2, "Leaders"). `proposal.ts` appends its entries, and `replication.ts` replicates and
 * commits them.
 */
import { sendCommit, sendHeartbeat } from './heartbeat.js';
import { explain, type RunningState } from './running-state.js';
import { timeoutFactor } from './election-timers.js';
import type { Leadership, Progress } from './leader-state.js';
import { newLeadership, findProgress, becomeProbe } from './leader-state.js';
import { isVoter, isMember } from './membership.js';
import { send, dropVoteRequests } from './outbox.js';
import { appendBodies, syncPeers } from './proposal.js';
import { confirmRound, answerConfirmedReads, onLeaderRead } from './read-index.js';
import {
  onAcknowledged,
  onAppendReply,
  onHeartbeatMatch,
  replicate,
  sendDelayedCommit,
} from './replication.js';
import { onSnapshotOffset, sendSnapshot } from './snapshot-transfer.js';
import { becomeFollower } from './step-down.js';
import { measureRoundTrip, observeOwnPause, planHeartbeat } from './suspicion.js';
import {
  sendTimeoutNow,
  sendTimeoutNowIfCaughtUp,
  beginTransfer,
  bestTransferee,
  endTransfer,
} from './leadership-transfer.js';
import type { LogIndex, Message, MessageOf, NodeId } from './types.js';
import { formatNodes, phrase, type Phrase } from '../events/phrase.js';

/**
 * Becomes leader of the current term. The leader appends a no-op entry, because older entries can only be committed
 * together with an entry of the current term (5.4.2).
 */
export function becomeLeader(raft: RunningState): void {
  const { timers, log } = raft;
  raft.role = 'leader';
  raft.leader = raft.id;
  raft.election = null;
  // A leader has all committed entries, so it does not need the snapshot that it was receiving.
  raft.incomingSnapshot = null;
  timers.hintDue = null;
  timers.leaderLost = false;
  dropVoteRequests(raft);
  const uncommittedBytes = log.bytesBetween(raft.commitIndex, log.lastIndex);
  // The failure detector of a follower starts with the first heartbeat, so with adaptive timers that heartbeat is sent
  // at once.
  const firstHeartbeatDelayMs = raft.detector === null ? raft.config.heartbeatMs : 0;
  const leadership = newLeadership(raft.now + firstHeartbeatDelayMs, uncommittedBytes);
  raft.leadership = leadership;
  raft.verifiedIndex = log.lastIndex;
  syncPeers(raft, leadership);
  appendBodies(raft, leadership, [{ kind: 'no-op' }]);
}

/** When the first of the leader's timers expires. */
export function leaderDeadline({ heartbeatDue, announceDue, transfer }: Leadership): number {
  return Math.min(heartbeatDue, announceDue ?? Infinity, transfer?.due ?? Infinity);
}

/** Handles the timers that have expired: the timeout of a transfer, a delayed commit index, and the heartbeat. */
export function tickLeader(raft: RunningState, leadership: Leadership): void {
  const { transfer } = leadership;
  if (transfer !== null && raft.now >= transfer.due) {
    explain(
      raft,
      phrase('transfer-failed', {
        detail: `${formatNodes([transfer.to])} did not take over in time`,
      }),
    );
    endTransfer(raft, leadership, false);
    if (transfer.stepDown) {
      stepDown(raft, phrase('disk-slow'));
      return;
    }
  }
  sendDelayedCommit(raft, leadership);
  if (raft.now < leadership.heartbeatDue) return;
  observeOwnPause(raft, leadership);
  if (!isQuorumActive(raft, leadership)) {
    if (raft.config.hints) askToTakeOver(raft, leadership);
    stepDown(raft, phrase('quorum-lost'));
    return;
  }
  const timing = planHeartbeat(raft, leadership);
  answerConfirmedReads(raft);
  for (const peer of leadership.peers) {
    sendHeartbeat(raft, peer, timing);
    if (leadership.transfer?.asked === true) sendTimeoutNowIfCaughtUp(raft, peer);
  }
}

/**
 * Check-quorum (dissertation, 6.2). A leader that no quorum answers can commit nothing. It steps down, so that its
 * clients look for another leader instead of waiting.
 */
function isQuorumActive(raft: RunningState, { peers }: Leadership): boolean {
  let activeVoters = isVoter(raft.log.membership, raft.id) ? 1 : 0;
  const timeoutMs = raft.config.electionTimeoutMsMax * timeoutFactor(raft);
  for (const { node, lastContactAt, excusedMs } of peers) {
    // `excusedMs` is the time for which this leader itself was paused.
    const silent = raft.now - lastContactAt - excusedMs >= timeoutMs;
    if (!silent && isVoter(raft.log.membership, node)) activeVoters += 1;
  }
  return raft.rules.isQuorum(activeVoters, raft.log.membership.voters.length);
}

/**
 * Asks the most advanced voter to campaign. A leader that receives nothing may still reach its followers. Without this
 * request, the followers would wait for another election timeout before one of them campaigns.
 */
function askToTakeOver(raft: RunningState, { peers }: Leadership): void {
  const [transferee] = peers
    .filter(({ node }) => isVoter(raft.log.membership, node))
    .sort((a, b) => b.matchIndex - a.matchIndex);
  if (transferee !== undefined)
    send(raft, transferee.node, { type: 'timeout-now', term: raft.term });
}

function stepDown(raft: RunningState, reason: Phrase): void {
  explain(raft, phrase('steps-down', { Reason: reason }));
  becomeFollower(raft, raft.term, null);
}

/** Gives up the leadership. A leader with a slow disk still sends heartbeats, so no follower would replace it. */
export function onDiskStalled(raft: RunningState): void {
  if (raft.leadership === null) return;
  if (raft.leadership.transfer === null && bestTransferee(raft) === null) {
    stepDown(raft, phrase('disk-slow-no-transferee'));
    return;
  }
  beginTransfer(raft, null, true);
}

/**
 * Starts a transfer, and asks its target to campaign at once. The missing entries were already sent, and messages
 * arrive in order. This node can't wait for their acknowledgement, because it handles no more replies.
 */
export function onDiskFailed(raft: RunningState): void {
  onDiskStalled(raft);
  const transfer = raft.leadership?.transfer ?? null;
  if (transfer?.asked === false) sendTimeoutNow(raft, transfer);
}

/** The process of a follower ended or was replaced. Messages in flight to that process are lost. */
export function onFollowerLost(raft: RunningState, leadership: Leadership, node: NodeId): void {
  const peer = findProgress(leadership, node);
  if (peer === null) return;
  peer.gone = true;
  peer.ready = false;
  if (leadership.transfer?.to === node) {
    explain(raft, phrase('transfer-failed', { detail: `${formatNodes([node])} is gone` }));
    endTransfer(raft, leadership, false);
  }
  if (peer.state !== 'replicate') return;
  becomeProbe(peer, peer.matchIndex + 1);
  replicate(raft, peer);
}

/** A slow transfer to or from a follower has advanced. Heartbeats or their replies wait behind it. */
export function onFollowerProgress(raft: RunningState, leadership: Leadership, node: NodeId): void {
  const peer = findProgress(leadership, node);
  if (peer === null) return;
  peer.lastContactAt = raft.now;
  peer.excusedMs = 0;
  peer.transferAt = raft.now;
}

/** Handles any reply of this term, and the ReadIndex request of a follower. */
export function onFollowerMessage(
  raft: RunningState,
  leadership: Leadership,
  from: NodeId,
  message: Message,
): void {
  const peer = findProgress(leadership, from);
  if (peer === null) return;
  peer.lastContactAt = raft.now;
  peer.excusedMs = 0;
  peer.gone = false;
  switch (message.type) {
    case 'append-reply':
      if (message.success && !checkMatchIndex(raft, peer, message.matchIndex)) return;
      onAppendReply(raft, peer, message);
      break;
    case 'heartbeat-reply':
      if (!checkMatchIndex(raft, peer, message.matchIndex)) return;
      if (message.sentAtUs !== undefined) measureRoundTrip(raft, peer, message.sentAtUs);
      peer.ready = message.unready !== true;
      confirmRound(raft, from, message.round);
      onHeartbeatMatch(raft, peer, message);
      break;
    case 'read-index-request':
      onLeaderRead(raft, { from, id: message.id });
      break;
    case 'snapshot-reply':
      onSnapshotReply(raft, peer, message);
      break;
    default:
  }
}

/** Returns whether the index is within the leader's log. If not, this function reports the invalid acknowledgement. */
function checkMatchIndex(raft: RunningState, peer: Progress, matchIndex: LogIndex): boolean {
  if (matchIndex <= raft.log.lastIndex) return true;
  explain(
    raft,
    phrase('invalid-acknowledgement', {
      node: peer.node,
      index: matchIndex,
      lastIndex: raft.log.lastIndex,
    }),
  );
  return false;
}

function onSnapshotReply(
  raft: RunningState,
  peer: Progress,
  reply: MessageOf<'snapshot-reply'>,
): void {
  if (!reply.installed) {
    onSnapshotOffset(raft, peer, reply);
    return;
  }
  // A snapshot has only committed entries, so this reply cannot be about a snapshot that this leader has sent.
  if (reply.index > raft.commitIndex) return;
  const wasSendingSnapshot = peer.state === 'snapshot';
  onAcknowledged(raft, peer, reply.index, false);
  // The log in memory has been compacted in the meantime, so the follower needs a newer snapshot.
  if (wasSendingSnapshot && peer.state === 'snapshot') sendSnapshot(raft, peer);
}

/** A leader that was removed from the membership steps down once the removal is committed (dissertation, 4.2.2). */
export function leaveIfRemoved(raft: RunningState): void {
  const { leadership, log, commitIndex } = raft;
  if (leadership === null || isMember(log.membership, raft.id)) return;
  if (log.membershipIndex > commitIndex) return;
  for (const peer of leadership.peers) sendCommit(raft, peer);
  const transferee = bestTransferee(raft);
  if (transferee !== null) send(raft, transferee.node, { type: 'timeout-now', term: raft.term });
  stepDown(raft, phrase('not-a-member'));
}
