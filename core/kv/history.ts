/**
 * The history of the keys as its readers use it: watches read changes here, and cursors read one revision in slices.
 *
 * A compaction in the log only moves the compacted revision. This class frees the memory later, when no reader of this
 * node needs the old versions. Changes that are compacted but still in memory are called *held*. Held changes differ
 * between replicas, so no write may depend on them.
 *
 * A cursor *pins* the versions that it reads. Later versions cannot be freed before the pinned versions. But later
 * versions can be *trimmed*, which frees only their values. So a key that is overwritten again and again costs an open
 * snapshot only one value.
 */
import { type State, estimateMemory } from './state.js';
import type { HistoryPosition, ChangesRead, Refused } from './types.js';
import { revisionCompacted } from './refusal.js';
import { DatabaseCursor } from './etcd-snapshot/export.js';
import { SnapshotCursor } from './snapshot/snapshot-cursor.js';
import { check, checkEqual } from '../invariants/checks.js';

/** A snapshot or a long range that is being read. */
interface OpenCursor {
  /** The cursor needs the versions that are visible at these two revisions, and between them. */
  readonly oldestRevision: number;
  readonly newestRevision: number;
  close(): void;
}

/** Held changes may use the free part of the quota, but at least a reserve: the smaller of these two sizes. */
const HELD_RESERVE_QUOTA_FRACTION = 1 / 8;
const HELD_RESERVE_BYTES = 32 * 1024 * 1024;

export class History {
  readonly #state: State;
  readonly #cursors = new Set<OpenCursor>();
  /** The oldest revision that a watch of this node still needs, or Infinity if there is none. */
  #oldestWatched = Infinity;
  #hasWork = true;

  constructor(state: State) {
    this.#state = state;
  }

  /** While this is false, `freeCompacted` has nothing to free. */
  get hasWork(): boolean {
    return this.#hasWork;
  }

  recordCompaction(): void {
    this.#hasWork = true;
  }

  /**
   * Reads the changes from `position` on: at least one change if any exists, and then as many changes as fit into
   * `units` of work. Refuses a position before the compacted revision. As in etcd, changes at that revision have no
   * previous pairs.
   */
  changesFrom(position: HistoryPosition, units: number): ChangesRead | Refused {
    const { keyspace } = this.#state;
    const { compacted } = keyspace;
    if (position.revision < compacted) return revisionCompacted(position.revision, compacted);
    const read = keyspace.changesFrom(position, units);
    if (position.revision > compacted) return read;
    const changes = read.changes.map((change) =>
      change.pair.modRevision === compacted ? { ...change, previous: null } : change,
    );
    return { changes, next: read.next };
  }

  /** Works like `changesFrom`, but also reads held changes. An open watch uses this method to survive a compaction. */
  heldChangesFrom(position: HistoryPosition, units: number): ChangesRead | Refused {
    if (position.revision < this.oldestHeldChange) return this.changesFrom(position, units);
    return this.#state.keyspace.changesFrom(position, units);
  }

  /** The oldest revision that `heldChangesFrom` can read. This revision is at most the compacted revision. */
  get oldestHeldChange(): number {
    const { compacted, oldestHeld } = this.#state.keyspace;
    // A change includes its previous pair, so the revision before it must be in memory too.
    return Math.min(compacted, oldestHeld + 1);
  }

  /**
   * Holds the changes from `revision` on, and releases earlier changes. Infinity releases all changes. If the changes
   * don't fit into memory beside the data, the oldest are freed anyway.
   */
  holdChanges(revision: number): void {
    // The old hold kept compacted versions, which may now be freed.
    if (this.#oldestWatched < this.#state.keyspace.compacted) this.#hasWork = true;
    this.#oldestWatched = revision;
  }

  /** Keeps the versions that the cursor needs, until the cursor calls `unpin`. Returns the cursor. */
  pin<Cursor extends OpenCursor>(cursor: Cursor): Cursor {
    this.#cursors.add(cursor);
    return cursor;
  }

  readonly unpin = (cursor: OpenCursor): void => {
    this.#cursors.delete(cursor);
    this.#hasWork = true;
  };

  /** Checks that each pin has an owner. A reader may have no pin, because `closeReaders` has ended it. */
  checkPins(readers: readonly OpenCursor[], snapshotCount: number): void {
    const others = [...this.#cursors].filter((cursor) => !readers.includes(cursor));
    checkEqual('each pin belongs to a living reader or snapshot', others.length, snapshotCount);
  }

  /** The snapshots in etcd's format that clients are downloading. */
  get downloads(): DatabaseCursor[] {
    return [...this.#cursors].filter((cursor) => cursor instanceof DatabaseCursor);
  }

  /** The bytes that the state takes on this node beyond `Store.memory`: held changes, and free space in slabs. */
  get overheadBytes(): number {
    return this.#overheadFrom(0);
  }

  /**
   * The part of `overheadBytes` that remains without the changes before this node's open snapshot. The value is 0 if no
   * snapshot is open.
   */
  get snapshotOverheadBytes(): number {
    // The set has the order of opening, so the first snapshot is the oldest.
    for (const cursor of this.#cursors)
      if (cursor instanceof SnapshotCursor) return this.#overheadFrom(cursor.oldestRevision);
    return 0;
  }

  #overheadFrom(revision: number): number {
    const { keyspace } = this.#state;
    const { slabs } = keyspace.allItems;
    return keyspace.heldBytesFrom(revision) + slabs.bytes - slabs.usedBytes;
  }

  /**
   * Ends the ranges and downloads that need `revision` or an earlier revision. By default, all ranges and downloads
   * end. Snapshots stay open.
   */
  closeReaders(revision = Infinity): void {
    for (const cursor of this.#cursors)
      if (!(cursor instanceof SnapshotCursor) && cursor.oldestRevision <= revision) cursor.close();
  }

  /** Ends the readers that keep the oldest held changes in memory, if there are any. */
  closeOldestReaders(): void {
    this.closeReaders(Math.min(this.#oldestPinned, this.#state.keyspace.compacted - 1));
  }

  /**
   * Frees unneeded versions, and returns whether more remain. `Store.freeCompacted` calls this method, only between
   * entries.
   */
  freeCompacted(steps: number): boolean {
    const { keyspace, rules } = this.#state;
    // Counted from the newest, the held changes exceed their limit at this revision. The revision is 0 if all held
    // changes fit.
    const revisionAtLimit = keyspace.lastRevisionToFree(this.#heldBytesMax);
    const oldestPinned = this.#oldestPinned;
    // Watches keep versions only within that limit. Cursors keep their versions in any case.
    const oldestNeeded = Math.min(oldestPinned, Math.max(this.#oldestWatched, revisionAtLimit));
    const trimSteps =
      oldestPinned < revisionAtLimit
        ? keyspace.trim(steps, revisionAtLimit - 1, this.#isPinned)
        : 0;
    // In production, this rule returns the lower of the two revisions.
    const keepFrom = rules.oldestRevisionToKeep(keyspace.compacted, oldestNeeded);
    this.#hasWork = keyspace.freeCompacted(steps - trimSteps, keepFrom) || trimSteps > 0;
    return this.#hasWork;
  }

  get #oldestPinned(): number {
    let oldest = Infinity;
    for (const { oldestRevision } of this.#cursors) oldest = Math.min(oldest, oldestRevision);
    return oldest;
  }

  readonly #isPinned = (writtenAt: number, replacedAt: number): boolean => {
    for (const { oldestRevision, newestRevision } of this.#cursors)
      if (writtenAt <= newestRevision && replacedAt > oldestRevision) return true;
    return false;
  };

  /** How many bytes of the newest held changes may stay complete, for watches. */
  get #heldBytesMax(): number {
    const { quota, keyspace } = this.#state;
    // Changes up to `oldestHeld` are incomplete, and of no use to watches. But these changes take memory while a cursor
    // pins them.
    const pinnedBytes =
      keyspace.heldBytesFrom(this.#oldestPinned) - keyspace.heldBytesFrom(keyspace.oldestHeld + 1);
    const usedBytes = estimateMemory(this.#state) + Math.max(0, pinnedBytes);
    // Without a quota, the free memory is unknown, so only the reserve applies.
    const freeBytes = quota === Infinity ? 0 : quota - usedBytes;
    return Math.max(freeBytes, Math.min(HELD_RESERVE_BYTES, quota * HELD_RESERVE_QUOTA_FRACTION));
  }

  checkAtRest(): void {
    checkEqual('no cursor pins a revision', this.#cursors.size, 0);
    check('no compacted version waits to be freed', !this.#hasWork);
    this.#state.keyspace.checkAtRest(this.#oldestWatched);
  }
}
