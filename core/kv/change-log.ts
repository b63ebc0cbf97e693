/**
 * All changes since the last compaction, ordered by revision. Compaction uses it to find what to remove, the size of
 * the history is computed from it, and watches read their changes here.
 */
import { isTombstone, type Item } from './item.js';
import { KeyIndex } from './key-index.js';
import { ItemWalk } from './item-walk.js';
import { placeAfter } from './search.js';
import type { ByteString, Change, ChangesRead, HistoryPosition } from './types.js';
import { unitsOf, type WorkCounter } from './work.js';

/** Approximate size of an entry in this log, and of the object of a version without key and value, in bytes. */
const BYTES_OF_ENTRY = 24;
const BYTES_OF_VERSION = 96;

/** The key that changed, or all the keys that one large deletion removed. */
export type Changed = Item | KeyIndex<Item>;

export class ChangeLog {
  /** What changed. `#revisions` has the revision at the same position. */
  #changed: Changed[] = [];
  #revisions: number[] = [];
  /** For each change: how many bytes a compaction up to it frees, in total since the log began. */
  #freed: number[] = [];
  #first = 0;
  #freedInAll = 0;
  /** Compacted changes are no longer counted, even if they are not removed yet. */
  #freedByCompaction = 0;

  /** Adds a put. `superseded` is the number of bytes of the pair before it; 0 if the key did not exist. */
  addPut(item: Item, revision: number, superseded: number): void {
    this.#add(item, revision, superseded === 0 ? 0 : BYTES_OF_VERSION + superseded, 1);
  }

  /** Adds the deletion of one or many keys, whose pairs had so many bytes. */
  addDeletion(deleted: Changed, revision: number, bytes: number): void {
    const keys = deleted instanceof KeyIndex ? deleted.size : 1;
    this.#add(deleted, revision, bytes + 2 * BYTES_OF_VERSION * keys, keys);
  }

  #add(changed: Changed, revision: number, bytes: number, keys: number): void {
    this.#freedInAll += BYTES_OF_ENTRY * keys + bytes;
    this.#changed.push(changed);
    this.#revisions.push(revision);
    this.#freed.push(this.#freedInAll);
  }

  /** Approximately how many bytes a compaction of all changes would free. */
  get bytes(): number {
    return this.#freedInAll - this.#freedByCompaction;
  }

  compact(revision: number): void {
    const place = this.#placeAfter(revision);
    if (place > this.#first) this.#freedByCompaction = this.#freed[place - 1] as number;
  }

  /** The oldest change, if it is not newer than `revision`. */
  oldest(revision: number): Changed | undefined {
    const oldest = this.#revisions[this.#first];
    return oldest !== undefined && oldest <= revision ? this.#changed[this.#first] : undefined;
  }

  /** The revision of the oldest change. There must be one. */
  get oldestRevision(): number {
    return this.#revisions[this.#first] as number;
  }

  removeOldest(): void {
    this.#first++;
    if (this.#first > 1024 && this.#first * 2 > this.#changed.length) {
      this.#changed = this.#changed.slice(this.#first);
      this.#revisions = this.#revisions.slice(this.#first);
      this.#freed = this.#freed.slice(this.#first);
      this.#first = 0;
    }
  }

  /**
   * Reads the changes from `place` on, in order, up to revision `newest`: at least one if there is one, and then as many as
   * fit into `units` of work.
   */
  read(place: HistoryPosition, newest: number, work: WorkCounter, units: number): ChangesRead {
    const changes: Change[] = [];
    const end = work.total + units;
    let { revision, key } = place;
    for (let at = this.#placeAfter(revision - 1); ; key = '') {
      revision = this.#revisions[at] ?? Infinity;
      if (revision > newest) break;
      if (work.total >= end && changes.length > 0) return { changes, next: { revision, key: '' } };
      const walk = this.#walk(at, revision, key, work);
      for (let item = walk.next(); item !== null; item = walk.next()) {
        if (work.total >= end && changes.length > 0) {
          return { changes, next: { revision, key: item.key } };
        }
        const change = changeOf(item, revision);
        work.total += unitsOf(change.pair.value.length + (change.previous?.value.length ?? 0));
        changes.push(change);
      }
      while (this.#revisions[at] === revision) at += 1;
    }
    return { changes, next: { revision: Math.max(place.revision, newest + 1), key: '' } };
  }

  /** The keys that changed at `revision`, whose first change is at place `at`, from `key` on. */
  #walk(at: number, revision: number, key: ByteString, work: WorkCounter): ItemWalk {
    const single = new KeyIndex<Item>();
    const trees = [single];
    for (let place = at; this.#revisions[place] === revision; place += 1) {
      const changed = this.#changed[place] as Changed;
      if (changed instanceof KeyIndex) trees.push(changed);
      else single.set(changed.key, changed);
    }
    return new ItemWalk(
      trees.map((tree) => tree.walk(key, null)),
      work,
    );
  }

  #placeAfter(revision: number): number {
    return placeAfter(this.#revisions, revision, this.#first);
  }
}

function changeOf(item: Item, revision: number): Change {
  const at = item.placeOf(revision);
  const before = at > 0 ? item.versionAt(at - 1) : null;
  return { pair: item.versionAt(at), previous: before && isTombstone(before) ? null : before };
}
