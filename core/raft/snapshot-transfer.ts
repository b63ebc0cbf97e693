/**
 * InstallSnapshot (paper, section 7). A leader removes old entries once a snapshot covers them. A follower that still
 * needs these entries gets the snapshot instead, in chunks. This file has the follower's side first, and the
 * leader's side from `sendSnapshot` on. Raft only tracks offsets: Raft's caller, the driver, does the file I/O.
 */
import { InvariantBroken } from './invariants.js';
import { explain, type RunningState } from './running-state.js';
import {
  findProgress,
  becomeSnapshot,
  type OutgoingSnapshot,
  type Progress,
} from './leader-state.js';
import { clearLostIfRestored, send } from './outbox.js';
import { marginMs } from './suspicion.js';
import type { LogIndex, MessageOf, NodeId, SnapshotMeta } from './types.js';
import { logIndex } from './types.js';
import { phrase } from '../events/phrase.js';

type Chunk = MessageOf<'snapshot-chunk'>;

/** True from the arrival of the last chunk until the driver reports that the snapshot is installed. */
export function isInstalling({ incomingSnapshot }: RunningState): boolean {
  if (incomingSnapshot === null) return false;
  return incomingSnapshot.received === incomingSnapshot.snapshot.size;
}

/** Stores a chunk from the leader. For an unexpected chunk, the follower replies with the offset that it needs. */
export function onSnapshotChunk(raft: RunningState, { snapshot, offset, data }: Chunk): void {
  if (isInstalling(raft)) return;
  if (commitIfKnown(raft, snapshot)) {
    raft.incomingSnapshot = null;
    if (raft.log.durableIndex >= snapshot.index) sendReply(raft, snapshot, snapshot.size, true);
    return;
  }
  const incomingSnapshot = startOrResumeReceiving(raft, snapshot);
  const { received, stored } = incomingSnapshot;
  const end = offset + data.length;
  if (offset !== received || end > snapshot.size || data.length === 0) {
    // If a chunk is still being written, `onSnapshotStored` replies after the write.
    if (stored === received) sendReply(raft, snapshot, stored, false);
    return;
  }
  incomingSnapshot.received = end;
  raft.effects.push({ type: 'store-snapshot', snapshot, offset, data });
}

/**
 * Returns true if this node already has everything in the snapshot: the snapshot's index is committed here (rule 35 in
 * README.md), or the log has the snapshot's last entry. In the second case, this also commits the log up to that entry
 * (paper, figure 13, step 6).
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
  return (raft.incomingSnapshot = { snapshot, stored: 0, received: 0 });
}

/** Acknowledges the bytes before `offset`. */
export function onSnapshotStored(raft: RunningState, index: LogIndex, offset: number): void {
  const { incomingSnapshot } = raft;
  // The report may belong to an earlier transfer.
  if (incomingSnapshot?.snapshot.index !== index || offset > incomingSnapshot.received) return;
  incomingSnapshot.stored = offset;
  sendReply(raft, incomingSnapshot.snapshot, offset, false);
}

/** The stored file failed verification. Asks the leader to start again. */
export function onSnapshotRejected(raft: RunningState, index: LogIndex): void {
  if (raft.incomingSnapshot?.snapshot.index === index) raft.incomingSnapshot.received = 0;
  onSnapshotStored(raft, index, 0);
}

/**
 * The snapshot replaces the whole log, including conflicting entries after the snapshot's index (rule 34 in README.md).
 */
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
  sendChunks(raft, peer);
}

/** Fills the window. The driver reads each chunk, and sends it as a `snapshot-chunk` of this term. */
function sendChunks(raft: RunningState, { node: to, sending }: Progress): void {
  if (sending === null) return;
  const { snapshot, chunks } = sending;
  let offset = chunks.at(-1)?.end ?? sending.offset;
  while (chunks.length < sending.window && offset < snapshot.size) {
    const length = Math.min(raft.config.chunkBytes, snapshot.size - offset);
    raft.effects.push({ type: 'send-snapshot', to, term: raft.term, snapshot, offset, length });
    offset += length;
    chunks.push({ end: offset, sentAt: raft.now });
  }
}

/** Counts all chunks in flight as lost. */
function resetWindow(sending: OutgoingSnapshot): void {
  sending.chunks = [];
  sending.window = 1;
}

/**
 * Removes the acknowledged chunks, and adapts the window. Heartbeats wait behind the chunks on the same connection. So
 * the window grows only while a chunk takes less than one heartbeat interval, and is one chunk on a narrow link.
 */
function advanceWindow({ config, now }: RunningState, sending: OutgoingSnapshot): void {
  const count = sending.chunks.findIndex(({ end }) => end === sending.offset) + 1;
  const acknowledged = sending.chunks.splice(0, count).at(-1);
  if (acknowledged === undefined) {
    resetWindow(sending);
    return;
  }
  const change = now - acknowledged.sentAt < config.heartbeatMs ? 1 : -1;
  const windowMax = Math.min(
    config.maxInflightBatches,
    Math.floor(config.maxInflightBytes / config.chunkBytes),
  );
  sending.window = Math.max(1, Math.min(windowMax, sending.window + change));
}

/** A chunk is sent again after this number of heartbeats without a reply. The time doubles each time, up to a limit. */
const RESEND_HEARTBEATS = 2;
const RESEND_DOUBLINGS_MAX = 4;

/**
 * Sends a chunk again if no reply has arrived for long enough. The waiting time grows, because on a slow link the reply
 * may only be late. The transfer keeps its snapshot: a transfer that switched to each newer snapshot might never end.
 */
export function resendChunk(raft: RunningState, peer: Progress): void {
  const { sending } = peer;
  if (sending === null) return;
  const timeoutHeartbeats = RESEND_HEARTBEATS * 2 ** Math.min(sending.resent, RESEND_DOUBLINGS_MAX);
  if (raft.now - sending.movedAt < timeoutHeartbeats * (raft.config.heartbeatMs + marginMs(raft)))
    return;
  sending.resent += 1;
  sending.movedAt = raft.now;
  resetWindow(sending);
  sendChunks(raft, peer);
}

/** The driver no longer has the file of that snapshot. The transfer starts again with the newest snapshot. */
export function onSnapshotGone(raft: RunningState, to: NodeId, index: LogIndex): void {
  const peer = raft.leadership === null ? null : findProgress(raft.leadership, to);
  if (peer?.sending?.snapshot.index !== index) return;
  if (raft.snapshot !== null && raft.snapshot.index > index) sendSnapshot(raft, peer);
}

/**
 * Continues from the offset that the follower has stored. If the offset has not changed, the reply is a duplicate. A
 * duplicate gets no answer, because otherwise every later chunk would be sent twice.
 */
export function onSnapshotOffset(
  raft: RunningState,
  peer: Progress,
  { index, offset }: MessageOf<'snapshot-reply'>,
): void {
  const { sending } = peer;
  if (sending === null || sending.snapshot.index !== index) return;
  if (offset === sending.offset || offset >= sending.snapshot.size) return;
  // The follower has lost the chunks that it had stored, so the transfer may as well start with the newest snapshot.
  if (offset === 0 && raft.snapshot?.index !== index) {
    sendSnapshot(raft, peer);
    return;
  }
  sending.offset = offset;
  sending.movedAt = raft.now;
  sending.resent = 0;
  advanceWindow(raft, sending);
  sendChunks(raft, peer);
}
