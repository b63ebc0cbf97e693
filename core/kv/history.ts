/**
 * The history of the keys as its readers use it: watches read changes here, and cursors read one revision in slices.
 *
 * A compaction in the log only moves the compacted revision. This class frees the memory later, when no reader of this
 * node needs it. Changes that are compacted but still in memory are called held. They differ between replicas, so no
 * write may depend on them.
 */
import { type State, estimateMemory } from './state.js';
import type { HistoryPosition, ChangesRead, Refused } from './types.js';
import { revisionCompacted } from './refusal.js';
import { DatabaseCursor } from './etcd-snapshot/export.js';

/** A snapshot or a long range that is being read. */
interface OpenCursor {
  /** The cursor needs all versions that are visible from this revision on. */
  readonly oldestRevision: number;
}

/** Held changes may use the free part of the quota, but at least a reserve: the smaller of these two sizes. */
const HELD_RESERVE_QUOTA_FRACTION = 1 / 8;
const HELD_RESERVE_BYTES = 32 * 1024 * 1024;

export class History {
  readonly #state: State;
  readonly #cursors = new Set<OpenCursor>();
  /** The oldest revision that a watch of this node still needs, or Infinity if there is none. */
  #heldFrom = Infinity;
  /** While this is false, `freeCompacted` has nothing to free. A compaction or a closed cursor sets it. */
  hasWork = true;

  constructor(state: State) {
    this.#state = state;
  }

  /**
   * Reads the changes from `position` on: at least one if there is one, and then as many as fit into `units` of work.
   * Refuses a position before the compacted revision. As in etcd, changes at that revision have no previous pairs.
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

  /** Works like `changesFrom`, but also reads held changes. An open watch uses it to survive a compaction. */
  heldChangesFrom(position: HistoryPosition, units: number): ChangesRead | Refused {
    if (position.revision < this.oldestHeldChange) return this.changesFrom(position, units);
    return this.#state.keyspace.changesFrom(position, units);
  }

  /** The oldest revision that `heldChangesFrom` can read. It is at most the compacted revision. */
  get oldestHeldChange(): number {
    const { compacted, oldestHeld } = this.#state.keyspace;
    // A change includes its previous pair, so the revision before it must be in memory too.
    return Math.min(compacted, oldestHeld + 1);
  }

  /**
   * Holds the changes from `revision` on, and releases earlier ones. Infinity releases all. If the changes don't fit
   * into memory beside the data, the oldest are freed anyway.
   */
  holdChanges(revision: number): void {
    // The old hold kept compacted versions, which may now be freed.
    if (this.#heldFrom < this.#state.keyspace.compacted) this.hasWork = true;
    this.#heldFrom = revision;
  }

  /** Keeps the versions that the cursor needs, until it calls `unpin`. Returns the cursor. */
  pin<Cursor extends OpenCursor>(cursor: Cursor): Cursor {
    this.#cursors.add(cursor);
    return cursor;
  }

  readonly unpin = (cursor: OpenCursor): void => {
    this.#cursors.delete(cursor);
    this.hasWork = true;
  };

  /** The snapshots in etcd's format that clients are downloading. */
  get downloads(): DatabaseCursor[] {
    return [...this.#cursors].filter((cursor) => cursor instanceof DatabaseCursor);
  }

  /** Ends downloads that pin too much memory. Call it while the node builds a second state from the leader's snapshot. */
  makeRoomForSnapshot(): void {
    for (const cursor of this.downloads) cursor.closeIfOutOfMemory('besideSecondState');
  }

  /** Frees unneeded versions, and returns whether more remain. Call it only through `Store.freeCompacted`. */
  freeCompacted(steps: number): boolean {
    const { keyspace, rules } = this.#state;
    for (const cursor of this.downloads) cursor.closeIfOutOfMemory('alone');
    // Watches keep versions only within the memory limit. Cursors keep theirs in any case.
    let oldestNeeded = Math.max(this.#heldFrom, keyspace.lastRevisionToFree(this.#heldBytesMax));
    for (const cursor of this.#cursors)
      oldestNeeded = Math.min(oldestNeeded, cursor.oldestRevision);
    // In production, this rule returns the lower of the two revisions.
    const keepFrom = rules.compactionSparesMarkers(keyspace.compacted, oldestNeeded);
    this.hasWork = keyspace.freeCompacted(steps, keepFrom);
    return this.hasWork;
  }

  get #heldBytesMax(): number {
    const { quota } = this.#state;
    const freeBytes = quota === Infinity ? 0 : quota - estimateMemory(this.#state);
    return Math.max(freeBytes, Math.min(HELD_RESERVE_BYTES, quota * HELD_RESERVE_QUOTA_FRACTION));
  }
}
