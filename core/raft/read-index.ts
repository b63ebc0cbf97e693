/**
 * ReadIndex: linearizable reads without log entries (dissertation, 6.4).
 *
 * A leader may have been replaced without knowing it, and its data would then be stale. So the leader notes its commit
 * index, and lets a quorum confirm with a round of heartbeats that it still leads. Any node that has applied this index
 * may then answer the read. The first half of this file is the leader's side. The second half is the side of a
 * follower, which asks the leader for the index.
 */
import { sendCommit, sendHeartbeat } from './heartbeat.js';
import { explain, type RunningState } from './running-state.js';
import { timeoutFactor } from './election-timers.js';
import { findProgress, type PendingRead, type ReadRounds } from './leader-state.js';
import { isVoter } from './membership.js';
import { send } from './outbox.js';
import { speedUpHeartbeats } from './suspicion.js';
import type { LogIndex, NodeId, MessageOf } from './types.js';
import { formatNodes, phrase } from '../events/phrase.js';

/** Handles a read on the leader itself (`from` is null), or the ReadIndex request of a follower. */
export function onLeaderRead(raft: RunningState, read: PendingRead): void {
  const { leadership } = raft;
  if (leadership === null) return;
  speedUpHeartbeats(raft);
  const { reads } = leadership;
  // No round is needed if the leader and the asking follower are already a quorum.
  if (hasCommittedInTerm(raft) && isConfirmed(raft, read, [])) {
    answerRead(raft, read, raft.commitIndex);
    return;
  }
  // A newer request of the same follower also covers that follower's older request.
  if (read.from !== null) reads.waiting = reads.waiting.filter((other) => other.from !== read.from);
  if (reads.waiting.length === 0 && !hasCommittedInTerm(raft)) {
    explain(raft, phrase('reads-delayed'));
  }
  reads.waiting.push(read);
  startRound(raft, reads);
}

/** Before its first commit, a leader may not know that older entries are committed (rule 28 in README.md). */
export function hasCommittedInTerm(raft: RunningState): boolean {
  return raft.rules.mayAnswerReads(raft.log.termAt(raft.commitIndex), raft.term);
}

/** Continues the reads that waited for the first commit of this term. */
export function releaseReads(raft: RunningState): void {
  const reads = raft.leadership?.reads;
  if (reads === undefined || !hasCommittedInTerm(raft)) return;
  const waiting = reads.waiting;
  reads.waiting = [];
  for (const read of waiting) onLeaderRead(raft, read);
}

/** Starts a round if none is in progress. Reads that arrive during a round share the next round. */
function startRound(raft: RunningState, reads: ReadRounds): void {
  if (reads.current !== null || reads.waiting.length === 0 || !hasCommittedInTerm(raft)) return;
  reads.newest = raft.rules.nextRound(reads.newest);
  reads.current = {
    number: reads.newest,
    index: raft.commitIndex,
    confirmed: [],
    reads: reads.waiting,
  };
  reads.waiting = [];
  for (const peer of raft.leadership?.peers ?? []) {
    if (isVoter(raft.log.membership, peer.node)) sendHeartbeat(raft, peer);
  }
}

/**
 * Counts the reply to a heartbeat. A reply of an older round proves nothing, because the reply may have been sent
 * before the reads arrived.
 */
export function confirmRound(raft: RunningState, from: NodeId, round: number): void {
  const current = raft.leadership?.reads.current;
  if (!current || round < current.number || !isVoter(raft.log.membership, from)) return;
  current.confirmed = raft.rules.countVote(current.confirmed, from);
  answerConfirmedReads(raft);
}

/**
 * Answers the confirmed reads of the current round. Each heartbeat calls this too, because a membership change may have
 * made the quorum smaller.
 */
export function answerConfirmedReads(raft: RunningState): void {
  const reads = raft.leadership?.reads;
  const current = reads?.current;
  if (!reads || !current) return;
  const open: PendingRead[] = [];
  for (const read of current.reads) {
    if (isConfirmed(raft, read, current.confirmed)) answerRead(raft, read, current.index);
    else open.push(read);
  }
  current.reads = open;
  if (open.length > 0) return;
  reads.current = null;
  startRound(raft, reads);
}

/**
 * Whether a quorum of voters was still in this term at some moment after the read arrived.
 *
 * The leader counts, because it is in this term now. A voter that sent the ReadIndex request counts too: it sent the
 * request after its read arrived, and from within this term (requests of other terms do not get here). So in a cluster
 * of three, the leader answers the request of a follower at once. Learners do not count.
 *
 * This is enough: a leader of a later term would need the vote of a node in this quorum, given before the read arrived,
 * and none of these nodes had given such a vote.
 */
function isConfirmed(raft: RunningState, read: PendingRead, confirmed: readonly NodeId[]): boolean {
  // This is always false in production. A test or a lesson replaces the rule, to show the stale reads that follow.
  if (raft.rules.trustsClock(raft.leadership?.peers ?? [], raft.now)) return true;
  let count = confirmed.length;
  if (isVoter(raft.log.membership, raft.id)) count += 1;
  if (
    read.from !== null &&
    isVoter(raft.log.membership, read.from) &&
    !confirmed.includes(read.from)
  )
    count += 1;
  return raft.rules.confirmsRead(count, raft.log.membership.voters.length);
}

function answerRead(raft: RunningState, { from, id }: PendingRead, index: LogIndex): void {
  if (from === null) {
    raft.effects.push({ type: 'read-ready', id, index });
    return;
  }
  // The follower answers the read only after it has applied this index, so the follower must learn that the index is
  // committed.
  const peer = raft.leadership === null ? null : findProgress(raft.leadership, from);
  if (peer !== null) sendCommit(raft, peer);
  send(raft, from, { type: 'read-index-reply', term: raft.term, id, index });
}

/** Leadership has ended. The reads fail, and may be sent to another node. */
export function failLeaderReads(raft: RunningState, reads: ReadRounds): void {
  for (const { from, id } of [...(reads.current?.reads ?? []), ...reads.waiting]) {
    if (from === null) raft.effects.push({ type: 'read-failed', id, reason: 'leader-changed' });
    else send(raft, from, { type: 'read-index-reply', term: raft.term, id, index: null });
  }
}

/** Handles a read on a follower. Reads that arrive during a ReadIndex request share the next request. */
export function requestReadIndex(raft: RunningState, read: number): void {
  const { readIndexRequests } = raft;
  if (raft.leader === null) {
    raft.effects.push({ type: 'read-failed', id: read, reason: 'no-leader' });
    return;
  }
  readIndexRequests.waiting.push(read);
  if (readIndexRequests.open.length === 0) sendReadIndexRequest(raft);
}

/** Every ReadIndex request has its own id, even if it repeats an earlier one (rule 29 in README.md). */
function sendReadIndexRequest(raft: RunningState): void {
  const { readIndexRequests, leader, term } = raft;
  if (leader === null) return;
  if (readIndexRequests.open.length === 0) readIndexRequests.silentSince = raft.now;
  const id = readIndexRequests.nextId;
  readIndexRequests.nextId = raft.rules.nextReadIndexId(id);
  readIndexRequests.open.push({ id, reads: readIndexRequests.waiting });
  readIndexRequests.waiting = [];
  readIndexRequests.sentAt = raft.now;
  send(raft, leader, { type: 'read-index-request', term, id });
}

/** When the follower retries its ReadIndex request. Returns Infinity if no request is open. */
export function readIndexRetryDue(raft: RunningState): number {
  const { readIndexRequests, config } = raft;
  return readIndexRequests.open.length === 0
    ? Infinity
    : readIndexRequests.sentAt + config.heartbeatMs;
}

/**
 * A request or its reply may be lost. A new request also covers the reads of the old request. If the leader's messages
 * arrive here but this node's messages do not reach the leader, no reply will ever come. So after an election timeout
 * the reads fail, and the caller may ask again.
 */
export function retryReadIndex(raft: RunningState): void {
  if (raft.now < readIndexRetryDue(raft)) return;
  const timeoutMs = raft.config.electionTimeoutMsMax * timeoutFactor(raft);
  if (raft.now - raft.readIndexRequests.silentSince >= timeoutMs) {
    const leader = raft.leader === null ? 'the leader' : formatNodes([raft.leader]);
    explain(raft, phrase('reads-cancelled', { leader }));
    failFollowerReads(raft, 'leader-changed');
  } else {
    sendReadIndexRequest(raft);
  }
}

/** Completes the reads of this request and of all earlier ones. A null `index` means that the leader has changed. */
export function onReadIndexReply(
  raft: RunningState,
  { id, index, timeMs }: MessageOf<'read-index-reply'>,
): void {
  const { readIndexRequests } = raft;
  // This process never sent that id, so the reply is for an earlier process of this node.
  if (id >= readIndexRequests.nextId) return;
  const answered = readIndexRequests.open.filter((request) => request.id <= id);
  if (answered.length === 0) return;
  readIndexRequests.silentSince = raft.now;
  readIndexRequests.open = readIndexRequests.open.filter((request) => request.id > id);
  for (const { reads } of answered) {
    for (const read of reads) {
      if (index === null)
        raft.effects.push({ type: 'read-failed', id: read, reason: 'leader-changed' });
      else raft.effects.push({ type: 'read-ready', id: read, index, timeMs });
    }
  }
  if (readIndexRequests.open.length === 0 && readIndexRequests.waiting.length > 0)
    sendReadIndexRequest(raft);
}

/** Fails all reads of a follower, because the leader that it asked will not answer. The caller may retry them. */
export function failFollowerReads(
  raft: RunningState,
  reason: 'no-leader' | 'leader-changed',
): void {
  const { readIndexRequests } = raft;
  if (readIndexRequests.open.length === 0 && readIndexRequests.waiting.length === 0) return;
  const reads = [
    ...readIndexRequests.open.flatMap((request) => request.reads),
    ...readIndexRequests.waiting,
  ];
  readIndexRequests.open = [];
  readIndexRequests.waiting = [];
  for (const id of reads) raft.effects.push({ type: 'read-failed', id, reason });
}
