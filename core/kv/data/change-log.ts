/**
 * An index of all changes of keys that are still in memory, ordered by revision and sub-revision. It is not the Raft
 * log. `Keyspace` uses it to serve watches, to compute the size of the history, and to find the versions that a
 * compaction frees. An entry only refers to the item of its key (`item.ts`), which has the versions.
 */
import { Column } from './column.js';
import { isTombstone, type Item, type Items } from './item.js';
import { KeyIndex } from './key-index.js';
import { startOf } from './history-position.js';
import { binarySearch } from '../../collections/binary-search.js';
import type { Handle } from './slabs.js';
import { dataBytesOf } from './stored-pair.js';
import type { ByteString, ChangesRead, HistoryChange, HistoryPosition } from '../types.js';
import { unitsOf, type WorkCounter } from '../work.js';

/** The approximate size of an entry in this log, and of a version without key and value, in bytes. */
export const BYTES_OF_ENTRY = 32;
export const BYTES_OF_VERSION = 104;
/** `#sorted` caches a sub-revision only if it has at least this many keys. */
const CACHED_KEYS_MIN = 256;
/** Marks an entry whose keys are in `#trees`. No item has the handle 0. */
const IN_TREES = 0;

/** The key that changed, or all the keys that one large deletion removed. */
export type ChangedKeys = Handle | KeyIndex;

export class ChangeLog {
  readonly #items: Items;
  /** The item that changed, or `IN_TREES`. The four columns are parallel arrays, with one position for each entry. */
  readonly #changed = new Column();
  /** The trees of large deletions, by the position of their entry. */
  readonly #trees = new Map<number, KeyIndex>();
  readonly #revisions = new Column();
  readonly #subs = new Column();
  /** The prefix sums of the sizes of the entries. The size of an entry is the number of bytes that its removal frees. */
  readonly #byteSums = new Column();
  /** The position of the oldest entry that is still in memory. */
  #first = 0;
  #totalBytes = 0;
  /** The prefix sum at the compacted revision. Compacted entries stay in memory until `removeOldest`. */
  #compactedBytes = 0;
  /** The prefix sum before `#first`. */
  #removedBytes = 0;
  /** The keys of the last sub-revision with several entries that was read. A watch reads a large one in many parts. */
  #sorted: { revision: number; sub: number; items: KeyIndex } | null = null;

  constructor(items: Items) {
    this.#items = items;
  }

  /** Adds a put. `superseded` is the number of bytes of the pair before it, or 0 if the key did not exist. */
  addPut(item: Handle, revision: number, sub: number, superseded: number): void {
    this.#add(item, revision, sub, superseded === 0 ? 0 : BYTES_OF_VERSION + superseded, 1);
  }

  /** Adds the deletion of one or many keys. `bytes` is the size of their keys and values. */
  addDeletion(deleted: ChangedKeys, revision: number, sub: number, bytes: number): void {
    const keys = deleted instanceof KeyIndex ? deleted.size : 1;
    // Each key leaves two versions: its last pair, and the tombstone that marks the deletion.
    this.#add(deleted, revision, sub, bytes + 2 * BYTES_OF_VERSION * keys, keys);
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

  /** Returns the lowest revision after which the changes up to `last` fit into `bytes`, or 0 if all of them fit. */
  revisionHolding(bytes: number, last: number): number {
    const bytesToFree = this.#bytesUpTo(last) - bytes;
    return bytesToFree <= this.#removedBytes ? 0 : this.#revisionFreeing(bytesToFree);
  }

  #revisionFreeing(bytes: number): number {
    const isEnough = (at: number): boolean => this.#byteSums.get(at) >= bytes;
    const { length } = this.#byteSums;
    return this.#first < length
      ? this.#revisions.get(binarySearch(this.#first, length - 1, isEnough))
      : 0;
  }

  #bytesUpTo(revision: number): number {
    const position = this.#findAfter(revision);
    return position > this.#first ? this.#byteSums.get(position - 1) : this.#removedBytes;
  }

  /** Returns the oldest change, if it is not newer than `revision`. */
  oldest(revision: number): ChangedKeys | undefined {
    return this.oldestRevision <= revision ? this.#changedAt(this.#first) : undefined;
  }

  /** The revision of the oldest change, or Infinity if there is none. */
  get oldestRevision(): number {
    return this.#revisionAt(this.#first);
  }

  removeOldest(): void {
    if (this.#sorted?.revision === this.oldestRevision) this.#sorted = null;
    this.#trees.delete(this.#first);
    this.#removedBytes = this.#byteSums.get(this.#first++);
    for (const column of [this.#changed, this.#revisions, this.#subs, this.#byteSums])
      column.dropBefore(this.#first);
  }

  /** Returns the number of entries after this revision. */
  countAfter(revision: number): number {
    return this.#revisions.length - this.#findAfter(revision);
  }

  /** Returns by how many keys the range [from, to) has grown since this revision. It visits each later entry. */
  growthAfter(revision: number, from: ByteString, to: ByteString | null): number {
    const items = this.#items;
    let growth = 0;
    for (let at = this.#findAfter(revision); at < this.#revisions.length; at++) {
      const changed = this.#changedAt(at);
      if (changed instanceof KeyIndex) growth -= changed.count(from, to);
      else if (
        items.compare(changed, from) >= 0 &&
        (to === null || items.compare(changed, to) < 0)
      ) {
        const [item, changedAt] = [items.get(changed), this.#revisions.get(at)];
        growth +=
          Number(item.asOf(changedAt) !== undefined) -
          Number(item.asOf(changedAt - 1) !== undefined);
      }
    }
    return growth;
  }

  /**
   * Reads the changes from `position` on, in order, up to revision `newest`: at least one if there is one, and then as
   * many as fit into `units` of work.
   */
  read(position: HistoryPosition, newest: number, work: WorkCounter, units: number): ChangesRead {
    const changes: HistoryChange[] = [];
    const workEnd = work.total + units;
    for (let at = this.#findFrom(position.revision, position.sub); ;) {
      const revision = this.#revisionAt(at);
      if (revision > newest) break;
      const sub = this.#subs.get(at);
      const startsRevision = revision !== changes.at(-1)?.pair.modRevision;
      if (startsRevision && work.total >= workEnd && changes.length > 0)
        return { changes, next: startOf(revision) };
      // The entries [at, after) form one sub-revision. Most have a single entry, which needs no search.
      const isAlone = this.#revisionAt(at + 1) !== revision || this.#subs.get(at + 1) !== sub;
      const after = isAlone ? at + 1 : this.#findFrom(revision, sub + 1);
      const from = revision === position.revision && sub === position.sub ? position.key : '';
      for (const item of this.#listItems(at, after, from)) {
        if (work.total >= workEnd && changes.length > 0) {
          return { changes, next: { revision, sub, key: item.key } };
        }
        const change = readChange(item, revision, sub);
        const { pair, previous } = change;
        work.total +=
          1 + unitsOf(dataBytesOf(pair) + (previous === null ? 0 : dataBytesOf(previous)));
        changes.push(change);
      }
      at = after;
    }
    return { changes, next: startOf(Math.max(position.revision, newest + 1)) };
  }

  /** Returns the keys of the entries [at, after), which are one sub-revision, in order from `key` on. */
  *#listItems(at: number, after: number, key: string): Generator<Item> {
    const changed = after === at + 1 ? this.#changedAt(at) : this.#sort(at, after);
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

  /** Sorts the entries of one sub-revision by key. None is a tree, because a tree has a sub-revision of its own. */
  #sort(first: number, after: number): KeyIndex {
    const [revision, sub] = [this.#revisions.get(first), this.#subs.get(first)];
    if (this.#sorted?.revision === revision && this.#sorted.sub === sub) return this.#sorted.items;
    const items = new KeyIndex(this.#items);
    for (let at = first; at < after; at++) {
      const id = this.#changed.get(at);
      items.set(this.#items.keyOf(id), id);
    }
    if (items.size >= CACHED_KEYS_MIN) this.#sorted = { revision, sub, items };
    return items;
  }

  #changedAt(at: number): ChangedKeys {
    return this.#changed.get(at) || (this.#trees.get(at) as KeyIndex);
  }

  /** Returns Infinity for a position after the last change. */
  #revisionAt(at: number): number {
    return at < this.#revisions.length ? this.#revisions.get(at) : Infinity;
  }

  /** Returns the position of the first change that is not before this revision and sub-revision. */
  #findFrom(revision: number, sub: number): number {
    return binarySearch(this.#first, this.#revisions.length, (at) => {
      const other = this.#revisions.get(at);
      return other === revision ? this.#subs.get(at) >= sub : other > revision;
    });
  }

  #findAfter(revision: number): number {
    return this.#findFrom(revision, Infinity);
  }
}

function readChange(item: Item, revision: number, sub: number): HistoryChange {
  const at = item.findVersion(revision);
  const before = at > 0 ? item.versionAt(at - 1) : null;
  return { pair: item.versionAt(at), previous: before && isTombstone(before) ? null : before, sub };
}
