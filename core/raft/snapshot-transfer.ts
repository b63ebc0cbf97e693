/**
 * InstallSnapshot (paper, section 7). A leader removes old entries once a snapshot covers them. A follower that still
 * needs these entries gets the snapshot instead, one chunk at a time. This file has the follower's side first, and the
 * leader's side from `sendSnapshot` on. Raft only tracks offsets: the driver reads and writes the file.
 */
import { InvariantBroken } from './invariants.js';
import { decide, type Core } from './core.js';
import { progressOf, becomeSnapshot, type Progress } from './leadership.js';
import { regainEntries, send } from './outbox.js';
import { marginMs } from './suspicion.js';
import type { LogIndex, MessageOf, NodeId, SnapshotMeta } from './types.js';
import { logIndex } from './types.js';
import { phrase } from '../events/phrase.js';

type Chunk = MessageOf<'snapshot-chunk'>;

/** True from the arrival of the last chunk until the driver reports that the snapshot is installed. */
export function isInstalling({ incomingSnapshot }: Core): boolean {
  if (incomingSnapshot === null) return false;
  return (incomingSnapshot.storing ?? incomingSnapshot.stored) === incomingSnapshot.snapshot.size;
}

/**
 * Stores a chunk from the leader of this term. If it is not the expected one, the reply names the offset that this node
 * needs.
 */
export function onSnapshotChunk(core: Core, { snapshot, offset, data }: Chunk): void {
  if (isInstalling(core)) return;
  if (isKnown(core, snapshot)) {
    core.incomingSnapshot = null;
    if (core.log.durableIndex >= snapshot.index) reply(core, snapshot, snapshot.size, true);
    return;
  }
  const incomingSnapshot = incomingSnapshotOf(core, snapshot);
  if (incomingSnapshot.storing !== null) return;
  const end = offset + data.length;
  if (offset !== incomingSnapshot.stored || end > snapshot.size || data.length === 0) {
    reply(core, snapshot, incomingSnapshot.stored, false);
    return;
  }
  incomingSnapshot.storing = end;
  core.effects.push({ type: 'store-snapshot', snapshot, offset, data });
}

/**
 * True if this node already has everything in the snapshot: it is committed (rule 35), or the log has an entry of the
 * same index and term. Then the entries up to there are the same, and are committed (paper, figure 13, step 6).
 */
function isKnown(core: Core, { index, term }: SnapshotMeta): boolean {
  if (core.rules.isOldSnapshot(index, core.commitIndex)) return true;
  if (!core.rules.holdsSnapshot(core.log.termAt(index), term)) return false;
  if (core.verifiedIndex < index) core.verifiedIndex = index;
  if (core.commitIndex < index) core.commitIndex = index;
  return true;
}

/** All nodes write the same bytes for the same snapshot, so another leader can continue an interrupted transfer. */
function incomingSnapshotOf(
  core: Core,
  snapshot: SnapshotMeta,
): NonNullable<Core['incomingSnapshot']> {
  const { incomingSnapshot } = core;
  const same =
    incomingSnapshot?.snapshot.index === snapshot.index &&
    incomingSnapshot.snapshot.term === snapshot.term &&
    incomingSnapshot.snapshot.size === snapshot.size;
  if (same) return incomingSnapshot;
  decide(
    core,
    phrase('receiving-snapshot', {
      index: snapshot.index,
      bytes: snapshot.size,
      lastIndex: core.log.lastIndex,
    }),
  );
  return (core.incomingSnapshot = { snapshot, stored: 0, storing: null });
}

/**
 * Asks for the next chunk, after the driver has stored one. `offset` is 0 if the stored bytes failed verification and
 * were removed.
 */
export function onSnapshotStored(core: Core, index: LogIndex, offset: number): void {
  const { incomingSnapshot } = core;
  if (incomingSnapshot === null || incomingSnapshot.snapshot.index !== index) return;
  incomingSnapshot.stored = offset;
  incomingSnapshot.storing = null;
  reply(core, incomingSnapshot.snapshot, offset, false);
}

/** The snapshot replaces the whole log, including entries after it that conflict (rule 34). */
export function onSnapshotInstalled(core: Core, snapshot: SnapshotMeta): void {
  const { index, term } = snapshot;
  if (index <= core.commitIndex) {
    throw new InvariantBroken(
      `snapshot ${index} was installed, and entries to ${core.commitIndex} are ` +
        'committed: an older state took the place of a newer one',
    );
  }
  core.log.reset({ index, term }, snapshot.membership);
  core.membershipChanged = true;
  core.installed = true;
  core.incomingSnapshot = null;
  core.snapshot = snapshot;
  core.verifiedIndex = core.acknowledgedIndex = index;
  core.commitIndex = core.reported.commitIndex = index;
  core.muted = false;
  regainEntries(core);
  decide(core, phrase('snapshot-received', { index }));
  reply(core, snapshot, snapshot.size, true);
}

/** This node's own snapshot is complete. Entries that it covers may be removed from memory. */
export function onSnapshotSaved(core: Core, snapshot: SnapshotMeta, keepAfter: LogIndex): void {
  if (snapshot.index > core.commitIndex) {
    throw new InvariantBroken(
      `snapshot ${snapshot.index} was saved, and only entries to ${core.commitIndex} are committed`,
    );
  }
  if (core.snapshot === null || snapshot.index > core.snapshot.index) {
    core.snapshot = snapshot;
  }
  core.log.dropTo(logIndex(Math.min(keepAfter, core.snapshot.index, core.log.durableIndex)));
}

function reply(core: Core, { index }: SnapshotMeta, offset: number, installed: boolean): void {
  if (core.leader === null || core.leader === core.id) return;
  send(core, core.leader, {
    type: 'snapshot-reply',
    term: core.term,
    index,
    offset,
    installed,
  });
}

/** Starts sending the newest snapshot to a follower whose next entry is no longer in memory. */
export function sendSnapshot(core: Core, peer: Progress): void {
  const { snapshot } = core;
  if (snapshot === null || snapshot.index < core.log.base.index) {
    throw new InvariantBroken(
      `the log begins after entry ${core.log.base.index}, and no snapshot covers it: ` +
        'look for one in the data directory',
    );
  }
  decide(
    core,
    phrase('sending-snapshot', {
      index: snapshot.index,
      node: peer.node,
      nextIndex: peer.nextIndex,
    }),
  );
  becomeSnapshot(peer, snapshot, core.now);
  sendChunk(core, peer);
}

/** The driver reads the chunk and sends it as a `snapshot-chunk` of this term. */
function sendChunk(core: Core, { node, sending }: Progress): void {
  if (sending === null) return;
  sending.sentAt = core.now;
  const { snapshot, offset } = sending;
  core.effects.push({ type: 'send-snapshot', to: node, term: core.term, snapshot, offset });
}

/** A chunk is sent again after this number of heartbeats without a reply. The time doubles each time, up to a limit. */
const RESEND_HEARTBEATS = 2;
const RESEND_DOUBLINGS_MAX = 4;

/**
 * Sends a chunk again if no reply has arrived for long enough. The waiting time grows, because on a slow link the reply
 * may only be late. The transfer keeps its snapshot: if it changed to each newer one, it might never end.
 */
export function resendChunk(core: Core, peer: Progress): void {
  const { sending } = peer;
  if (sending === null) return;
  const patience = RESEND_HEARTBEATS * 2 ** Math.min(sending.resent, RESEND_DOUBLINGS_MAX);
  if (core.now - sending.sentAt < patience * (core.config.heartbeatMs + marginMs(core))) return;
  sending.resent += 1;
  sendChunk(core, peer);
}

/** The driver no longer has the file of that snapshot. The transfer starts again with the newest one. */
export function onSnapshotGone(core: Core, to: NodeId, index: LogIndex): void {
  const peer = core.leadership === null ? null : progressOf(core.leadership, to);
  if (peer?.sending?.snapshot.index !== index) return;
  if (core.snapshot !== null && core.snapshot.index > index) sendSnapshot(core, peer);
}

/** A snapshot is no longer kept for a follower that was silent for this number of election timeouts. */
const ABSENT_TIMEOUTS = 10;

/** The snapshots that are being sent to followers. The driver must keep them. */
export function snapshotsInUse({ leadership, now, config }: Core): LogIndex[] {
  const absentMs = ABSENT_TIMEOUTS * config.electionTimeoutMsMax;
  return (leadership?.peers ?? []).flatMap(({ sending, lastHeard }) =>
    sending === null || now - lastHeard >= absentMs ? [] : [sending.snapshot.index],
  );
}

/**
 * The follower names the next byte that it needs. If that is the chunk in flight, the reply is a duplicate. It gets no
 * answer, because otherwise every later chunk would be sent twice.
 */
export function onSnapshotOffset(
  core: Core,
  peer: Progress,
  { index, offset }: MessageOf<'snapshot-reply'>,
): void {
  const { sending } = peer;
  if (sending === null || sending.snapshot.index !== index) return;
  if (offset === sending.offset || offset >= sending.snapshot.size) return;
  sending.offset = offset;
  sending.resent = 0;
  sendChunk(core, peer);
}
