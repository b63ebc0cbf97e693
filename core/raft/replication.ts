/**
 * How a leader replicates its log, and when it commits an entry (paper, 5.3 and 5.4.2). `follower.ts` is the other
 * side.
 *
 * A new leader does not know where the log of a follower matches its own. So it probes: it sends one request at a time,
 * and goes back after each refusal. After the first success it pipelines: it sends batches without waiting for replies
 * (dissertation, 10.2.2).
 */
import { sendCommit } from './announcement.js';
import { decide, type Core } from './core.js';
import type { Leadership, Progress } from './leadership.js';
import { progressOf, acknowledge, becomeProbe, becomeReplicate } from './leadership.js';
import { send } from './outbox.js';
import { quorumValue } from './quorum.js';
import { releaseReads } from './read-index.js';
import { resendChunk, sendSnapshot } from './snapshot-transfer.js';
import { marginMs } from './suspicion.js';
import { askTransferee } from './transfer.js';
import { logIndex, type LogIndex, type MessageOf } from './types.js';
import { place } from './descriptions.js';
import { phrase } from '../events/phrase.js';

export function replicateToAll(core: Core, leadership: Leadership): void {
  for (const peer of leadership.peers) replicate(core, peer);
}

/**
 * Sends one probe, or batches until `maxInflightBatches` are unacknowledged. The limit keeps a slow follower from
 * filling the buffers.
 */
export function replicate(core: Core, peer: Progress): void {
  if (peer.state === 'probe') {
    if (peer.probedAt !== null) return;
    peer.probedAt = core.now;
    sendBatch(core, peer);
    return;
  }
  const { maxInflightBatches } = core.config;
  while (
    peer.state === 'replicate' &&
    peer.inflight.length < maxInflightBatches &&
    peer.nextIndex <= core.log.lastIndex
  ) {
    const last = sendBatch(core, peer);
    if (last === null) return;
    if (peer.inflight.length === 0) peer.movedAt = core.now;
    peer.inflight.push(last);
    peer.nextIndex = logIndex(last + 1);
  }
}

/**
 * Sends the entries from `nextIndex` on, and returns their last index. If they were compacted, it starts a snapshot
 * transfer and returns null (rule 22).
 */
function sendBatch(core: Core, peer: Progress): LogIndex | null {
  const { log, commitIndex } = core;
  const previous = logIndex(peer.nextIndex - 1);
  const previousTerm = log.termAt(previous);
  if (previousTerm === null) {
    sendSnapshot(core, peer);
    return null;
  }
  const entries = log.batch(peer.nextIndex, core.config.maxBatchBytes);
  const last = logIndex(previous + entries.length);
  const told = commitIndex < last ? commitIndex : last;
  if (told > peer.commitSent) peer.commitSent = told;
  // The follower has acknowledged this entry before. With the flag, it can notice that its disk has lost the entry.
  const isConfirmed = peer.state === 'probe' && previous > 0 && previous <= peer.matchIndex;
  send(core, peer.node, {
    type: 'append-request',
    term: core.term,
    previous: { index: previous, term: previousTerm },
    entries,
    commitIndex: told,
    ...(isConfirmed && { confirmed: true }),
  });
  return last;
}

type AppendReply = MessageOf<'append-reply'>;

/** Advances the follower's progress after a success. After a refusal, it probes at an earlier index. */
export function onAppendReply(core: Core, peer: Progress, reply: AppendReply): void {
  if (reply.success) {
    peer.awaitsCommit = reply.awaitsCommit === true;
    onAcknowledged(core, peer, reply.matchIndex, true);
    return;
  }
  const { refusedIndex, hint } = reply;
  const answersProbe = peer.state === 'probe' && refusedIndex === peer.nextIndex - 1;
  // The follower has recorded the loss and votes as if it still had the entries. So they can be sent again.
  if (reply.lost === true && answersProbe) peer.matchIndex = logIndex(0);
  // Replies may be late or duplicated. The refusal of an earlier request must not undo newer progress.
  const stale =
    peer.state === 'snapshot' ||
    refusedIndex <= peer.matchIndex ||
    (peer.state === 'probe' && !answersProbe);
  if (stale) return;
  becomeProbe(peer, nextProbe(core, refusedIndex, hint.index, hint.term) + 1);
  decide(
    core,
    phrase('probing', {
      node: peer.node,
      refusedIndex,
      Hint:
        hint.index === 0 ? phrase('has-no-entry') : phrase('has-entry', { Position: place(hint) }),
      nextIndex: peer.nextIndex,
    }),
  );
  replicate(core, peer);
}

/**
 * The position where the logs may agree: at or before the follower's hint, and before the refused index. The follower
 * cannot have entries of a later term than the hint's at these positions, so whole terms are skipped.
 */
function nextProbe(
  core: Core,
  refused: LogIndex,
  hint: LogIndex,
  hintTerm: AppendReply['term'],
): number {
  const upTo = Math.min(hint, refused - 1);
  if (upTo < core.log.base.index) return upTo;
  return core.log.newestAtMost(logIndex(upTo), hintTerm).index;
}

/** The follower's log is durable and equal to the leader's up to `matchIndex`. */
export function onAcknowledged(
  core: Core,
  peer: Progress,
  matchIndex: LogIndex,
  answersProbe: boolean,
): void {
  const match = core.rules.nextMatch(peer.matchIndex, matchIndex);
  const moved = acknowledge(peer, match, core.now);
  const agreed = moved || (answersProbe && matchIndex >= peer.nextIndex - 1);
  if (peer.state === 'probe' && agreed) becomeReplicate(peer);
  if (peer.state === 'snapshot' && peer.matchIndex >= core.log.base.index) becomeReplicate(peer);
  if (moved && match > core.commitIndex) advanceCommit(core);
  replicate(core, peer);
  announce(core, peer);
  if (moved) askTransferee(core, peer);
}

/**
 * Repairs lost messages: a heartbeat reply shows that a probe, a batch, a chunk, or the reply to one of them was lost.
 */
export function onHeartbeatMatch(core: Core, peer: Progress, matchIndex: LogIndex): void {
  const { heartbeatMs } = core.config;
  const before = core.now - marginMs(core);
  if (matchIndex > peer.matchIndex) onAcknowledged(core, peer, matchIndex, false);
  if (peer.state === 'snapshot') {
    resendChunk(core, peer);
  } else if (peer.state === 'probe') {
    if (peer.probedAt !== null && before - peer.probedAt < heartbeatMs) return;
    peer.probedAt = null;
    replicate(core, peer);
  } else if (before - peer.movedAt >= 2 * heartbeatMs) {
    // A smaller `matchIndex` than before: the follower restarted. It accepts no commit index before a probe.
    if (peer.inflight.length === 0 && matchIndex >= peer.matchIndex) return;
    becomeProbe(peer, peer.matchIndex + 1);
    replicate(core, peer);
  }
}

/**
 * Commits the highest index that a quorum of voters has on disk, and all entries before it, if the entry there is of
 * the current term (paper, 5.4.2). A leader that is no longer a voter does not count itself.
 */
export function advanceCommit(core: Core): void {
  const { leadership, log, rules, commitIndex: before } = core;
  if (leadership === null) return;
  const matches: number[] = [];
  for (const voter of core.log.membership.voters) {
    if (voter === core.id) matches.push(rules.ownMatch(log.durableIndex, log.lastIndex));
    else matches.push(progressOf(leadership, voter)?.matchIndex ?? 0);
  }
  const index = logIndex(quorumValue(matches));
  if (index <= before) return;
  const entryTerm = log.termAt(index);
  // An entry of an older term can still be overwritten although a majority has it: a node whose last entry has a later
  // term could win an election without it (paper, figure 8).
  if (!rules.mayCommitByCount(entryTerm, core.term)) {
    decide(core, phrase('commit-delayed', { index, term: String(entryTerm), ownTerm: core.term }));
    return;
  }
  const first = log.termAt(before) !== core.term;
  core.commitIndex = index;
  if (first) decide(core, phrase('first-commit', { index }));
  leadership.uncommittedBytes -= log.bytesBetween(before, index);
  if (first) releaseReads(core);
  for (const peer of leadership.peers) announce(core, peer);
}

/**
 * Schedules sending the commit index to an idle follower. Entries that are proposed during the short delay carry the
 * index, which saves a message. A follower that has asked for it gets it at once.
 */
function announce(core: Core, peer: Progress): void {
  const { leadership, config } = core;
  if (leadership === null || !isIdle(core, peer)) return;
  if (config.commitDelayMs === 0 || peer.awaitsCommit) sendCommit(core, peer);
  else leadership.announceDue ??= core.now + config.commitDelayMs;
}

/** Sends the commit index to all idle followers when the delay is over. */
export function tellCommitIndex(core: Core, leadership: Leadership): void {
  if (leadership.announceDue === null || core.now < leadership.announceDue) return;
  leadership.announceDue = null;
  for (const peer of leadership.peers) if (isIdle(core, peer)) sendCommit(core, peer);
}

/** True if no batch is in flight or about to be sent. Then no other message carries the commit index soon. */
function isIdle(core: Core, { inflight, nextIndex }: Progress): boolean {
  return inflight.length === 0 && nextIndex > core.log.lastIndex;
}
