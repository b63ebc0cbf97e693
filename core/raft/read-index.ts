/**
 * ReadIndex: linearizable reads without log entries (dissertation, 6.4).
 *
 * A leader may have been replaced without knowing it, and its data would then be stale. So it notes its commit index,
 * and lets a quorum confirm with a round of heartbeats that it still leads. Any node that has applied this index may
 * then answer the read. The first half of this file is the leader's side. The second half is the side of a follower,
 * which asks the leader for the index.
 */
import { sendCommit, sendHeartbeat } from './announcement.js';
import { decide, type Core } from './core.js';
import { stretch } from './election-timers.js';
import { progressOf, type PendingRead, type ReadRounds } from './leadership.js';
import { isVoter } from './membership.js';
import { send } from './outbox.js';
import { noteRequest } from './suspicion.js';
import type { LogIndex, NodeId, MessageOf } from './types.js';
import { mark } from './descriptions.js';
import { phrase } from '../events/phrase.js';

/** Handles a read on the leader itself (`from` is null), or the ReadIndex request of a follower. */
export function takeRead(core: Core, ask: PendingRead): void {
  const { leadership } = core;
  if (leadership === null) return;
  noteRequest(core);
  const { reads } = leadership;
  if (mayAnswer(core) && isConfirmed(core, ask, [])) {
    answer(core, ask, core.commitIndex);
    return;
  }
  // A newer request of the same follower also covers its older one.
  if (ask.from !== null) reads.waiting = reads.waiting.filter((other) => other.from !== ask.from);
  if (reads.waiting.length === 0 && !mayAnswer(core)) {
    decide(core, phrase('reads-delayed'));
  }
  reads.waiting.push(ask);
  startRound(core, reads);
}

/** Rule 28: before the first commit of its term, a leader may not know that older entries are committed. */
function mayAnswer(core: Core): boolean {
  return core.rules.mayAnswerReads(core.log.termAt(core.commitIndex), core.term);
}

/** Continues the reads that waited for the first commit of this term. */
export function releaseReads(core: Core): void {
  const reads = core.leadership?.reads;
  if (reads === undefined || !mayAnswer(core)) return;
  const waiting = reads.waiting;
  reads.waiting = [];
  for (const ask of waiting) takeRead(core, ask);
}

/** Starts a round if none is in progress. Reads that arrive during a round share the next one. */
function startRound(core: Core, reads: ReadRounds): void {
  if (reads.current !== null || reads.waiting.length === 0 || !mayAnswer(core)) return;
  reads.newest = core.rules.nextRound(reads.newest);
  reads.current = {
    number: reads.newest,
    index: core.commitIndex,
    confirmed: [],
    reads: reads.waiting,
  };
  reads.waiting = [];
  for (const peer of core.leadership?.peers ?? []) {
    if (isVoter(core.log.membership, peer.node)) sendHeartbeat(core, peer);
  }
}

/** Counts the reply to a heartbeat. A reply of an older round proves nothing, because it may be older than the reads. */
export function confirmRound(core: Core, from: NodeId, round: number): void {
  const current = core.leadership?.reads.current;
  if (!current || round < current.number || !isVoter(core.log.membership, from)) return;
  current.confirmed = core.rules.countVote(current.confirmed, from);
  settleRound(core);
}

/**
 * Answers the confirmed reads of the current round. Each heartbeat calls this too, because a membership change may have
 * made the quorum smaller.
 */
export function settleRound(core: Core): void {
  const reads = core.leadership?.reads;
  const current = reads?.current;
  if (!reads || !current) return;
  const open: PendingRead[] = [];
  for (const ask of current.reads) {
    if (isConfirmed(core, ask, current.confirmed)) answer(core, ask, current.index);
    else open.push(ask);
  }
  current.reads = open;
  if (open.length > 0) return;
  reads.current = null;
  startRound(core, reads);
}

/**
 * Whether a quorum of voters was still in this term at some moment after the read arrived.
 *
 * The leader counts, because it is in this term now. A voter that sent the ReadIndex request counts too: it sent the
 * request after its read arrived, and from within this term (requests of other terms do not get here). So in a cluster
 * of three, the leader answers the request of a follower at once. Learners do not count.
 *
 * This is enough: a leader of a later term would need the vote of a node in this quorum, given before the read arrived,
 * and none of them had given one.
 */
function isConfirmed(core: Core, ask: PendingRead, confirmed: readonly NodeId[]): boolean {
  if (core.rules.trustsClock(core.leadership?.peers ?? [], core.now)) return true;
  let count = confirmed.length;
  if (isVoter(core.log.membership, core.id)) count += 1;
  if (ask.from !== null && isVoter(core.log.membership, ask.from) && !confirmed.includes(ask.from))
    count += 1;
  return core.rules.confirmsRead(count, core.log.membership.voters.length);
}

function answer(core: Core, { from, id }: PendingRead, index: LogIndex): void {
  if (from === null) {
    core.effects.push({ type: 'read-ready', id, index });
    return;
  }
  // The follower answers the read only after it has applied this index, so it must know that it is committed.
  const peer = core.leadership === null ? null : progressOf(core.leadership, from);
  if (peer !== null) sendCommit(core, peer);
  send(core, from, { type: 'read-index-reply', term: core.term, id, index });
}

/** Leadership has ended. The reads fail, and may be sent to another node. */
export function failPendingReads(core: Core, reads: ReadRounds): void {
  for (const { from, id } of [...(reads.current?.reads ?? []), ...reads.waiting]) {
    if (from === null) core.effects.push({ type: 'read-failed', id, reason: 'leader-changed' });
    else send(core, from, { type: 'read-index-reply', term: core.term, id, index: null });
  }
}

/**
 * Handles a read on a follower. One ReadIndex request serves all reads that arrived while the previous one was in
 * progress.
 */
export function requestReadIndex(core: Core, read: number): void {
  const { readIndexRequests } = core;
  if (core.leader === null) {
    core.effects.push({ type: 'read-failed', id: read, reason: 'no-leader' });
    return;
  }
  readIndexRequests.waiting.push(read);
  if (readIndexRequests.open.length === 0) sendQuestion(core);
}

/** Every ReadIndex request has its own id, even if it repeats an earlier one (rule 29). */
function sendQuestion(core: Core): void {
  const { readIndexRequests, leader, term } = core;
  if (leader === null) return;
  if (readIndexRequests.open.length === 0) readIndexRequests.silentSince = core.now;
  const id = readIndexRequests.nextId;
  readIndexRequests.nextId = core.rules.nextReadIndexId(id);
  readIndexRequests.open.push({ id, reads: readIndexRequests.waiting });
  readIndexRequests.waiting = [];
  readIndexRequests.sentAt = core.now;
  send(core, leader, { type: 'read-index-request', term, id });
}

/** When the follower retries its ReadIndex request. Returns Infinity if no request is open. */
export function repeatDue(core: Core): number {
  const { readIndexRequests, config } = core;
  return readIndexRequests.open.length === 0
    ? Infinity
    : readIndexRequests.sentAt + config.heartbeatMs;
}

/**
 * A request or its reply may be lost. A new request also covers the reads of the old one. If the leader's messages
 * arrive here but ours do not reach it, no reply will ever come. So after an election timeout the reads fail, and the
 * caller may ask again.
 */
export function retryReadIndex(core: Core): void {
  if (core.now < repeatDue(core)) return;
  const timeoutMs = core.config.electionTimeoutMsMax * stretch(core);
  if (core.now - core.readIndexRequests.silentSince >= timeoutMs) {
    const leader = core.leader === null ? 'the leader' : mark(core.leader);
    decide(core, phrase('reads-cancelled', { leader }));
    failReads(core, 'leader-changed');
  } else {
    sendQuestion(core);
  }
}

/** A reply is valid for every read that arrived before the request was sent. */
export function onReadIndexReply(core: Core, { id, index }: MessageOf<'read-index-reply'>): void {
  const { readIndexRequests } = core;
  if (id >= readIndexRequests.nextId) return;
  const answered = readIndexRequests.open.filter((question) => question.id <= id);
  if (answered.length === 0) return;
  readIndexRequests.silentSince = core.now;
  readIndexRequests.open = readIndexRequests.open.filter((question) => question.id > id);
  for (const { reads } of answered) {
    for (const read of reads) {
      if (index === null)
        core.effects.push({ type: 'read-failed', id: read, reason: 'leader-changed' });
      else core.effects.push({ type: 'read-ready', id: read, index });
    }
  }
  if (readIndexRequests.open.length === 0 && readIndexRequests.waiting.length > 0)
    sendQuestion(core);
}

/** Fails all reads of a follower, because the leader that it asked will not answer. The caller may retry them. */
export function failReads(core: Core, reason: 'no-leader' | 'leader-changed'): void {
  const { readIndexRequests } = core;
  if (readIndexRequests.open.length === 0 && readIndexRequests.waiting.length === 0) return;
  const reads = [
    ...readIndexRequests.open.flatMap((question) => question.reads),
    ...readIndexRequests.waiting,
  ];
  readIndexRequests.open = [];
  readIndexRequests.waiting = [];
  for (const id of reads) core.effects.push({ type: 'read-failed', id, reason });
}
