/**
 * How a leader replicates its log, and when it commits an entry (paper, 5.3 and 5.4.2). `follower.ts` is the other
 * side.
 *
 * A new leader does not know where the log of a follower matches its own. So the leader probes: it sends one request at
 * a time, and goes back after each refusal. After the first success it pipelines: it sends batches without waiting for
 * replies (dissertation, 10.2.2).
 */
import { sendCommit } from './heartbeat.js';
import { explain, type RunningState } from './running-state.js';
import type { Leadership, Progress } from './leader-state.js';
import { findProgress, acknowledge, becomeProbe, becomeReplicate } from './leader-state.js';
import { entryBytes } from './log.js';
import { send } from './outbox.js';
import { quorumValue } from './quorum.js';
import { releaseReads } from './read-index.js';
import { resendChunk, sendSnapshot } from './snapshot-transfer.js';
import { marginMs, wasSentBefore } from './suspicion.js';
import { sendTimeoutNowIfCaughtUp } from './leadership-transfer.js';
import { logIndex, type Entry, type LogIndex, type MessageOf } from './types.js';
import { describePosition } from './decision-text.js';
import { phrase } from '../events/phrase.js';

export function replicateToAll(raft: RunningState, leadership: Leadership): void {
  for (const peer of leadership.peers) replicate(raft, peer);
}

/**
 * Sends one probe, or batches until `inflight` is full, which keeps a slow follower from filling the buffers. Each slot
 * of `inflight` stands for an equal share of `maxInflightBytes`, so a large batch takes several slots.
 */
export function replicate(raft: RunningState, peer: Progress): void {
  if (peer.state === 'probe') {
    if (peer.probedAt !== null) return;
    peer.probedAt = raft.now;
    sendBatch(raft, peer);
    return;
  }
  const { maxInflightBatches, maxInflightBytes } = raft.config;
  const slotBytes = maxInflightBytes / maxInflightBatches;
  while (
    peer.state === 'replicate' &&
    peer.inflight.length < maxInflightBatches &&
    peer.nextIndex <= raft.log.lastIndex
  ) {
    const entries = sendBatch(raft, peer);
    if (entries === null) return;
    const last = logIndex(peer.nextIndex + entries.length - 1);
    const bytes = entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    if (peer.inflight.length === 0) peer.movedAt = raft.now;
    for (let counted = 0; counted < bytes; counted += slotBytes) peer.inflight.push(last);
    peer.nextIndex = logIndex(last + 1);
  }
}

/**
 * Sends the entries from `nextIndex` on, and returns them. If they were compacted, it starts a snapshot
 * transfer and returns null (rule 22 in README.md).
 */
function sendBatch(raft: RunningState, peer: Progress): readonly Entry[] | null {
  const { log, commitIndex } = raft;
  const previous = logIndex(peer.nextIndex - 1);
  const previousTerm = log.termAt(previous);
  if (previousTerm === null) {
    sendSnapshot(raft, peer);
    return null;
  }
  const entries = log.batch(peer.nextIndex, raft.config.maxBatchBytes);
  const last = logIndex(previous + entries.length);
  const sentCommit = commitIndex < last ? commitIndex : last;
  if (sentCommit > peer.commitSent) peer.commitSent = sentCommit;
  // The follower has acknowledged this entry before. With the flag, the follower can notice that its disk has lost the
  // entry.
  const isConfirmed = peer.state === 'probe' && previous > 0 && previous <= peer.matchIndex;
  send(raft, peer.node, {
    type: 'append-request',
    term: raft.term,
    previous: { index: previous, term: previousTerm },
    entries,
    commitIndex: sentCommit,
    ...(isConfirmed && { confirmed: true }),
  });
  return entries;
}

type AppendReply = MessageOf<'append-reply'>;

/** Advances the follower's progress after a success. After a refusal, the leader probes at an earlier index. */
export function onAppendReply(raft: RunningState, peer: Progress, reply: AppendReply): void {
  if (reply.success) {
    peer.awaitsCommit = reply.awaitsCommit === true;
    onAcknowledged(raft, peer, reply.matchIndex, true);
    return;
  }
  const { refusedIndex, hint } = reply;
  const answersProbe = peer.state === 'probe' && refusedIndex === peer.nextIndex - 1;
  // The follower's disk has lost acknowledged entries. Resending is safe: the follower votes as if it still had these
  // entries.
  if (reply.lost === true && answersProbe) peer.matchIndex = logIndex(0);
  // Replies may be late or duplicated. The refusal of an earlier request must not undo newer progress.
  const isStale =
    peer.state === 'snapshot' ||
    refusedIndex <= peer.matchIndex ||
    (peer.state === 'probe' && !answersProbe);
  if (isStale) return;
  becomeProbe(peer, findPossibleMatch(raft, refusedIndex, hint.index, hint.term) + 1);
  explain(
    raft,
    phrase('probing', {
      node: peer.node,
      refusedIndex,
      Hint:
        hint.index === 0
          ? phrase('has-no-entry')
          : phrase('has-entry', { Position: describePosition(hint) }),
      nextIndex: peer.nextIndex,
    }),
  );
  replicate(raft, peer);
}

/**
 * The position where the logs may agree: at or before the follower's hint, and before the refused index. The follower
 * cannot have entries of a later term than the hint's at these positions, so whole terms are skipped.
 */
function findPossibleMatch(
  raft: RunningState,
  refused: LogIndex,
  hint: LogIndex,
  hintTerm: AppendReply['term'],
): number {
  const upTo = Math.min(hint, refused - 1);
  if (upTo < raft.log.base.index) return upTo;
  return raft.log.newestAtMost(logIndex(upTo), hintTerm).index;
}

/** Records that the follower has the log up to `matchIndex` on disk. Then commits and sends what that allows. */
export function onAcknowledged(
  raft: RunningState,
  peer: Progress,
  matchIndex: LogIndex,
  answersProbe: boolean,
): void {
  const match = raft.rules.nextMatch(peer.matchIndex, matchIndex);
  const hasAdvanced = acknowledge(peer, match, raft.now);
  const logsMatch = hasAdvanced || (answersProbe && matchIndex >= peer.nextIndex - 1);
  if (peer.state === 'probe' && logsMatch) becomeReplicate(peer);
  if (peer.state === 'snapshot' && peer.matchIndex >= raft.log.base.index) becomeReplicate(peer);
  if (hasAdvanced && match > raft.commitIndex) advanceCommit(raft);
  replicate(raft, peer);
  scheduleCommitUpdate(raft, peer);
  if (hasAdvanced) sendTimeoutNowIfCaughtUp(raft, peer);
}

/** Whether a slow transfer to or from the follower is advancing, or has just ended. */
export function isTransferring({ now, config }: RunningState, { transferAt }: Progress): boolean {
  return transferAt !== null && now - transferAt < config.electionTimeoutMsMax;
}

/**
 * Handles a heartbeat reply. The follower is reachable, so an overdue probe, batch or chunk is sent again. But a
 * heartbeat that was sent before it shows no loss, and neither does one just after a slow transfer:
 * 1. A batch takes 10 s on the line, and the heartbeats wait behind it.
 * 2. The follower answers these heartbeats at once, but the batch only when its disk has it.
 * 3. The leader would take the batch for lost, and send it again, and all later ones too.
 */
export function onHeartbeatMatch(
  raft: RunningState,
  peer: Progress,
  { matchIndex, sentAtUs }: MessageOf<'heartbeat-reply'>,
): void {
  const { heartbeatMs } = raft.config;
  // The failure detector's margin lengthens the timeouts below, because a reply may only be late.
  const nowMinusMargin = raft.now - marginMs(raft);
  if (matchIndex > peer.matchIndex) onAcknowledged(raft, peer, matchIndex, false);
  const waitingSince = peer.sending?.movedAt ?? peer.probedAt ?? peer.movedAt;
  if (wasSentBefore(sentAtUs, waitingSince) || isTransferring(raft, peer)) return;
  if (peer.state === 'snapshot') {
    resendChunk(raft, peer);
  } else if (peer.state === 'probe') {
    if (peer.probedAt !== null && nowMinusMargin - peer.probedAt < heartbeatMs) return;
    peer.probedAt = null;
    replicate(raft, peer);
  } else if (nowMinusMargin - peer.movedAt >= 2 * heartbeatMs) {
    // Probes again if batches are stuck, or if the follower reports a lower match index. A lower index means that the
    // follower has restarted. It then accepts no commit index until a probe has verified its log.
    if (peer.inflight.length === 0 && matchIndex >= peer.matchIndex) return;
    becomeProbe(peer, peer.matchIndex + 1);
    replicate(raft, peer);
  }
}

/**
 * Commits the highest index that a quorum of voters has on disk, and all entries before it, if the entry there is of
 * the current term (paper, 5.4.2). A leader that is no longer a voter does not count itself.
 */
export function advanceCommit(raft: RunningState): void {
  const { leadership, log, rules, commitIndex: oldCommitIndex } = raft;
  if (leadership === null) return;
  const matchIndexes: number[] = [];
  for (const voter of raft.log.membership.voters) {
    if (voter === raft.id) matchIndexes.push(rules.ownMatch(log.durableIndex, log.lastIndex));
    else matchIndexes.push(findProgress(leadership, voter)?.matchIndex ?? 0);
  }
  const index = logIndex(quorumValue(matchIndexes));
  if (index <= oldCommitIndex) return;
  const entryTerm = log.termAt(index);
  // An entry of an older term can still be overwritten although a majority has it: a node whose last entry has a later
  // term could win an election without that entry (paper, figure 8).
  if (!rules.mayCommitByCount(entryTerm, raft.term)) {
    explain(raft, phrase('commit-delayed', { index, term: String(entryTerm), ownTerm: raft.term }));
    return;
  }
  const isFirstOfTerm = log.termAt(oldCommitIndex) !== raft.term;
  raft.commitIndex = index;
  if (isFirstOfTerm) explain(raft, phrase('first-commit', { index }));
  leadership.uncommittedBytes -= log.bytesBetween(oldCommitIndex, index);
  if (isFirstOfTerm) releaseReads(raft);
  for (const peer of leadership.peers) scheduleCommitUpdate(raft, peer);
}

/**
 * Schedules sending the commit index to an idle follower. Entries that are proposed during the short delay carry the
 * index, which saves a message. A follower that has set `awaitsCommit` gets the index without the delay.
 */
function scheduleCommitUpdate(raft: RunningState, peer: Progress): void {
  const { leadership, config } = raft;
  if (leadership === null || !isIdle(raft, peer)) return;
  if (config.commitDelayMs === 0 || peer.awaitsCommit) sendCommit(raft, peer);
  else leadership.announceDue ??= raft.now + config.commitDelayMs;
}

/** Sends the commit index to all idle followers when the delay is over. */
export function sendDelayedCommit(raft: RunningState, leadership: Leadership): void {
  if (leadership.announceDue === null || raft.now < leadership.announceDue) return;
  leadership.announceDue = null;
  for (const peer of leadership.peers) if (isIdle(raft, peer)) sendCommit(raft, peer);
}

/** True if no batch is in flight or about to be sent. Then no other message carries the commit index soon. */
function isIdle(raft: RunningState, { inflight, nextIndex }: Progress): boolean {
  return inflight.length === 0 && nextIndex > raft.log.lastIndex;
}
