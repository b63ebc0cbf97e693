/**
 * The state that exists only while a node leads (paper, figure 2, "Volatile state on leaders"). It is created anew for
 * each term that the node wins, because another leader may have changed the followers' logs in between. Times are in
 * ms.
 */
import { logIndex, type LogIndex, type NodeId, type SnapshotMeta } from './types.js';

/** A read on the leader itself (`from` is null), or the ReadIndex request of a follower. */
export interface PendingRead {
  readonly from: NodeId | null;
  readonly id: number;
}

/** One round of heartbeats, by which a quorum confirms that this node still leads (`read-index.ts`). */
export interface Round {
  readonly number: number;
  /** The commit index at the start of the round. All reads of the round arrived before that start. */
  readonly index: LogIndex;
  /** Voters that replied to a heartbeat of this round or a later one. */
  confirmed: readonly NodeId[];
  reads: PendingRead[];
}

export interface ReadRounds {
  /** The number of the newest round. Heartbeats carry this number. */
  newest: number;
  /** The round in progress. Only one round runs at a time. */
  current: Round | null;
  /** Reads that wait for the next round, or for the first commit of the term. */
  waiting: PendingRead[];
}

/** A leadership transfer in progress (dissertation, 3.10). */
export interface Transfer {
  readonly to: NodeId;
  /** When the transfer counts as failed. */
  readonly due: number;
  /** True if the leader steps down even if the transfer fails, because its disk is too slow. */
  stepDown: boolean;
  /** True once `timeout-now` was sent. */
  asked: boolean;
}

export interface Leadership {
  peers: Progress[];
  heartbeatDue: number;
  /** When the leader sends the commit index to idle followers, unless another message carries the index earlier. */
  announceDue: number | null;
  uncommittedBytes: number;
  readonly reads: ReadRounds;
  transfer: Transfer | null;
}

export function newLeadership(heartbeatDue: number, uncommittedBytes: number): Leadership {
  return {
    peers: [],
    heartbeatDue,
    announceDue: null,
    uncommittedBytes,
    reads: { newest: 0, current: null, waiting: [] },
    transfer: null,
  };
}

/** Returns null for the leader itself, and for a node that is not a member. */
export function findProgress(leadership: Leadership, node: NodeId): Progress | null {
  for (const peer of leadership.peers) if (peer.node === node) return peer;
  return null;
}

/**
 * `probe`: the leader looks for the position where the logs agree, with one request at a time.
 * `replicate`: the logs agree, and batches are sent without waiting for replies.
 * `snapshot`: the next entry that the follower needs is no longer in memory.
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** A snapshot that is being sent. */
export interface OutgoingSnapshot {
  readonly snapshot: SnapshotMeta;
  /** The follower has stored the bytes before this offset. */
  offset: number;
  /** The unacknowledged chunks, in order. The first one begins at `offset`. */
  chunks: { readonly end: number; readonly sentAt: number }[];
  /** How many chunks may be unacknowledged. */
  window: number;
  /** When `offset` last changed, or its chunk was sent again. */
  movedAt: number;
  /** How often the chunk at `offset` was sent again. */
  resent: number;
}

/** What the leader knows about one follower or learner. The design follows `tracker.Progress` of etcd/raft. */
export interface Progress {
  readonly node: NodeId;
  state: ProgressState;
  /**
   * The index up to which the follower's log is durable and equal to the leader's. This index only increases, unless
   * the follower recorded a loss of entries. matchIndex < nextIndex.
   */
  matchIndex: LogIndex;
  /** The first entry to send next. In `probe`, this index does not change until the reply arrives. */
  nextIndex: LogIndex;
  /** The last index of each unacknowledged batch, in order. A large batch appears several times (`replicate`). */
  inflight: LogIndex[];
  /** When the probe in flight was sent, or null. */
  probedAt: number | null;
  /** When `matchIndex` last changed, or the first batch in flight was sent. */
  movedAt: number;
  /** When the follower's last message of this term arrived. */
  lastContactAt: number;
  /** For how long the leader itself was paused since `lastContactAt`. Only adaptive timers measure this. */
  excusedMs: number;
  /** When a slow transfer to or from the follower last advanced, or null. */
  transferAt: number | null;
  /** The round trip of a heartbeat. It is 0 until it is measured, which only adaptive timers do. */
  roundTripMs: number;
  /** True if the follower's process is known to have ended, and no message has arrived since then. */
  gone: boolean;
  /** True if the follower has answered a heartbeat of this leader, and its last answer was not `unready`. */
  ready: boolean;
  /** The highest commit index that was sent in an append-request. */
  commitSent: LogIndex;
  /** True if the follower's last successful append-reply asked for each new commit index at once. */
  awaitsCommit: boolean;
  /** The transfer in progress. It is null unless `state` is `snapshot`. */
  sending: OutgoingSnapshot | null;
}

/** Assumes at first that the follower has all entries of the leader. */
export function newProgress(node: NodeId, lastIndex: LogIndex, now: number): Progress {
  return {
    node,
    state: 'probe',
    matchIndex: logIndex(0),
    nextIndex: logIndex(lastIndex + 1),
    inflight: [],
    probedAt: null,
    movedAt: now,
    lastContactAt: now,
    excusedMs: 0,
    transferAt: null,
    roundTripMs: 0,
    gone: false,
    ready: false,
    commitSent: logIndex(0),
    awaitsCommit: false,
    sending: null,
  };
}

/** Starts the search for the last matching entry. All requests in flight count as lost. */
export function becomeProbe(progress: Progress, nextIndex: number): void {
  progress.state = 'probe';
  progress.nextIndex = logIndex(Math.max(nextIndex, progress.matchIndex + 1));
  progress.inflight = [];
  progress.probedAt = null;
  progress.commitSent = logIndex(0);
  progress.sending = null;
}

/** Starts pipelining, because the logs are known to match up to `matchIndex`. */
export function becomeReplicate(progress: Progress): void {
  progress.state = 'replicate';
  progress.nextIndex = logIndex(progress.matchIndex + 1);
  progress.inflight = [];
  progress.probedAt = null;
  progress.sending = null;
}

/** Stops sending entries, because the follower would refuse them until it has installed the snapshot. */
export function becomeSnapshot(progress: Progress, snapshot: SnapshotMeta, now: number): void {
  progress.state = 'snapshot';
  progress.inflight = [];
  progress.probedAt = null;
  progress.sending = { snapshot, offset: 0, chunks: [], window: 1, movedAt: now, resent: 0 };
}

/**
 * Sets the match index and frees the batches up to it. Returns true if the index changed. `match` must not be lower
 * than the old match index.
 */
export function acknowledge(progress: Progress, match: LogIndex, now: number): boolean {
  if (match === progress.matchIndex) return false;
  progress.matchIndex = match;
  progress.movedAt = now;
  if (progress.nextIndex <= match) progress.nextIndex = logIndex(match + 1);
  const { inflight } = progress;
  let acknowledgedBatches = 0;
  for (const last of inflight) {
    if (last > match) break;
    acknowledgedBatches += 1;
  }
  if (acknowledgedBatches === inflight.length) inflight.length = 0;
  else if (acknowledgedBatches > 0) inflight.splice(0, acknowledgedBatches);
  return true;
}
