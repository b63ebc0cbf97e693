/**
 * The multi-version key-value map of the store. It has the current keys, and their history from the compacted revision
 * on. An item is one key with all its versions, at most one per revision. `sub`, the sub-revision, orders the changes
 * within a revision. Long operations add their work to `counter`, and yield when their budget is used (`work.ts`).
 *
 * Old versions leave in stages. All replicas `compact` at the same log entry, but each frees its memory when its own
 * readers allow it (`history.ts`). To free a change means to free the version that it replaced. For example, one key
 * was put at each revision from 2 to 9, and an open cursor reads revision 4:
 * 1. `compact(8)` frees nothing. New reads and watches must begin at revision 8 or later.
 * 2. `freeCompacted` with `keepFrom` 4 frees the changes up to 3, oldest first. `oldestHeld` becomes 3.
 * 3. Only if memory is short, `trim` passes the cursor. Up to change 6, it frees the values of the versions 3 and 5,
 *    and keeps version 4 for the cursor. `oldestHeld` becomes 6.
 * 4. The cursor closes, and `freeCompacted` frees the changes up to 7. `oldestHeld` becomes 7. Change 8 stays, because
 *    a watch may begin there.
 */
import { ChangeLog, type IsNeeded } from './change-log.js';
import { DeletedKeys } from './deleted-keys.js';
import { Items, type Item } from './item.js';
import { ItemIterator } from './item-iterator.js';
import { KeyIndex } from './key-index.js';
import { restoreChanges } from './restored-changes.js';
import type { Handle } from './slabs.js';
import { bytesOfPair, dataBytesOf, type StoredPair } from './stored-pair.js';
import { Timeline } from './timeline.js';
import type {
  ByteString,
  ChangesRead,
  KeyRange,
  LeaseId,
  Pair,
  HistoryPosition,
} from '../types.js';
import { BYTES_OF_UNIT, KEYS_DELETED_PER_UNIT, unitsOf, WorkCounter, type Steps } from '../work.js';
import { exclusiveEnd } from './key-range.js';
import { check, checkEqual, checkSameMembers, sumOf } from '../../invariants/checks.js';

/** In place of a revision, this reads the newest state, including the changes of a revision in progress. */
export const NEWEST = 0;

export interface PairsFound {
  /** The pairs, or none if they have more bytes than `bytesMax`. */
  readonly pairs: readonly Pair[];
  /** The number of pairs in the range, regardless of the limit. */
  readonly count: number;
  /** The size of the requested pairs, even if they are left out. */
  readonly bytes: number;
}

interface RangeQuery {
  /** Read the state at this revision, which must not be compacted, or `NEWEST`. */
  readonly at: number;
  /** The maximum number of pairs, or 0 for no limit. */
  readonly limit: number;
  /** If the pairs have more bytes than this, they are only counted. */
  readonly bytesMax: number;
  /** True if values do not count for `bytesMax`. */
  readonly keysOnly: boolean;
  /** True if the bytes of the pairs count as work. The search itself takes only views of them. */
  readonly countsBytes: boolean;
}

export interface KeyspaceState {
  readonly revision: number;
  readonly compacted: number;
  readonly timeline: Timeline;
  readonly bytes: number;
}

/** The approximate memory of a key without the bytes of key and value, in bytes. */
export const MEMORY_OF_KEY = 200;

/** `countAsOf` visits this many changes in one unit of work. */
const CHANGES_COUNTED_PER_UNIT = 4;

export class Keyspace {
  /** The current and the deleted keys. */
  readonly allItems: Items;
  readonly timeline: Timeline;
  /** The keys that exist. */
  #live: KeyIndex;
  /** The deleted keys whose versions are still in memory. */
  #deleted: DeletedKeys;
  readonly #changes: ChangeLog;
  #revision = 1;
  #size = 0;
  #bytes = 0;
  #compacted = 0;
  #oldestHeld = 0;
  readonly counter: WorkCounter;

  constructor(counter = new WorkCounter(), allItems = new Items(), timeline = new Timeline()) {
    this.timeline = timeline;
    this.counter = counter;
    this.allItems = allItems;
    this.#live = new KeyIndex(allItems);
    this.#deleted = new DeletedKeys(new KeyIndex(allItems));
    this.#changes = new ChangeLog(allItems);
  }

  get revision(): number {
    return this.#revision;
  }

  /** The oldest revision that clients can read, or 0 before the first compaction. */
  get compacted(): number {
    return this.#compacted;
  }

  /**
   * The oldest revision that is still complete in memory. This revision is at most `compacted`, and differs between
   * replicas.
   */
  get oldestHeld(): number {
    return this.#oldestHeld;
  }

  /** The number of keys at the newest revision, without changes that are still in progress. */
  get size(): number {
    return this.#size;
  }

  /** The size of the current keys and values, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Approximately how much memory the keys and their history take, in bytes. The value is the same on all replicas. */
  get memory(): number {
    return (
      this.#bytes + this.#live.size * MEMORY_OF_KEY + this.#changes.bytes + this.timeline.bytes
    );
  }

  /** Approximately how many bytes a compaction of the whole history would free. */
  get historyBytes(): number {
    return this.#changes.bytes;
  }

  /**
   * The approximate bytes of the changes at the compacted revision. These changes stay until the next compaction,
   * because a watch may begin there. `memory` excludes them, so that a deletion and one compaction make room in a full
   * store.
   */
  get compactedBytes(): number {
    return this.#changes.bytesBetween(this.#compacted, this.#compacted);
  }

  /**
   * The bytes that deletions have added to the history since this node loaded its state. This number never decreases.
   */
  get deletedBytes(): number {
    return this.#changes.deletedBytes;
  }

  /** Returns the approximate bytes of the compacted changes from `revision` on that are still in memory. */
  heldBytesFrom(revision: number): number {
    return this.#changes.heldBytesFrom(revision);
  }

  /** Returns the revision up to which compacted changes must be freed to fit into `bytes`, or 0 if all fit. */
  lastRevisionToFree(bytes: number): number {
    // The changes at the compacted revision itself cannot be freed (see `compactedBytes`).
    return this.#changes.lastRevisionToFree(bytes, this.#compacted - 1);
  }

  /**
   * Returns the lowest revision whose compaction leaves at most `bytes` of history, or 0 if no compaction is needed.
   */
  revisionLeaving(bytes: number): number {
    return Math.min(this.#revision, this.#changes.revisionLeaving(bytes));
  }

  get(key: ByteString): StoredPair | undefined {
    const id = this.#live.get(key);
    return id === undefined ? undefined : this.allItems.get(id).newest;
  }

  getAsOf(key: ByteString, revision: number): StoredPair | undefined {
    return revision === NEWEST ? this.get(key) : this.find(key)?.asOf(revision);
  }

  /** Returns the item of a current or a deleted key. */
  find(key: ByteString): Item | undefined {
    const id = this.#live.get(key) ?? (this.#deleted.isEmpty ? undefined : this.#deleted.get(key));
    return id === undefined ? undefined : this.allItems.get(id);
  }

  /** Sets a key as part of `revision`, which `completeRevision` makes visible. Returns the previous pair. */
  put(
    key: ByteString,
    value: ByteString,
    lease: LeaseId,
    revision: number,
    sub = 0,
  ): StoredPair | undefined {
    this.counter.total += 1 + unitsOf(value.length) + Math.floor(key.length / BYTES_OF_UNIT);
    const item = this.find(key);

    // A new key gets an item.
    if (item === undefined) {
      const { id } = this.allItems.add(firstPair(key, value, lease, revision), sub);
      this.#bytes += key.length + value.length;
      this.#changes.addPut(id, revision, sub, /* previousBytes */ 0);
      this.#live.set(key, id);
      return undefined;
    }

    // A current or a deleted key gets another version.
    const previous = item.put(key, value, lease, revision, sub);
    const previousBytes = previous === undefined ? 0 : dataBytesOf(previous);
    this.#bytes += key.length + value.length - previousBytes;
    this.#changes.addPut(item.id, revision, sub, previousBytes);

    const wasDeleted = previous === undefined;
    if (wasDeleted) {
      this.#deleted.delete(key);
      this.#live.set(key, item.id);
    }
    return previous;
  }

  /** Deletes the keys of the range as part of `revision`. Returns the number of deleted keys. */
  *remove(range: KeyRange, revision: number, sub = 0): Steps<number> {
    const from = range.key;
    const to = exclusiveEnd(range);
    if (this.counter.left <= 0) yield;

    const keyCount = this.#live.count(from, to);
    if (keyCount > 1 && this.#deleted.isLargeDeletion(keyCount)) {
      yield* this.#removeTree(this.#live.cut(from, to), revision, sub);
      return keyCount;
    }

    for (let left = keyCount; left > 0;) {
      if (this.counter.left <= 0) yield;
      const ids = this.#live.take(from, to, this.#deletionsLeftInSlice);
      for (const id of ids) {
        this.#deleted.add(this.allItems.keyOf(id), id);
        const bytes = this.#markDeleted(id, revision, sub);
        this.#changes.addDeletion(id, revision, sub, bytes);
      }
      left -= ids.length;
    }
    return keyCount;
  }

  /**
   * Deletes a tree that was cut out of `#live`. The tree enters `#deleted` first, so reads during a pause find its
   * keys.
   */
  *#removeTree(tree: KeyIndex, revision: number, sub: number): Steps<void> {
    this.#deleted.addTree(tree);

    const bytesBefore = this.#bytes;
    const walk = tree.walk('', null);
    while (walk.id !== undefined) {
      if (this.counter.left <= 0) yield;
      for (const id of walk.take(this.#deletionsLeftInSlice)) this.#markDeleted(id, revision, sub);
    }

    this.#changes.addDeletion(tree, revision, sub, bytesBefore - this.#bytes);
  }

  get #deletionsLeftInSlice(): number {
    return Math.max(1, Math.ceil(this.counter.left * KEYS_DELETED_PER_UNIT));
  }

  /** Marks the item as deleted, and returns the size of its key and value. */
  #markDeleted(id: Handle, revision: number, sub: number): number {
    const item = this.allItems.get(id);
    const { bytes } = item;
    item.delete(revision, sub);
    this.#bytes -= bytes;
    this.counter.total += 1 / KEYS_DELETED_PER_UNIT;
    return bytes;
  }

  /** Completes `revision`: its changes become visible. */
  completeRevision(revision: number): void {
    this.#revision = revision;
    this.#size = this.#live.size;
  }

  /** Finds the pairs of a range. Nothing may change before the search is finished. */
  *findPairs(range: KeyRange, query: RangeQuery): Steps<PairsFound> {
    const { at, limit, bytesMax, keysOnly, countsBytes } = query;
    if (range.end === null) return this.#findPair(range.key, query);

    let pairs: Pair[] = [];
    let count = 0;
    let bytes = 0;
    const items = this.iterate(range.key, exclusiveEnd(range), at === NEWEST);
    for (let item = items.next(); item !== null; item = items.next()) {
      if (this.counter.left <= 0) yield;
      const pair = visibleVersion(item, at);
      if (pair === undefined) continue;

      const isWanted = limit === 0 || count < limit;
      // The remaining keys would only be counted, and the index already has the count for the newest state.
      if (at === NEWEST && !isWanted) return { pairs, count: this.count(range), bytes };
      count++;
      if (!isWanted) continue;

      const size = responseBytes(pair, keysOnly);
      // The iterator has already counted one unit.
      if (countsBytes) this.counter.total += unitsOf(size) - 1;
      bytes += size;
      if (bytes <= bytesMax) pairs.push(pair);
      else if (pairs.length > 0) pairs = [];
    }
    return { pairs, count, bytes };
  }

  #findPair(key: ByteString, { at, bytesMax, keysOnly, countsBytes }: RangeQuery): PairsFound {
    const pair = this.getAsOf(key, at);
    this.counter.total++;
    if (pair === undefined) return { pairs: [], count: 0, bytes: 0 };
    const bytes = responseBytes(pair, keysOnly);
    if (countsBytes) this.counter.total += unitsOf(bytes);
    return { pairs: bytes <= bytesMax ? [pair] : [], count: 1, bytes };
  }

  count(range: KeyRange): number {
    return this.#live.count(range.key, exclusiveEnd(range));
  }

  /**
   * Returns the number of keys in the range at `revision`, from the changes since then, or null if that takes more than
   * `units` of work. No revision may be in progress.
   */
  countAsOf(range: KeyRange, revision: number, units: number): number | null {
    const unitsPerComparison =
      1 + Math.floor((range.key.length + (range.end?.length ?? 0)) / BYTES_OF_UNIT);
    const work =
      (unitsPerComparison * this.#changes.countAfter(revision)) / CHANGES_COUNTED_PER_UNIT;
    if (work > units) return null;

    this.counter.total += work;
    return this.count(range) - this.#changes.growthAfter(revision, range.key, exclusiveEnd(range));
  }

  /** Returns the number of keys in the range, including deleted keys that are not removed yet. */
  countWithDeleted(range: KeyRange): number {
    return this.count(range) + this.#deleted.count(range.key, exclusiveEnd(range));
  }

  /** Returns current and deleted keys in order, or only current ones. Do not use the result after a change. */
  iterate(from: ByteString, to: ByteString | null, isLiveOnly = false): ItemIterator {
    const deleted = isLiveOnly ? [] : this.#deleted.walks(from, to);
    return new ItemIterator([this.#live.walk(from, to), ...deleted], this.allItems, this.counter);
  }

  /** Compacts the history up to `revision`, which must be after `compacted`. `freeCompacted` frees it later. */
  compact(revision: number): void {
    this.#compacted = revision;
    this.#changes.compact(revision);
    this.timeline.compact(revision);
  }

  /**
   * Jumps to a higher revision after a restore. All earlier revisions count as compacted, so that a watch of the old
   * cluster fails instead of missing changes.
   */
  skipTo(revision: number): void {
    this.#revision = revision;
    this.#oldestHeld = revision;
    this.compact(revision);
  }

  /**
   * Removes compacted versions from memory, in at most `steps` short steps, but no version that a read or a watch from
   * revision `keepFrom` on needs. Then defragments the memory. Returns true if there is more to do.
   */
  freeCompacted(steps: number, keepFrom: number): boolean {
    // A watch from a revision needs the changes of that revision too, so only earlier changes are freed.
    const lastToFree = Math.min(this.#compacted, keepFrom) - 1;
    this.#oldestHeld = Math.max(this.#oldestHeld, lastToFree);
    this.timeline.freeBefore(lastToFree);

    let stepsLeft = steps;
    while (this.#changes.oldestRevision <= lastToFree) {
      if (stepsLeft === 0) return true;
      stepsLeft--;
      this.counter.total++;
      this.#freeOldestChange();
    }

    const { slabs } = this.allItems;
    this.counter.total += slabs.defragment(stepsLeft);
    return slabs.isFragmented;
  }

  /** Does one step. A large deletion is one change with a tree of keys, and a step frees only a few of these keys. */
  #freeOldestChange(): void {
    const { oldestKeys: changed, oldestRevision: revision } = this.#changes;
    if (changed instanceof KeyIndex) {
      for (const id of changed.take('', null, KEYS_DELETED_PER_UNIT))
        this.#freeVersions(id, revision, /* isFromTree */ true);
      if (changed.size > 0) return;
      this.#deleted.deleteTree(changed);
    } else {
      this.#freeVersions(changed, revision, /* isFromTree */ false);
    }

    this.#changes.removeOldest();
  }

  /** Frees the versions that the change at `revision` replaced, or the whole key if that change finally deleted it. */
  #freeVersions(id: Handle, revision: number, isFromTree: boolean): void {
    const item = this.allItems.get(id);
    if (item.deletedAt !== revision) {
      item.freeVersionsBefore(revision);
      return;
    }

    // `#deleted` shares the tree of a large deletion, and the caller has already taken the key out of that tree.
    if (!isFromTree) this.#deleted.delete(item.key);
    item.free();
  }

  /**
   * Frees the values that the compacted changes up to `lastRevision` replaced, except the values that a reader needs.
   * Unlike `freeCompacted`, this method also frees values that are newer than an open cursor. Returns the number of
   * steps done, at most `steps`.
   */
  trim(steps: number, lastRevision: number, isNeeded: IsNeeded): number {
    this.#oldestHeld = Math.max(this.#oldestHeld, lastRevision);
    let done = 0;
    while (done < steps && this.#changes.trimNext(lastRevision, isNeeded)) done++;
    this.counter.total += done;
    return done;
  }

  /** Returns the changes from `position` on. These changes must not have been removed by `freeCompacted`. */
  changesFrom(position: HistoryPosition, units: number): ChangesRead {
    return this.#changes.read(position, this.#revision, this.counter, units);
  }

  /** Returns an empty keyspace with the same revisions. */
  withoutKeys(): Keyspace {
    const keyspace = new Keyspace(this.counter);
    keyspace.#revision = this.#revision;
    keyspace.#compacted = this.#compacted;
    keyspace.#oldestHeld = this.#compacted;
    return keyspace;
  }

  /** Restores a keyspace from its current and deleted keys, each with its versions from `compacted` on. */
  static *restored(
    allItems: Items,
    live: KeyIndex,
    deleted: KeyIndex,
    { revision, compacted, bytes, timeline }: KeyspaceState,
    counter: WorkCounter,
  ): Steps<Keyspace> {
    const keyspace = new Keyspace(counter, allItems, timeline);
    keyspace.#revision = revision;
    keyspace.#compacted = compacted;
    keyspace.#oldestHeld = compacted;
    keyspace.#live = live;
    keyspace.#size = live.size;
    keyspace.#bytes = bytes;
    keyspace.#deleted = new DeletedKeys(deleted);

    yield* restoreChanges(keyspace.#changes, compacted, keyspace.iterate('', null), counter);
    keyspace.#changes.compact(compacted);
    return keyspace;
  }

  /** Returns the items of the current keys. Unlike `iterate`, it counts no work. */
  currentIds(): Handle[] {
    return this.#live.ids();
  }

  /** `isApplying` says that a revision may be in progress. */
  checkInvariants(isApplying: boolean): void {
    const current = this.#live.ids();
    const ids = new Set([...current, ...this.#deleted.ids()]);
    const items = [...ids].map((id) => this.allItems.get(id));
    this.allItems.slabs.checkInvariants(items.flatMap((item) => item.blocks()));
    this.#live.checkInvariants();
    this.#deleted.checkInvariants(this.allItems);
    this.#changes.checkInvariants(ids, this.#compacted, this.#revision);
    this.timeline.checkInvariants();

    const existing = items.filter((item) => item.deletedAt === 0);
    const visible = items.filter((item) => item.asOf(this.#revision) !== undefined);
    checkEqual(
      'the bytes of the store are the sum of its pairs',
      this.#bytes,
      sumOf(existing, (item) => item.bytes),
    );
    checkEqual('the number of keys is that of the newest revision', this.#size, visible.length);
    check(
      'oldest held <= compacted <= revision',
      this.#oldestHeld <= this.#compacted && this.#compacted <= this.#revision,
    );
    if (isApplying) return;

    checkSameMembers(
      'the index has the keys that exist',
      current,
      existing.map((item) => item.id),
    );
    checkEqual('no change is newer than the revision', this.#changes.countAfter(this.#revision), 0);
  }

  /** `keepFrom` is the oldest revision that a watch needs. */
  checkAtRest(keepFrom: number): void {
    const { oldestRevision } = this.#changes;
    check(
      'the compacted changes that no watch needs are freed',
      oldestRevision >= this.#compacted || oldestRevision >= keepFrom,
    );

    for (const id of [...this.#live.ids(), ...this.#deleted.ids()]) {
      const item = this.allItems.get(id);
      if (item.versionCount === 1) continue;
      check(
        'a version is freed with the change that replaced it',
        item.versionAt(1).modRevision >= oldestRevision,
      );
    }
  }
}

function responseBytes(pair: StoredPair, keysOnly: boolean): number {
  return bytesOfPair(pair) - (keysOnly ? pair.valueLength : 0);
}

/** Returns the pair that a read at `at` sees, if any. With `NEWEST`, the key must not be deleted. */
export function visibleVersion(item: Item, at: number): StoredPair | undefined {
  return at === NEWEST ? item.newest : item.asOf(at);
}

function firstPair(key: ByteString, value: ByteString, lease: LeaseId, revision: number): Pair {
  return { key, value, createRevision: revision, modRevision: revision, version: 1, lease };
}
