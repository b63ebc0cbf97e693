/**
 * A list of all changes of keys that are still in memory, ordered by revision and sub-revision. This list is not the
 * Raft log. `Keyspace` uses the list to serve watches, to compute the size of the history, and to find the versions
 * that a compaction frees. An entry only refers to an item: a key with all its versions (`item.ts`). The sub-revision,
 * `sub`, orders the operations of one transaction.
 *
 * An entry is added at the right, and three positions follow it (`keyspace.ts` says when they move):
 *
 *              #oldestIndex   #trimIndex    end of the compacted revision
 *                   v             v               v
 *     |   removed   |   trimmed   |  not trimmed  |   history   |
 *                   |<---------- held ----------->|
 *                   ^                             ^             ^
 *            #sumBeforeOldest              #sumAtCompacted  #sumAtEnd
 *
 * - history: the entry is newer than the compacted revision, and counts in `bytes`.
 * - held: the entry is compacted, but still in memory.
 * - trimmed: the entry is held, and `trimNext` has freed the value that it replaced, if it could.
 * - removed: the entry has left the memory.
 *
 * The size of an entry is the number of bytes that its removal frees. A "sum" adds the sizes of all entries up to a
 * position, including the removed ones. So the size of any part of the list is the difference of two sums.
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
  /** The trees of large deletions, by the index of their entry. */
  readonly #trees = new Map<number, KeyIndex>();

  // These four columns are parallel arrays, with one element for each entry.
  /** The item that changed, or `IN_TREES`. */
  readonly #changed = new Column();
  readonly #revisions = new Column();
  readonly #subs = new Column();
  /** The sum up to and including each entry. */
  readonly #byteSums = new Column();

  /** The bytes that `trimNext` has freed before each entry. This column ends at `#trimIndex`. */
  readonly #trimmedSums = new Column();
  #oldestIndex = 0;
  #sumBeforeOldest = 0;
  #sumAtCompacted = 0;
  #sumAtEnd = 0;

  #deletedBytes = 0;
  /** The last large result of `#sort`. A watch reads a large sub-revision in many calls, which share one sort. */
  #sortCache: { revision: number; sub: number; items: KeyIndex } | null = null;

  constructor(items: Items) {
    this.#items = items;
    this.#trimmedSums.push(0);
  }

  /** Adds a put. `previousBytes` is the number of bytes of the previous pair, or 0 if the key did not exist. */
  addPut(item: Handle, revision: number, sub: number, previousBytes: number): void {
    const replacedBytes = previousBytes === 0 ? 0 : BYTES_OF_VERSION + previousBytes;
    this.#add(item, revision, sub, replacedBytes, /* keys */ 1);
  }

  /** Adds the deletion of one or many keys. `bytes` is the size of their keys and values. */
  addDeletion(deleted: ChangedKeys, revision: number, sub: number, bytes: number): void {
    const keys = deleted instanceof KeyIndex ? deleted.size : 1;
    const sumBefore = this.#sumAtEnd;
    // Each key leaves two versions: its last pair, and the tombstone that marks the deletion.
    this.#add(deleted, revision, sub, bytes + 2 * BYTES_OF_VERSION * keys, keys);
    this.#deletedBytes += this.#sumAtEnd - sumBefore;
  }

  /** The size of all deletions that were ever added. */
  get deletedBytes(): number {
    return this.#deletedBytes;
  }

  #add(changed: ChangedKeys, revision: number, sub: number, bytes: number, keys: number): void {
    this.#sumAtEnd += BYTES_OF_ENTRY * keys + bytes;
    if (changed instanceof KeyIndex) this.#trees.set(this.#changed.length, changed);
    this.#changed.push(changed instanceof KeyIndex ? IN_TREES : changed);
    this.#revisions.push(revision);
    this.#subs.push(sub);
    this.#byteSums.push(this.#sumAtEnd);
  }

  /** Approximately how many bytes a compaction of all changes would free. */
  get bytes(): number {
    return this.#sumAtEnd - this.#sumAtCompacted;
  }

  /** The entries up to `revision` become held. This frees no memory. */
  compact(revision: number): void {
    this.#sumAtCompacted = this.#sumUpToRevision(revision);
  }

  /** Returns how many bytes a compaction frees for the revisions from `first` to `last`. */
  bytesBetween(first: number, last: number): number {
    return first > last ? 0 : this.#sumUpToRevision(last) - this.#sumUpToRevision(first - 1);
  }

  /** Returns the lowest revision whose compaction leaves at most `bytes` of history, or 0 if none is needed. */
  revisionLeaving(bytes: number): number {
    const targetSum = this.#sumAtEnd - bytes;
    return targetSum <= this.#sumAtCompacted ? 0 : this.#revisionAtSum(targetSum);
  }

  /**
   * Returns the revision up to which entries must be removed, so that the remaining entries up to the revision `last`
   * have at most `bytes`. Returns 0 if they already fit.
   */
  lastRevisionToFree(bytes: number, last: number): number {
    const targetSum = this.#sumUpToRevision(last) - bytes;
    return targetSum <= this.#sumBeforeOldest ? 0 : this.#revisionAtSum(targetSum);
  }

  /** Returns the revision of the first entry that reaches this sum, or 0 if the log is empty. */
  #revisionAtSum(sum: number): number {
    const { length } = this.#byteSums;
    if (this.#oldestIndex >= length) return 0;

    const reachesSum = (index: number): boolean => this.#byteSums.get(index) >= sum;
    return this.#revisions.get(binarySearch(this.#oldestIndex, length - 1, reachesSum));
  }

  #sumUpToRevision(revision: number): number {
    return this.#sumBefore(this.#findAfter(revision));
  }

  #sumBefore(index: number): number {
    return index > this.#oldestIndex ? this.#byteSums.get(index - 1) : this.#sumBeforeOldest;
  }

  /** The keys of the oldest change. The log must not be empty. */
  get oldestKeys(): ChangedKeys {
    return this.#changedAt(this.#oldestIndex);
  }

  /** The revision of the oldest change, or Infinity if there is none. */
  get oldestRevision(): number {
    return this.#revisionAt(this.#oldestIndex);
  }

  removeOldest(): void {
    if (this.#sortCache?.revision === this.oldestRevision) this.#sortCache = null;
    this.#trees.delete(this.#oldestIndex);

    this.#sumBeforeOldest = this.#byteSums.get(this.#oldestIndex);
    this.#oldestIndex += 1;
    for (const column of [this.#changed, this.#revisions, this.#subs, this.#byteSums])
      column.dropBefore(this.#oldestIndex);

    // If the entry was never trimmed, the trimming skips it.
    if (this.#trimIndex < this.#oldestIndex) this.#advanceTrimIndex(0);
    this.#trimmedSums.dropBefore(this.#oldestIndex);
  }

  /**
   * Returns the bytes that the held entries from `revision` on still take. For example, the revisions 5 to 8 are held,
   * with 500 bytes each, and trimming has freed 300 bytes of both 5 and 6. From 6 on, 3 * 500 - 300 bytes remain.
   */
  heldBytesFrom(revision: number): number {
    const index = revision <= this.oldestRevision ? this.#oldestIndex : this.#findFrom(revision, 0);
    const addedBytes = this.#sumAtCompacted - this.#sumBefore(index);

    const trimmedBefore = this.#trimmedSums.get(Math.min(index, this.#trimIndex));
    const trimmedBytes = this.#trimmedSums.get(this.#trimIndex) - trimmedBefore;
    return Math.max(0, addedBytes - trimmedBytes);
  }

  /**
   * Visits the next entry up to `lastRevision`, and frees the value that it replaced, unless a reader needs that value.
   * Returns false if no entry is left. Large deletions keep their values.
   */
  trimNext(lastRevision: number, isNeeded: IsNeeded): boolean {
    const revision = this.#revisionAt(this.#trimIndex);
    if (revision > lastRevision) return false;

    const changed = this.#changedAt(this.#trimIndex);
    const freedBytes =
      changed instanceof KeyIndex
        ? 0
        : dropReplacedValue(this.#items.get(changed), revision, isNeeded);
    this.#advanceTrimIndex(freedBytes);
    return true;
  }

  /** The index of the next entry to trim. */
  get #trimIndex(): number {
    return this.#trimmedSums.length - 1;
  }

  #advanceTrimIndex(freedBytes: number): void {
    this.#trimmedSums.push(this.#trimmedSums.get(this.#trimIndex) + freedBytes);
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
      if (changed instanceof KeyIndex) {
        growth -= changed.count(from, to);
        continue;
      }

      const isInRange =
        items.compare(changed, from) >= 0 && (to === null || items.compare(changed, to) < 0);
      if (isInRange) growth += growthAt(items.get(changed), this.#revisions.get(index));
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
    let isFull = false;

    // Each round reads one sub-revision.
    let index = this.#findFrom(position.revision, position.sub);
    while (this.#revisionAt(index) <= newest) {
      const revision = this.#revisions.get(index);
      const sub = this.#subs.get(index);

      // Between two revisions, stop here. The exit below would name a key, as if this revision were partly read.
      const startsRevision = revision !== changes.at(-1)?.pair.modRevision;
      if (isFull && startsRevision) return { changes, next: startOf(revision) };

      const end = this.#endOfSubRevision(index, revision, sub);
      const isResumed = revision === position.revision && sub === position.sub;
      const firstKey = isResumed ? position.key : '';
      for (const item of this.#listItems(index, end, firstKey)) {
        if (isFull) return { changes, next: { revision, sub, key: item.key } };
        const change = readChange(item, revision, sub);
        changes.push(change);
        work.total += unitsOfChange(change);
        isFull = work.total >= workEnd;
      }
      index = end;
    }

    return { changes, next: startOf(Math.max(position.revision, newest + 1)) };
  }

  /** Returns the index after the sub-revision that begins at `index`. Most have one entry, which needs no search. */
  #endOfSubRevision(index: number, revision: number, sub: number): number {
    const next = index + 1;
    const isSingleEntry = this.#revisionAt(next) !== revision || this.#subs.get(next) !== sub;
    return isSingleEntry ? next : this.#findFrom(revision, sub + 1);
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
    const revision = this.#revisions.get(first);
    const sub = this.#subs.get(first);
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
    const changed = this.#changed.get(index);
    return changed === IN_TREES ? (this.#trees.get(index) as KeyIndex) : changed;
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
    let totalBytes = this.#sumBeforeOldest;
    let compactedBytes = this.#sumBeforeOldest;
    for (let index = this.#oldestIndex; index < length; index++) {
      const changed = this.#changed.get(index);
      if (changed === IN_TREES) inTrees.push(index);
      else check('a change refers to a key in memory', ids.has(changed));
      check('the changes are in order', this.#revisionAt(index) <= this.#revisionAt(index + 1));
      totalBytes = this.#byteSums.get(index);
      if (this.#revisionAt(index) <= compacted) compactedBytes = totalBytes;
    }

    checkSameMembers('each large deletion has its tree', this.#trees.keys(), inTrees);
    checkEqual('the total bytes end at the last change', this.#sumAtEnd, totalBytes);
    checkEqual(
      'the compacted bytes end at the compacted revision',
      this.#sumAtCompacted,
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

    const bytes = sumOf(ids, (id) => historyBytes(this.#items.get(id), compacted, revision));
    checkEqual(
      'the size of the history is the sum of its versions',
      this.bytesBetween(compacted + 1, revision),
      bytes,
    );
  }
}

/** Frees the value that the change at `revision` replaced, unless a reader needs it. Returns the freed bytes. */
function dropReplacedValue(item: Item, revision: number, isNeeded: IsNeeded): number {
  const replaced = item.asOf(revision - 1);
  if (replaced === undefined || isNeeded(replaced.modRevision, revision)) return 0;

  const bytes = replaced.valueLength;
  if (bytes > 0) item.dropValueAt(item.findVersion(revision - 1));
  return bytes;
}

/** Returns 1 if the change at `revision` created the key, -1 if it deleted the key, and 0 for an update. */
function growthAt(item: Item, revision: number): number {
  const existsAfter = item.asOf(revision) !== undefined;
  const existedBefore = item.asOf(revision - 1) !== undefined;
  return Number(existsAfter) - Number(existedBefore);
}

function unitsOfChange({ pair, previous }: HistoryChange): number {
  const previousBytes = previous === null ? 0 : dataBytesOf(previous);
  return 1 + unitsOf(dataBytesOf(pair) + previousBytes);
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
function historyBytes(item: Item, after: number, upTo: number): number {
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
