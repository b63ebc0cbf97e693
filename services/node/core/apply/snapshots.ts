/**
 * Writes the snapshots of this node, and removes the log entries that they replace (Raft paper, section 7). `Applier`
 * starts one at each marker, an entry that the leader proposes for this purpose. A snapshot is a text file. It is
 * written in slices of a few hundred lines while later entries are applied, so a large snapshot does not stop the node.
 */
import { SnapshotMalformed, type Store, type SnapshotCursor } from '../../../../core/kv/index.js';
import {
  type SnapshotMeta,
  type LogIndex,
  logIndex,
  type Raft,
  type RaftEvent,
} from '../../../../core/raft/index.js';
import { LineTooLong, type Storage } from '../../../../core/storage/index.js';
import { unitsPerSlice, type ReplicaConfig } from '../replica-config.js';
import type { ReplicaCounters } from '../replica-counters.js';
import type { StateCheck } from '../health/state-check.js';
import type { Ports } from '../ports.js';

type Marker = Pick<SnapshotMeta, 'index' | 'term' | 'membership'>;

/** The number of snapshot lines written at a time: about 2 ms of work. The pauses in between keep other work fast. */
const SLICE_LINES = 500;
const SLICE_EVERY_MS = 4;
const URGENT_SLICE_EVERY_MS = 1;
/** For this time after an entry is applied, slices are halved to leave more CPU time for clients. */
const BUSY_PERIOD_MS = 100;

/** The maximum number of entries that the log keeps for a follower that is still receiving a snapshot. */
const TRANSFER_ENTRIES_MAX = 200_000;
/** The same limit in bytes, as a fraction of the snapshot's size, because a larger one takes longer to send. */
const TRANSFER_FRACTION = 0.5;

export interface SnapshotDependencies {
  readonly config: ReplicaConfig;
  readonly ports: Pick<Ports, 'report'>;
  readonly counters: ReplicaCounters;
  readonly raft: Pick<Raft, 'durableIndex' | 'snapshotsInUse'>;
  readonly stepRaft: (event: RaftEvent) => void;
  readonly storage: Storage;
  readonly stateCheck: Pick<StateCheck, 'onSaved' | 'onInstalled'>;
}

export class Snapshots {
  readonly #dependencies: SnapshotDependencies;
  /** Set if a snapshot reached the disk before the entries that it covers. `onLogDurable` then removes them. */
  #snapshotAheadOfLog: SnapshotMeta | null = null;
  #deadline = Infinity;
  #nextSliceAt = 0;
  /** The applied index at the last slice, and when it last changed. This shows whether clients are writing. */
  #lastApplied = { index: 0, at: 0 };
  /** The marker of the snapshot that is being written, or that was written last. */
  #markerIndex = 0 as LogIndex;
  #firstSliceAt: number | null = null;
  /** A snapshot that waits until the previous one is written. Only the newest one is kept. */
  #waitingSnapshot: { marker: Marker; cursor: SnapshotCursor } | null = null;

  constructor(dependencies: SnapshotDependencies) {
    this.#dependencies = dependencies;
  }

  /** When the next lines of the snapshot are due, in ms, or Infinity if none is being written. */
  get deadline(): number {
    return this.#deadline;
  }

  get isWriting(): boolean {
    return this.#deadline !== Infinity;
  }

  /** Captures the state at this marker. `writeSlice` writes it, after the previous snapshot. */
  take(marker: Marker, store: Store): void {
    const cursor = store.beginSnapshot();
    if (!this.isWriting) {
      this.#beginWriting(marker, cursor);
      return;
    }
    this.#waitingSnapshot?.cursor.close();
    this.#waitingSnapshot = { marker, cursor };
  }

  /**
   * Writes the next lines of the snapshot. Call it at the deadline, with the applied `index`. A snapshot `isUrgent` if
   * writes wait for it, so that sparing the CPU would not help the clients.
   */
  writeSlice(index: number, now: number, isUrgent = false): void {
    const { config, storage, counters, ports } = this.#dependencies;
    this.#firstSliceAt ??= now;
    if (index !== this.#lastApplied.index) this.#lastApplied = { index, at: now };
    const lines = now < this.#lastApplied.at + BUSY_PERIOD_MS ? SLICE_LINES / 2 : SLICE_LINES;
    this.#nextSliceAt = now + (isUrgent ? URGENT_SLICE_EVERY_MS : SLICE_EVERY_MS);
    this.#deadline = this.#nextSliceAt;
    try {
      storage.writeSnapshotSlice(Math.min(isUrgent ? Infinity : lines, unitsPerSlice(config)));
    } catch (error) {
      if (!(error instanceof LineTooLong || error instanceof SnapshotMalformed)) throw error;
      // Every node would get this error, so throwing would stop the cluster. The log still has all the data.
      const message =
        error instanceof LineTooLong
          ? error.message
          : `line ${error.line} of the state ${error.problem}`;
      const failure = { index: this.#markerIndex, message };
      storage.abandonSnapshot();
      this.#endWriting();
      counters.snapshotsFailed++;
      ports.report({ type: 'snapshot-failed', ...failure });
    }
  }

  /** Call it when this node's own snapshot is on disk. */
  onSaved(snapshot: SnapshotMeta, now: number): void {
    const { counters, storage, stateCheck, ports } = this.#dependencies;
    counters.snapshotsSaved++;
    if (storage.snapshotHash !== null) stateCheck.onSaved(storage.snapshotHash);
    this.#releaseLog(snapshot);
    counters.snapshotMs = now - (this.#firstSliceAt ?? now);
    this.#endWriting();
    ports.report({ type: 'snapshot', index: snapshot.index, bytes: snapshot.size, how: 'saved' });
  }

  /** Call it when the leader's snapshot replaces the state. It makes the unfinished snapshots of this node obsolete. */
  onInstalled(): void {
    const { storage, stateCheck } = this.#dependencies;
    this.#snapshotAheadOfLog = null;
    this.#waitingSnapshot?.cursor.close();
    this.#waitingSnapshot = null;
    this.#endWriting();
    if (storage.snapshotHash !== null) stateCheck.onInstalled(storage.snapshotHash);
  }

  onLogDurable(): void {
    if (this.#snapshotAheadOfLog !== null) this.#releaseLog(this.#snapshotAheadOfLog);
  }

  #beginWriting(marker: Marker, cursor: SnapshotCursor): void {
    this.#deadline = this.#nextSliceAt;
    this.#markerIndex = marker.index;
    this.#dependencies.storage.beginSnapshot(marker, cursor);
  }

  #endWriting(): void {
    const next = this.#waitingSnapshot;
    this.#waitingSnapshot = null;
    this.#firstSliceAt = null;
    this.#deadline = Infinity;
    if (next !== null) this.#beginWriting(next.marker, next.cursor);
  }

  /** Removes the durable entries that the snapshot replaces. */
  #releaseLog(snapshot: SnapshotMeta): void {
    const { raft, stepRaft, storage } = this.#dependencies;
    const keepAfter = this.#releasableIndex(snapshot);
    stepRaft({ type: 'snapshot-saved', snapshot, keepAfter });
    storage.releaseLog(keepAfter);
    this.#snapshotAheadOfLog = raft.durableIndex < keepAfter ? snapshot : null;
  }

  /**
   * The last index that may be removed from the log. The log keeps entries for followers that are a little behind, and
   * all entries after a snapshot that is being sent to a follower: without them the follower would need a newer
   * snapshot at once. Both are limited; a follower that needs older entries gets a newer snapshot.
   */
  #releasableIndex({ index, size }: SnapshotMeta): LogIndex {
    const { config, raft, storage } = this.#dependencies;
    const { trailingEntries, trailingBytes } = config;
    // `storage.indexBeforeTail` goes back from `index` by about that many bytes of log, and returns the index there.
    const lagLimit = Math.max(
      index - trailingEntries,
      storage.indexBeforeTail(index, trailingBytes),
    );
    const transferBytes = Math.max(trailingBytes, size * TRANSFER_FRACTION);
    const transferLimit = Math.max(
      Math.min(index, ...raft.snapshotsInUse()),
      index - TRANSFER_ENTRIES_MAX,
      storage.indexBeforeTail(index, transferBytes),
    );
    return logIndex(Math.max(0, Math.min(transferLimit, lagLimit)));
  }
}
