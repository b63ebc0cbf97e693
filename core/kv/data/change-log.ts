/**
 * A list of all changes of keys that are still in memory, ordered by revision and sub-revision. This list is not the
 * Raft log. `Keyspace` uses the list to serve watches, to compute the size of the history, and to find the versions
 * that a compaction frees. An entry only refers to an item: a key with all its versions (`item.ts`). The sub-revision,
 * `sub`, orders the operations of one transaction.
 */
import { Column } from './column.js';
import { isTombstone, type Item, type Items } from './item.js';
import { KeyIndex } from './key-index.js';
import { startOf } from './history-position.js';
import { binarySearch } from '../../collections/binary-search.js';
import type { Handle } from './slabs.js';
import { dataBytesOf } from './stored-pair.js';
import type { ByteString, ChangesRead, HistoryChange, HistoryPosition, Pair } from '../types.js';
import { unitsOf, type WorkCounter } from '../work.js';
import { check, checkEqual, checkSameMembers, sumOf } from '../../invariants/checks.js';

/** The approximate size of an entry in this log, and of a version without key and value, in bytes. */
export const BYTES_OF_ENTRY = 32;
export const BYTES_OF_VERSION = 104;
/** `#sortCache` caches a sub-revision only if it has at least this many keys. */
const CACHED_KEYS_MIN = 256;
/** Marks an entry whose keys are in `#trees`. No item has the handle 0. */
const IN_TREES = 0;

/** The key that changed, or all the keys that one large deletion removed. */
export type ChangedKeys = Handle | KeyIndex;

/** Says whether a reader needs the version that was written at one revision, and replaced at a later revision. */
export type IsNeeded = (writtenAt: number, replacedAt: number) => boolean;

export class ChangeLog {
  readonly #items: Items;
  /** The item that changed, or `IN_TREES`. The four columns are parallel arrays, with one element for each entry. */
  readonly #changed = new Column();
  /** The trees of large deletions, by the index of their entry. */
  readonly #trees = new Map<number, KeyIndex>();
  readonly #revisions = new Column();
  readonly #subs = new Column();
  /**
   * The prefix sums of the sizes of the entries. The size of an entry is the number of bytes that its removal frees.
   */
  readonly #byteSums = new Column();
  /**
   * The bytes that `trimNext` has freed before each entry. The last position of this column is the next entry to trim.
   */
  readonly #trimmedSums = new Column();
  #oldestIndex = 0;
  #totalBytes = 0;
  #deletedBytes = 0;
  /** The prefix sum at the compacted revision. Compacted entries stay in memory until `removeOldest`. */
  #compactedBytes = 0;
  /** The prefix sum before `#oldestIndex`. */
  #removedBytes = 0;
  /** The last large result of `#sort`. A watch reads a large sub-revision in many calls, which share one sort. */
  #sortCache: { revision: number; sub: number; items: KeyIndex } | null = null;

  constructor(items: Items) {
    this.#items = items;
    this.#trimmedSums.push(0);
  }

  /** Adds a put. `previousBytes` is the number of bytes of the previous pair, or 0 if the key did not exist. */
  addPut(item: Handle, revision: number, sub: number, previousBytes: number): void {
    this.#add(item, revision, sub, previousBytes === 0 ? 0 : BYTES_OF_VERSION + previousBytes, 1);
  }

  /** Adds the deletion of one or many keys. `bytes` is the size of their keys and values. */
  addDeletion(deleted: ChangedKeys, revision: number, sub: number, bytes: number): void {
    const keys = deleted instanceof KeyIndex ? deleted.size : 1;
    const bytesBefore = this.#totalBytes;
    // Each key leaves two versions: its last pair, and the tombstone that marks the deletion.
    this.#add(deleted, revision, sub, bytes + 2 * BYTES_OF_VERSION * keys, keys);
    this.#deletedBytes += this.#totalBytes - bytesBefore;
  }

  /** The size of all deletions that were ever added. */
  get deletedBytes(): number {
    return this.#deletedBytes;
  }

  #add(changed: ChangedKeys, revision: number, sub: number, bytes: number, keys: number): void {
    this.#totalBytes += BYTES_OF_ENTRY * keys + bytes;
    if (changed instanceof KeyIndex) this.#trees.set(this.#changed.length, changed);
    this.#changed.push(changed instanceof KeyIndex ? IN_TREES : changed);
    this.#revisions.push(revision);
    this.#subs.push(sub);
    this.#byteSums.push(this.#totalBytes);
  }

  /** Approximately how many bytes a compaction of all changes would free. */
  get bytes(): number {
    return this.#totalBytes - this.#compactedBytes;
  }

  compact(revision: number): void {
    this.#compactedBytes = this.#bytesUpTo(revision);
  }

  /** Returns how many bytes a compaction frees for the revisions from `first` to `last`. */
  bytesBetween(first: number, last: number): number {
    return first > last ? 0 : this.#bytesUpTo(last) - this.#bytesUpTo(first - 1);
  }

  /** Returns the lowest revision whose compaction leaves at most `bytes` of history, or 0 if none is needed. */
  revisionLeaving(bytes: number): number {
    const bytesToFree = this.#totalBytes - bytes;
    return bytesToFree <= this.#compactedBytes ? 0 : this.#revisionFreeing(bytesToFree);
  }

  /** Returns the revision up to which changes must be freed so that the rest up to `last` fits, or 0 if all fit. */
  lastRevisionToFree(bytes: number, last: number): number {
    const bytesToFree = this.#bytesUpTo(last) - bytes;
    return bytesToFree <= this.#removedBytes ? 0 : this.#revisionFreeing(bytesToFree);
  }

  /** Returns the revision at which the prefix sum reaches `bytes`, or 0 if the log is empty. */
  #revisionFreeing(bytes: number): number {
    const isEnough = (index: number): boolean => this.#byteSums.get(index) >= bytes;
    const { length } = this.#byteSums;
    return this.#oldestIndex < length
      ? this.#revisions.get(binarySearch(this.#oldestIndex, length - 1, isEnough))
      : 0;
  }

  #bytesUpTo(revision: number): number {
    const index = this.#findAfter(revision);
    return index > this.#oldestIndex ? this.#byteSums.get(index - 1) : this.#removedBytes;
  }

  oldestUpTo(revision: number): ChangedKeys | undefined {
    return this.oldestRevision <= revision ? this.#changedAt(this.#oldestIndex) : undefined;
  }

  /** The revision of the oldest change, or Infinity if there is none. */
  get oldestRevision(): number {
    return this.#revisionAt(this.#oldestIndex);
  }

  removeOldest(): void {
    if (this.#sortCache?.revision === this.oldestRevision) this.#sortCache = null;
    this.#trees.delete(this.#oldestIndex);
    this.#removedBytes = this.#byteSums.get(this.#oldestIndex++);
    for (const column of [this.#changed, this.#revisions, this.#subs, this.#byteSums])
      column.dropBefore(this.#oldestIndex);
    if (this.#trimIndex < this.#oldestIndex) this.#addTrimmed(0);
    this.#trimmedSums.dropBefore(this.#oldestIndex);
  }

  /** Returns the bytes that the compacted changes from `revision` on still take. */
  heldBytesFrom(revision: number): number {
    const index = revision <= this.oldestRevision ? this.#oldestIndex : this.#findFrom(revision, 0);
    const before = index > this.#oldestIndex ? this.#byteSums.get(index - 1) : this.#removedBytes;
    const sums = this.#trimmedSums;
    const trimmed = sums.get(this.#trimIndex) - sums.get(Math.min(index, this.#trimIndex));
    return Math.max(0, this.#compactedBytes - before - trimmed);
  }

  /**
   * Visits the next entry up to `lastRevision`, and frees the value that it replaced, unless a reader needs that value.
   * Returns false if no entry is left. Large deletions keep their values.
   */
  trimNext(lastRevision: number, isNeeded: IsNeeded): boolean {
    const revision = this.#revisionAt(this.#trimIndex);
    if (revision > lastRevision) return false;
    const changed = this.#changedAt(this.#trimIndex);
    const item = changed instanceof KeyIndex ? null : this.#items.get(changed);
    const replaced = item?.asOf(revision - 1);
    const bytes = replaced && !isNeeded(replaced.modRevision, revision) ? replaced.valueLength : 0;
    if (bytes > 0) item?.dropValueAt(item.findVersion(revision - 1));
    this.#addTrimmed(bytes);
    return true;
  }

  get #trimIndex(): number {
    return this.#trimmedSums.length - 1;
  }

  #addTrimmed(bytes: number): void {
    this.#trimmedSums.push(this.#trimmedSums.get(this.#trimIndex) + bytes);
  }

  countAfter(revision: number): number {
    return this.#revisions.length - this.#findAfter(revision);
  }

  /** Returns by how many keys the range [from, to) has grown since this revision. It visits each later entry. */
  growthAfter(revision: number, from: ByteString, to: ByteString | null): number {
    const items = this.#items;
    let growth = 0;
    for (let index = this.#findAfter(revision); index < this.#revisions.length; index++) {
      const changed = this.#changedAt(index);
      if (changed instanceof KeyIndex) growth -= changed.count(from, to);
      else if (
        items.compare(changed, from) >= 0 &&
        (to === null || items.compare(changed, to) < 0)
      ) {
        const [item, changeRevision] = [items.get(changed), this.#revisions.get(index)];
        // This adds 1 for a creation, -1 for a deletion, and 0 for an update.
        growth +=
          Number(item.asOf(changeRevision) !== undefined) -
          Number(item.asOf(changeRevision - 1) !== undefined);
      }
    }
    return growth;
  }

  /**
   * Reads the changes from `position` on, in order, up to revision `newest`: at least one change if any exists, and
   * then as many changes as fit into `units` of work.
   */
  read(position: HistoryPosition, newest: number, work: WorkCounter, units: number): ChangesRead {
    const changes: HistoryChange[] = [];
    const workEnd = work.total + units;
    for (let index = this.#findFrom(position.revision, position.sub); ;) {
      const revision = this.#revisionAt(index);
      if (revision > newest) break;
      const sub = this.#subs.get(index);
      const startsRevision = revision !== changes.at(-1)?.pair.modRevision;
      if (startsRevision && work.total >= workEnd && changes.length > 0)
        return { changes, next: startOf(revision) };
      // The entries [index, end) form one sub-revision. Most have a single entry, which needs no search.
      const isSingleEntry =
        this.#revisionAt(index + 1) !== revision || this.#subs.get(index + 1) !== sub;
      const end = isSingleEntry ? index + 1 : this.#findFrom(revision, sub + 1);
      const from = revision === position.revision && sub === position.sub ? position.key : '';
      for (const item of this.#listItems(index, end, from)) {
        if (work.total >= workEnd && changes.length > 0) {
          return { changes, next: { revision, sub, key: item.key } };
        }
        const change = readChange(item, revision, sub);
        const { pair, previous } = change;
        work.total +=
          1 + unitsOf(dataBytesOf(pair) + (previous === null ? 0 : dataBytesOf(previous)));
        changes.push(change);
      }
      index = end;
    }
    return { changes, next: startOf(Math.max(position.revision, newest + 1)) };
  }

  /** Returns the keys of the entries [index, end), which are one sub-revision, in order from `key` on. */
  *#listItems(index: number, end: number, key: string): Generator<Item> {
    const changed = end === index + 1 ? this.#changedAt(index) : this.#sort(index, end);
    if (!(changed instanceof KeyIndex)) {
      if (this.#items.compare(changed, key) >= 0) yield this.#items.get(changed);
      return;
    }
    const walk = changed.walk(key, null);
    while (walk.id !== undefined) {
      yield this.#items.get(walk.id);
      walk.advance();
    }
  }

  /**
   * Sorts the entries of one sub-revision by key. None of these entries is a tree, because a tree has a sub-revision of
   * its own.
   */
  #sort(first: number, end: number): KeyIndex {
    const [revision, sub] = [this.#revisions.get(first), this.#subs.get(first)];
    if (this.#sortCache?.revision === revision && this.#sortCache.sub === sub)
      return this.#sortCache.items;
    const items = new KeyIndex(this.#items);
    for (let index = first; index < end; index++) {
      const id = this.#changed.get(index);
      items.set(this.#items.keyOf(id), id);
    }
    if (items.size >= CACHED_KEYS_MIN) this.#sortCache = { revision, sub, items };
    return items;
  }

  #changedAt(index: number): ChangedKeys {
    return this.#changed.get(index) || (this.#trees.get(index) as KeyIndex); // `IN_TREES` is falsy.
  }

  /** Returns Infinity for an index after the last change. */
  #revisionAt(index: number): number {
    return index < this.#revisions.length ? this.#revisions.get(index) : Infinity;
  }

  /** Returns the index of the first change that is not before this revision and sub-revision. */
  #findFrom(revision: number, sub: number): number {
    return binarySearch(this.#oldestIndex, this.#revisions.length, (index) => {
      const other = this.#revisions.get(index);
      return other === revision ? this.#subs.get(index) >= sub : other > revision;
    });
  }

  #findAfter(revision: number): number {
    return this.#findFrom(revision, Infinity);
  }

  /** `ids` are the items of all current and deleted keys. A change after `revision` is still in progress. */
  checkInvariants(ids: ReadonlySet<Handle>, compacted: number, revision: number): void {
    const { length } = this.#revisions;
    const inTrees: number[] = [];
    let totalBytes = this.#removedBytes;
    let compactedBytes = this.#removedBytes;
    for (let index = this.#oldestIndex; index < length; index++) {
      const changed = this.#changed.get(index);
      if (changed === IN_TREES) inTrees.push(index);
      else check('a change refers to a key in memory', ids.has(changed));
      check('the changes are in order', this.#revisionAt(index) <= this.#revisionAt(index + 1));
      totalBytes = this.#byteSums.get(index);
      if (this.#revisionAt(index) <= compacted) compactedBytes = totalBytes;
    }
    checkSameMembers('each large deletion has its tree', this.#trees.keys(), inTrees);
    checkEqual('the total bytes end at the last change', this.#totalBytes, totalBytes);
    checkEqual(
      'the compacted bytes end at the compacted revision',
      this.#compactedBytes,
      compactedBytes,
    );
    check(
      'the next change to trim is in memory',
      this.#oldestIndex <= this.#trimIndex && this.#trimIndex <= length,
    );
    check(
      'the sorted keys belong to a change in memory',
      (this.#sortCache?.revision ?? Infinity) >= this.oldestRevision,
    );

    const bytes = sumOf(ids, (id) => recountHistory(this.#items.get(id), compacted, revision));
    checkEqual(
      'the size of the history is the sum of its versions',
      this.bytesBetween(compacted + 1, revision),
      bytes,
    );
  }
}

function readChange(item: Item, revision: number, sub: number): HistoryChange {
  const index = item.findVersion(revision);
  const before = index > 0 ? item.versionAt(index - 1) : null;
  return {
    pair: item.versionAt(index),
    previous: before && isTombstone(before) ? null : before,
    sub,
  };
}

/** Returns the size of the item's changes after the revision `after`, up to and including `upTo`. */
function recountHistory(item: Item, after: number, upTo: number): number {
  let bytes = 0;
  let previous: Pair | null = null;
  for (let index = 0, count = item.versionCount; index < count; index++) {
    const version = item.versionAt(index);
    const { modRevision } = version;
    check(
      'the versions of a key are in order',
      previous === null || previous.modRevision < modRevision,
    );
    if (after < modRevision && modRevision <= upTo) {
      bytes += BYTES_OF_ENTRY;
      if (isTombstone(version)) bytes += BYTES_OF_VERSION;
      if (previous !== null && !isTombstone(previous))
        bytes += BYTES_OF_VERSION + dataBytesOf(previous);
    }
    previous = version;
  }
  return bytes;
}
