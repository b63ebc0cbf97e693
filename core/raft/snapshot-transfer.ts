/**
 * InstallSnapshot (paper, section 7). A leader removes old entries once a snapshot covers them. A follower that still
 * needs these entries gets the snapshot instead, one chunk at a time. This file has the follower's side first, and the
 * leader's side from `sendSnapshot` on. Raft only tracks offsets: its caller, the driver, does the file I/O.
 */
import { InvariantBroken } from './invariants.js';
import { explain, type RunningState } from './running-state.js';
import { findProgress, becomeSnapshot, type Progress } from './leader-state.js';
import { clearLostIfRestored, send } from './outbox.js';
import { marginMs } from './suspicion.js';
import type { LogIndex, MessageOf, NodeId, SnapshotMeta } from './types.js';
import { logIndex } from './types.js';
import { phrase } from '../events/phrase.js';

type Chunk = MessageOf<'snapshot-chunk'>;

/** True from the arrival of the last chunk until the driver reports that the snapshot is installed. */
export function isInstalling({ incomingSnapshot }: RunningState): boolean {
  if (incomingSnapshot === null) return false;
  return (incomingSnapshot.storing ?? incomingSnapshot.stored) === incomingSnapshot.snapshot.size;
}

/** Stores a chunk from the leader. For an unexpected chunk, it replies with the offset that it needs. */
export function onSnapshotChunk(raft: RunningState, { snapshot, offset, data }: Chunk): void {
  if (isInstalling(raft)) return;
  if (commitIfKnown(raft, snapshot)) {
    raft.incomingSnapshot = null;
    if (raft.log.durableIndex >= snapshot.index) sendReply(raft, snapshot, snapshot.size, true);
    return;
  }
  const incomingSnapshot = startOrResumeReceiving(raft, snapshot);
  // A chunk is still being written. `onSnapshotStored` replies after that.
  if (incomingSnapshot.storing !== null) return;
  const end = offset + data.length;
  if (offset !== incomingSnapshot.stored || end > snapshot.size || data.length === 0) {
    sendReply(raft, snapshot, incomingSnapshot.stored, false);
    return;
  }
  incomingSnapshot.storing = end;
  raft.effects.push({ type: 'store-snapshot', snapshot, offset, data });
}

/**
 * Returns true if this node already has everything in the snapshot: it is committed (rule 35 in docs/rules.md), or the
 * log has its last entry. In the second case, this also commits the log up to that entry (paper, figure 13, step 6).
 */
function commitIfKnown(raft: RunningState, { index, term }: SnapshotMeta): boolean {
  if (raft.rules.isOldSnapshot(index, raft.commitIndex)) return true;
  if (!raft.rules.holdsSnapshot(raft.log.termAt(index), term)) return false;
  if (raft.verifiedIndex < index) raft.verifiedIndex = index;
  if (raft.commitIndex < index) raft.commitIndex = index;
  return true;
}

/** All nodes write the same bytes for the same snapshot, so another leader can continue an interrupted transfer. */
function startOrResumeReceiving(
  raft: RunningState,
  snapshot: SnapshotMeta,
): NonNullable<RunningState['incomingSnapshot']> {
  const { incomingSnapshot } = raft;
  const isSameSnapshot =
    incomingSnapshot?.snapshot.index === snapshot.index &&
    incomingSnapshot.snapshot.term === snapshot.term &&
    incomingSnapshot.snapshot.size === snapshot.size;
  if (isSameSnapshot) return incomingSnapshot;
  explain(
    raft,
    phrase('receiving-snapshot', {
      index: snapshot.index,
      bytes: snapshot.size,
      lastIndex: raft.log.lastIndex,
    }),
  );
  return (raft.incomingSnapshot = { snapshot, stored: 0, storing: null });
}

/** Asks the leader for the chunk at `offset`, which is 0 if the stored file failed verification. */
export function onSnapshotStored(raft: RunningState, index: LogIndex, offset: number): void {
  const { incomingSnapshot } = raft;
  if (incomingSnapshot === null || incomingSnapshot.snapshot.index !== index) return;
  incomingSnapshot.stored = offset;
  incomingSnapshot.storing = null;
  sendReply(raft, incomingSnapshot.snapshot, offset, false);
}

/** The snapshot replaces the whole log, including entries after it that conflict (rule 34 in docs/rules.md). */
export function onSnapshotInstalled(raft: RunningState, snapshot: SnapshotMeta): void {
  const { index, term } = snapshot;
  if (index <= raft.commitIndex) {
    throw new InvariantBroken(
      `snapshot ${index} was installed, and entries to ${raft.commitIndex} are ` +
        'committed: an older state took the place of a newer one',
    );
  }
  raft.log.reset({ index, term }, snapshot.membership);
  raft.membershipChanged = true;
  raft.installed = true;
  raft.incomingSnapshot = null;
  raft.snapshot = snapshot;
  raft.verifiedIndex = raft.acknowledgedIndex = index;
  // The driver already has this state, so it needs no `commit` effect.
  raft.commitIndex = raft.reported.commitIndex = index;
  // A node that started without data may vote again.
  raft.muted = false;
  clearLostIfRestored(raft);
  explain(raft, phrase('snapshot-received', { index }));
  sendReply(raft, snapshot, snapshot.size, true);
}

/** This node's own snapshot is complete. Entries that it covers may be removed from memory. */
export function onSnapshotSaved(
  raft: RunningState,
  snapshot: SnapshotMeta,
  keepAfter: LogIndex,
): void {
  if (snapshot.index > raft.commitIndex) {
    throw new InvariantBroken(
      `snapshot ${snapshot.index} was saved, and only entries to ${raft.commitIndex} are committed`,
    );
  }
  if (raft.snapshot === null || snapshot.index > raft.snapshot.index) {
    raft.snapshot = snapshot;
  }
  raft.log.dropTo(logIndex(Math.min(keepAfter, raft.snapshot.index, raft.log.durableIndex)));
}

function sendReply(
  raft: RunningState,
  { index }: SnapshotMeta,
  offset: number,
  installed: boolean,
): void {
  if (raft.leader === null || raft.leader === raft.id) return;
  send(raft, raft.leader, {
    type: 'snapshot-reply',
    term: raft.term,
    index,
    offset,
    installed,
  });
}

/** Starts sending the newest snapshot to a follower whose next entry is no longer in memory. */
export function sendSnapshot(raft: RunningState, peer: Progress): void {
  const { snapshot } = raft;
  if (snapshot === null || snapshot.index < raft.log.base.index) {
    throw new InvariantBroken(
      `the log begins after entry ${raft.log.base.index}, and no snapshot covers it: ` +
        'look for one in the data directory',
    );
  }
  explain(
    raft,
    phrase('sending-snapshot', {
      index: snapshot.index,
      node: peer.node,
      nextIndex: peer.nextIndex,
    }),
  );
  becomeSnapshot(peer, snapshot, raft.now);
  sendChunk(raft, peer);
}

/** The driver reads the chunk and sends it as a `snapshot-chunk` of this term. */
function sendChunk(raft: RunningState, { node, sending }: Progress): void {
  if (sending === null) return;
  sending.sentAt = raft.now;
  const { snapshot, offset } = sending;
  raft.effects.push({ type: 'send-snapshot', to: node, term: raft.term, snapshot, offset });
}

/** A chunk is sent again after this number of heartbeats without a reply. The time doubles each time, up to a limit. */
const RESEND_HEARTBEATS = 2;
const RESEND_DOUBLINGS_MAX = 4;

/**
 * Sends a chunk again if no reply has arrived for long enough. The waiting time grows, because on a slow link the reply
 * may only be late. The transfer keeps its snapshot: if it changed to each newer one, it might never end.
 */
export function resendChunk(raft: RunningState, peer: Progress): void {
  const { sending } = peer;
  if (sending === null) return;
  const timeoutHeartbeats = RESEND_HEARTBEATS * 2 ** Math.min(sending.resent, RESEND_DOUBLINGS_MAX);
  if (raft.now - sending.sentAt < timeoutHeartbeats * (raft.config.heartbeatMs + marginMs(raft)))
    return;
  sending.resent += 1;
  sendChunk(raft, peer);
}

/** The driver no longer has the file of that snapshot. The transfer starts again with the newest one. */
export function onSnapshotGone(raft: RunningState, to: NodeId, index: LogIndex): void {
  const peer = raft.leadership === null ? null : findProgress(raft.leadership, to);
  if (peer?.sending?.snapshot.index !== index) return;
  if (raft.snapshot !== null && raft.snapshot.index > index) sendSnapshot(raft, peer);
}

/** A snapshot is no longer kept for a follower that was silent for this number of election timeouts. */
const SILENT_TIMEOUTS_MAX = 10;

/** The snapshots that are being sent to followers. The driver must keep them. */
export function snapshotsInUse({ leadership, now, config }: RunningState): LogIndex[] {
  const silenceMsMax = SILENT_TIMEOUTS_MAX * config.electionTimeoutMsMax;
  return (leadership?.peers ?? []).flatMap(({ sending, lastContactAt }) =>
    sending === null || now - lastContactAt >= silenceMsMax ? [] : [sending.snapshot.index],
  );
}

/**
 * Sends the chunk that the follower asks for. If that is the chunk in flight, the reply is a duplicate. It gets no
 * answer, because otherwise every later chunk would be sent twice.
 */
export function onSnapshotOffset(
  raft: RunningState,
  peer: Progress,
  { index, offset }: MessageOf<'snapshot-reply'>,
): void {
  const { sending } = peer;
  if (sending === null || sending.snapshot.index !== index) return;
  if (offset === sending.offset || offset >= sending.snapshot.size) return;
  sending.offset = offset;
  sending.resent = 0;
  sendChunk(raft, peer);
}
