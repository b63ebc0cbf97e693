/**
 * Completes the snapshots of this node for `Replica`. When one is on disk, its hash goes to `StateCheck`, and the
 * log entries that it replaces are removed (Raft paper, section 7). Some entries stay, because a follower catches
 * up faster from the log than from a snapshot.
 */
import type { SnapshotRestorer } from '../../../../core/kv/index.js';
import {
  logIndex,
  type LogIndex,
  type Raft,
  type SnapshotMeta,
} from '../../../../core/raft/index.js';
import type { Storage } from '../../../../core/storage/index.js';
import type { StateCheck } from '../health/state-check.js';
import type { Ports } from '../ports.js';
import type { RaftDriver } from '../raft-driver.js';
import type { ReplicaConfig } from '../replica-config.js';
import type { ReplicaCounters } from '../replica-counters.js';
import type { Applier } from './applier.js';

/** The maximum number of entries that the log keeps for a follower that is still receiving a snapshot. */
const TRANSFER_ENTRIES_MAX = 200_000;
/**
 * The same limit in bytes, as a share of the snapshot's size: sending a large one takes longer, and more is written
 * meanwhile.
 */
const TRANSFER_SHARE = 0.5;

export interface SnapshotDependencies {
  readonly config: ReplicaConfig;
  readonly ports: Pick<Ports, 'report'>;
  readonly counters: ReplicaCounters;
  readonly raft: Pick<Raft, 'durableIndex' | 'snapshotsInUse'>;
  readonly driver: Pick<RaftDriver, 'step'>;
  readonly storage: Storage;
  readonly applier: Applier;
  readonly stateCheck: Pick<StateCheck, 'saved' | 'installed'>;
}

export class Snapshots {
  readonly #dependencies: SnapshotDependencies;
  /** The newest snapshot, if it was on disk before the entries that it covers. The log keeps them until they are durable. */
  #aheadOfLog: SnapshotMeta | null = null;

  constructor(dependencies: SnapshotDependencies) {
    this.#dependencies = dependencies;
  }

  /** Writes the next lines of this node's snapshot. Call it at the applier's deadline. */
  writeSlice(now: number): void {
    const { applier, counters, ports } = this.#dependencies;
    const failure = applier.writeSlice(now);
    if (failure === null) return;
    counters.snapshotsFailed++;
    ports.report({ type: 'snapshot-failed', ...failure });
  }

  /** Call it when this node's own snapshot is on disk. */
  saved(snapshot: SnapshotMeta, now: number): void {
    const { applier, counters, storage, stateCheck, ports } = this.#dependencies;
    counters.snapshotsSaved++;
    if (storage.snapshotHash !== null) stateCheck.saved(storage.snapshotHash);
    this.#releaseLog(snapshot, now);
    counters.snapshotMs = applier.snapshotEnded(now);
    ports.report({ type: 'snapshot', index: snapshot.index, bytes: snapshot.size, how: 'saved' });
  }

  /** Replaces the state with that of the leader's snapshot, which is now the newest snapshot of this node. */
  replaceState(snapshot: SnapshotMeta, state: SnapshotRestorer): void {
    const { applier, storage, stateCheck } = this.#dependencies;
    this.#aheadOfLog = null;
    applier.install(snapshot, state);
    if (storage.snapshotHash !== null) stateCheck.installed(storage.snapshotHash);
  }

  /** Call it when more entries are on disk. */
  logDurable(now: number): void {
    if (this.#aheadOfLog !== null) this.#releaseLog(this.#aheadOfLog, now);
  }

  /** Removes the durable entries that the snapshot replaces. */
  #releaseLog(snapshot: SnapshotMeta, now: number): void {
    const { raft, driver, storage } = this.#dependencies;
    const keepAfter = this.#releasableIndex(snapshot);
    driver.step({ type: 'snapshot-saved', snapshot, keepAfter }, now);
    storage.releaseLog(keepAfter);
    this.#aheadOfLog = raft.durableIndex < keepAfter ? snapshot : null;
  }

  /**
   * The last index that may be removed from the log. The log keeps entries for followers that are a little behind, and
   * all entries after a snapshot that is being sent to a follower: without them the follower would need a newer
   * snapshot at once. Both are limited; a follower that needs older entries gets a newer snapshot.
   */
  #releasableIndex({ index, size }: SnapshotMeta): LogIndex {
    const { config, raft, storage } = this.#dependencies;
    const { trailingEntries, trailingBytes } = config;
    const trailing = Math.max(index - trailingEntries, storage.reach(index, trailingBytes));
    const transferBytes = Math.max(trailingBytes, size * TRANSFER_SHARE);
    const forTransfers = Math.max(
      Math.min(index, ...raft.snapshotsInUse()),
      index - TRANSFER_ENTRIES_MAX,
      storage.reach(index, transferBytes),
    );
    return logIndex(Math.max(0, Math.min(forTransfers, trailing)));
  }
}
