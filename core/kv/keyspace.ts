/**
 * All keys with their versions: the newest state, and the history from the compacted revision on. A key changes only once
 * per revision.
 */
import { ChangeLog } from './change-log.js';
import { DeletedKeys } from './deleted-keys.js';
import { Item } from './item.js';
import { ItemWalk } from './item-walk.js';
import { KeyIndex } from './key-index.js';
import { changesFrom } from './restored-changes.js';
import type { ByteString, ChangesRead, KeyRange, LeaseId, Pair, HistoryPosition } from './types.js';
import { BYTES_OF_UNIT, KEYS_DELETED_PER_UNIT, unitsOf, WorkCounter, type Steps } from './work.js';
import { ShardedMap } from './sharded-map.js';

export interface PairsFound {
  /** Empty if the pairs have more bytes than `bytesMax`. */
  readonly pairs: readonly Pair[];
  /** The number of pairs in the range, regardless of the limit. */
  readonly count: number;
  /** The size of the requested pairs, even if they are left out. */
  readonly bytes: number;
}

export interface RangeQuery {
  /** Read the state at this revision, which must not be compacted; 0 for the newest. It may differ for each key. */
  readonly at: number | ((key: ByteString) => number);
  /** Maximum number of pairs; 0 for no limit. */
  readonly limit: number;
  /** If the pairs have more bytes than this, they are only counted. */
  readonly bytesMax: number;
  /** Values do not count for `bytesMax`. */
  readonly keysOnly: boolean;
}

/** The parts of a restored keyspace that do not follow from its keys in a short time. */
export interface KeyspaceState {
  readonly revision: number;
  readonly compacted: number;
  /** The size of the current keys and values. */
  readonly bytes: number;
}

/** Approximate size of the numbers of a pair, in bytes. */
export const BYTES_OF_NUMBERS = 40;

/** What a key takes besides the bytes of key and value, measured with a million keys. */
export const MEMORY_OF_KEY = 200;

/** V8 hashes a string of 16 KiB or more only by its length, so a Map of such keys is as slow as a list. */
const CACHED_KEY_BYTES_MAX = 4 * 1024;

export function bytesOfPair({ key, value }: Pair): number {
  return key.length + value.length + BYTES_OF_NUMBERS;
}

export class Keyspace {
  /** The current keys. */
  #live = new KeyIndex<Item>();
  #deleted = new DeletedKeys();
  /**
   * A cache of the keys of both maps that were looked up, at about 40 bytes each. Without it, a lookup in the tree
   * takes about 15 string comparisons, most of them outside the CPU caches.
   */
  readonly #found = new ShardedMap<Item>();
  readonly #changes = new ChangeLog();
  #revision = 1;
  /** The number of keys at `#revision`. */
  #size = 0;
  /** The size of the current keys and values, in bytes. */
  #bytes = 0;
  /** compacted <= revision. */
  #compacted = 0;
  #oldestHeld = 0;
  readonly counter: WorkCounter;

  constructor(counter = new WorkCounter()) {
    this.counter = counter;
  }

  get revision(): number {
    return this.#revision;
  }

  get compacted(): number {
    return this.#compacted;
  }

  /**
   * The oldest revision whose pairs are all still in memory, with all later changes. It is at most `compacted`, and differs between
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

  /** Approximately how much memory the keys and their history take, in bytes. The same on all replicas. */
  get memory(): number {
    return this.#bytes + this.#live.size * MEMORY_OF_KEY + this.#changes.bytes;
  }

  /** Approximately how many bytes a compaction of the whole history would free. */
  get historyBytes(): number {
    return this.#changes.bytes;
  }

  /**
   * About how many bytes the compacted revision still takes. A watch may begin with it, so they are freed by the next compaction.
   * They are not part of `memory`: a deletion and a compaction must make room, also if no other write is possible.
   */
  get compactedBytes(): number {
    return this.#changes.bytesBetween(this.#compacted, this.#compacted);
  }

  /** The lowest revision for which the changes between it and the compacted revision take at most `bytes`; 0: all fit. */
  revisionHolding(bytes: number): number {
    return this.#changes.revisionHolding(bytes, this.#compacted - 1);
  }

  /** The lowest revision whose compaction leaves at most `bytes` of history; 0 if there are no more than that. */
  revisionLeaving(bytes: number): number {
    return Math.min(this.#revision, this.#changes.revisionLeaving(bytes));
  }

  /** Approximately how many bytes of compacted versions are still in memory, for example for a cursor. */
  get heldBytes(): number {
    return this.#changes.heldBytes;
  }

  get(key: ByteString): Pair | undefined {
    const item = this.#find(key);
    return item?.deletedAt === 0 ? item.newest : undefined;
  }

  /** The pair of `key` at `revision`, which must not be compacted. */
  getAsOf(key: ByteString, revision: number): Pair | undefined {
    return this.#find(key)?.asOf(revision);
  }

  #find(key: ByteString): Item | undefined {
    if (key.length > CACHED_KEY_BYTES_MAX) return this.#live.get(key) ?? this.#deleted.get(key);
    const known = this.#found.get(key);
    if (known !== undefined) return known;
    let item = this.#live.get(key);
    if (item === undefined && !this.#deleted.isEmpty) item = this.#deleted.get(key);
    // Use the string of the item as the key, so that no second copy stays in memory.
    if (item !== undefined) this.#found.set(item.key, item);
    return item;
  }

  /** Sets a key as part of `revision`, which becomes visible when `changed` is called. Returns the previous pair. */
  put(
    key: ByteString,
    value: ByteString,
    lease: LeaseId,
    revision: number,
    sub = 0,
  ): Pair | undefined {
    this.counter.total += 1 + unitsOf(value.length) + Math.floor(key.length / BYTES_OF_UNIT);
    const item = this.#find(key);
    const previous = item?.put(value, lease, revision, sub);
    const changed = item ?? new Item(firstPair(key, value, lease, revision), sub);
    const replaced = previous === undefined ? 0 : key.length + previous.value.length;
    this.#bytes += changed.bytes - replaced;
    this.#changes.addPut(changed, revision, sub, replaced);
    if (previous === undefined) {
      if (item !== undefined) this.#deleted.delete(key);
      this.#live.set(changed.key, changed);
    }
    return previous;
  }

  /** Deletes the keys of the range as part of `revision`. Returns how many. */
  *remove(range: KeyRange, revision: number, sub = 0): Steps<number> {
    const [from, to] = [range.key, endOf(range)];
    if (this.counter.left <= 0) yield;
    const keys = this.#live.count(from, to);
    if (keys > 1 && this.#deleted.keepsTree(keys)) {
      yield* this.#removeTree(this.#live.cut(from, to), revision, sub);
      return keys;
    }
    for (let left = keys; left > 0;) {
      if (this.counter.left <= 0) yield;
      const items = this.#live.take(from, to, this.#deletedInSlice);
      for (const item of items) {
        this.#markDeleted(item, revision, sub);
        this.#deleted.add(item);
        this.#changes.addDeletion(item, revision, sub, item.bytes);
      }
      left -= items.length;
    }
    return keys;
  }

  /** Deletes the keys of a tree that was cut out. Until all are marked, reads of earlier revisions still find them. */
  *#removeTree(items: KeyIndex<Item>, revision: number, sub: number): Steps<void> {
    this.#deleted.addTree(items);
    const before = this.#bytes;
    const walk = items.walk('', null);
    while (walk.value !== undefined) {
      if (this.counter.left <= 0) yield;
      for (const item of walk.take(this.#deletedInSlice)) this.#markDeleted(item, revision, sub);
    }
    this.#changes.addDeletion(items, revision, sub, before - this.#bytes);
  }

  /** How many keys may be deleted in the rest of the slice, at least one. */
  get #deletedInSlice(): number {
    return Math.max(1, Math.ceil(this.counter.left * KEYS_DELETED_PER_UNIT));
  }

  #markDeleted(item: Item, revision: number, sub: number): void {
    item.delete(revision, sub);
    this.#bytes -= item.bytes;
    this.counter.total += 1 / KEYS_DELETED_PER_UNIT;
  }

  /** Completes `revision`: its changes become visible. */
  changed(revision: number): void {
    this.#revision = revision;
    this.#size = this.#live.size;
  }

  /** Finds the pairs of a range. Nothing may change before it is finished. */
  *pairs(range: KeyRange, query: RangeQuery): Steps<PairsFound> {
    const { at, limit, bytesMax, keysOnly } = query;
    if (range.end === null) return this.#onePair(range.key, query);
    let pairs: Pair[] = [];
    let count = 0;
    let bytes = 0;
    const items = this.items(range.key, endOf(range), at === 0);
    for (let item = items.next(); item !== null; item = items.next()) {
      if (this.counter.left <= 0) yield;
      const pair = versionIn(item, at);
      if (pair === undefined) continue;
      const isWanted = limit === 0 || count < limit;
      // For the newest state, the tree knows the count.
      if (at === 0 && !isWanted) return { pairs, count: this.count(range), bytes };
      count++;
      if (!isWanted) continue;
      const size = sizeOf(pair, keysOnly);
      this.counter.total += unitsOf(size) - 1;
      bytes += size;
      if (bytes <= bytesMax) pairs.push(pair);
      else if (pairs.length > 0) pairs = [];
    }
    return { pairs, count, bytes };
  }

  #onePair(key: ByteString, { at, bytesMax, keysOnly }: RangeQuery): PairsFound {
    const revision = typeof at === 'number' ? at : at(key);
    const pair = revision === 0 ? this.get(key) : this.getAsOf(key, revision);
    this.counter.total++;
    if (pair === undefined) return { pairs: [], count: 0, bytes: 0 };
    const bytes = sizeOf(pair, keysOnly);
    this.counter.total += unitsOf(bytes);
    return { pairs: bytes <= bytesMax ? [pair] : [], count: 1, bytes };
  }

  count(range: KeyRange): number {
    return this.#live.count(range.key, endOf(range));
  }

  /** The number of keys in the range, including deleted keys that are not removed yet. */
  span(range: KeyRange): number {
    return this.count(range) + this.#deleted.count(range.key, endOf(range));
  }

  /** Current and deleted keys in order, or only current ones. Do not use the result after a change. */
  items(from: ByteString, to: ByteString | null, isLiveOnly = false): ItemWalk {
    const deleted = isLiveOnly ? [] : this.#deleted.walks(from, to);
    return new ItemWalk([this.#live.walk(from, to), ...deleted], this.counter);
  }

  /** Compacts the history up to `revision`, which must be after `compacted`. */
  compact(revision: number): void {
    this.#compacted = revision;
    this.#changes.compact(revision);
  }

  /** Goes on at a higher revision. All earlier ones count as compacted, so that no watch takes the gap for a quiet time. */
  skipTo(revision: number): void {
    this.#revision = this.#oldestHeld = revision;
    this.compact(revision);
  }

  /**
   * Removes compacted versions from memory, in at most `steps` short steps, but none that a read or a watch
   * from revision `floor` on needs. Returns true if there is more to remove.
   */
  work(steps: number, floor: number): boolean {
    const goal = Math.min(this.#compacted, floor) - 1;
    this.#oldestHeld = Math.max(this.#oldestHeld, goal);
    for (let left = steps; ; left--) {
      const changed = this.#changes.oldest(goal);
      if (changed === undefined) return false;
      if (left === 0) return true;
      this.counter.total++;
      const revision = this.#changes.oldestRevision;
      if (changed instanceof KeyIndex) {
        const items = changed.take('', null, KEYS_DELETED_PER_UNIT);
        for (const item of items) this.#forget(item, revision);
        if (changed.size > 0) continue;
        this.#deleted.deleteTree(changed);
      } else if (this.#forget(changed, revision)) {
        this.#deleted.delete(changed.key);
      }
      this.#changes.removeOldest();
    }
  }

  /** Removes the versions that the change at `revision` replaced. Returns true if nothing remains of the key. */
  #forget(item: Item, revision: number): boolean {
    const isGone = item.deletedAt === revision;
    if (isGone) this.#found.delete(item.key);
    else item.forgetBefore(revision);
    return isGone;
  }

  /** The changes from `place` on. They must not have been removed by `work`. */
  changesFrom(place: HistoryPosition, units: number): ChangesRead {
    return this.#changes.read(place, this.#revision, this.counter, units);
  }

  /**
   * Restores a keyspace from its current and deleted keys, each with its versions from `compacted` on.
   */
  static *restored(
    live: KeyIndex<Item>,
    deleted: KeyIndex<Item>,
    { revision, compacted, bytes }: KeyspaceState,
    counter: WorkCounter,
  ): Steps<Keyspace> {
    const keyspace = new Keyspace(counter);
    keyspace.#revision = revision;
    keyspace.#compacted = keyspace.#oldestHeld = compacted;
    keyspace.#live = live;
    keyspace.#size = live.size;
    keyspace.#bytes = bytes;
    keyspace.#deleted = new DeletedKeys(deleted);
    const changes = yield* changesFrom(compacted, keyspace.items('', null), counter);
    for (const { item, revision: at, sub, isDeletion, superseded } of changes) {
      if (counter.left <= 0) yield;
      counter.total++;
      if (isDeletion) keyspace.#changes.addDeletion(item, at, sub, superseded);
      else keyspace.#changes.addPut(item, at, sub, superseded);
    }
    keyspace.#changes.compact(compacted);
    return keyspace;
  }
}

function sizeOf(pair: Pair, keysOnly: boolean): number {
  return bytesOfPair(pair) - (keysOnly ? pair.value.length : 0);
}

/** The pair that a read at `at` sees, if any. For `at` 0, the key must exist. */
export function versionIn(item: Item, at: RangeQuery['at']): Pair | undefined {
  if (at === 0) return item.newest;
  return item.asOf(typeof at === 'number' ? at : at(item.key));
}

function firstPair(key: ByteString, value: ByteString, lease: LeaseId, revision: number): Pair {
  return { key, value, createRevision: revision, modRevision: revision, version: 1, lease };
}

/** The first key after the range, or null if the range has no end. */
export function endOf(range: KeyRange): ByteString | null {
  if (range.end === null) return `${range.key}\0`;
  return range.end === '\0' ? null : range.end;
}

export function inRange(key: ByteString, range: KeyRange): boolean {
  if (range.end === null) return key === range.key;
  return key >= range.key && (range.end === '\0' || key < range.end);
}
