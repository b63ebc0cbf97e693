/**
 * All changes from the compacted revision on, ordered by revision and sub-revision. Compaction uses it to find what to remove, the size of
 * the history is computed from it, and watches read their changes here.
 */
import { isTombstone, type Item } from './item.js';
import { KeyIndex } from './key-index.js';
import { startOf } from './history-position.js';
import { firstPlace, placeAfter } from './search.js';
import type { ChangesRead, HistoryChange, HistoryPosition } from './types.js';
import { BYTES_OF_UNIT, unitsOf, type WorkCounter } from './work.js';

/** Approximate size of an entry in this log, and of the object of a version without key and value, in bytes. */
export const BYTES_OF_ENTRY = 32;
export const BYTES_OF_VERSION = 104;
/** Fewer keys are sorted again for each read. */
const SORTED_KEPT_FROM = 256;

/** The key that changed, or all the keys that one large deletion removed. */
export type Changed = Item | KeyIndex<Item>;

export class ChangeLog {
  /** What changed. `#revisions` and `#subs` have the revision and the sub-revision at the same position. */
  #changed: Changed[] = [];
  #revisions: number[] = [];
  #subs: number[] = [];
  /** For each change: how many bytes a compaction up to it frees, in total since the log began. */
  #freed: number[] = [];
  #first = 0;
  #freedInAll = 0;
  /** Compacted changes are no longer counted, even if they are not removed yet. */
  #freedByCompaction = 0;
  /** What the changes before `#first` have freed. */
  #freedByRemoval = 0;
  /** The keys of the last sub-revision with several entries that was read. A watch reads a large one in many parts. */
  #sorted: { revision: number; sub: number; items: KeyIndex<Item> } | null = null;

  /** Adds a put. `superseded` is the number of bytes of the pair before it; 0 if the key did not exist. */
  addPut(item: Item, revision: number, sub: number, superseded: number): void {
    this.#add(item, revision, sub, superseded === 0 ? 0 : BYTES_OF_VERSION + superseded, 1);
  }

  /** Adds the deletion of one or many keys, whose pairs had so many bytes. */
  addDeletion(deleted: Changed, revision: number, sub: number, bytes: number): void {
    const keys = deleted instanceof KeyIndex ? deleted.size : 1;
    this.#add(deleted, revision, sub, bytes + 2 * BYTES_OF_VERSION * keys, keys);
  }

  #add(changed: Changed, revision: number, sub: number, bytes: number, keys: number): void {
    this.#freedInAll += BYTES_OF_ENTRY * keys + bytes;
    this.#changed.push(changed);
    this.#revisions.push(revision);
    this.#subs.push(sub);
    this.#freed.push(this.#freedInAll);
  }

  /** Approximately how many bytes a compaction of all changes would free. */
  get bytes(): number {
    return this.#freedInAll - this.#freedByCompaction;
  }

  /** Approximately how many bytes of compacted changes are not removed yet. */
  get heldBytes(): number {
    return Math.max(0, this.#freedByCompaction - this.#freedByRemoval);
  }

  compact(revision: number): void {
    this.#freedByCompaction = this.#freedUpTo(revision);
  }

  /** The share of the revisions from `first` to `last` in what a compaction frees, in bytes. */
  bytesBetween(first: number, last: number): number {
    return first > last ? 0 : this.#freedUpTo(last) - this.#freedUpTo(first - 1);
  }

  /** The lowest revision after which the changes have at most `bytes`; 0 if all have. */
  revisionLeaving(bytes: number): number {
    const wanted = this.#freedInAll - bytes;
    return wanted <= this.#freedByCompaction ? 0 : this.#revisionFreeing(wanted);
  }

  /** The lowest revision after which the changes up to `last` have at most `bytes`; 0 if all have that are not removed. */
  revisionHolding(bytes: number, last: number): number {
    const wanted = this.#freedUpTo(last) - bytes;
    return wanted <= this.#freedByRemoval ? 0 : this.#revisionFreeing(wanted);
  }

  #revisionFreeing(bytes: number): number {
    const isEnough = (at: number): boolean => (this.#freed[at] as number) >= bytes;
    return this.#revisions[firstPlace(this.#first, this.#freed.length - 1, isEnough)] ?? 0;
  }

  #freedUpTo(revision: number): number {
    const place = this.#placeAfter(revision);
    return place > this.#first ? (this.#freed[place - 1] as number) : this.#freedByRemoval;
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
    if (this.#sorted?.revision === this.oldestRevision) this.#sorted = null;
    this.#freedByRemoval = this.#freed[this.#first++] as number;
    if (this.#first > 1024 && this.#first * 2 > this.#changed.length) {
      this.#changed = this.#changed.slice(this.#first);
      this.#revisions = this.#revisions.slice(this.#first);
      this.#subs = this.#subs.slice(this.#first);
      this.#freed = this.#freed.slice(this.#first);
      this.#first = 0;
    }
  }

  /**
   * Reads the changes from `place` on, in order, up to revision `newest`: at least one if there is one, and then as many as
   * fit into `units` of work.
   */
  read(place: HistoryPosition, newest: number, work: WorkCounter, units: number): ChangesRead {
    const changes: HistoryChange[] = [];
    const end = work.total + units;
    for (let at = this.#placeFrom(place.revision, place.sub); ;) {
      const revision = this.#revisions[at] ?? Infinity;
      if (revision > newest) break;
      const sub = this.#subs[at] as number;
      const isStart = revision !== changes.at(-1)?.pair.modRevision;
      if (isStart && work.total >= end && changes.length > 0)
        return { changes, next: startOf(revision) };
      const isAlone = this.#revisions[at + 1] !== revision || this.#subs[at + 1] !== sub;
      const after = isAlone ? at + 1 : this.#placeFrom(revision, sub + 1);
      const from = revision === place.revision && sub === place.sub ? place.key : '';
      for (const item of this.#items(at, after, from)) {
        if (work.total >= end && changes.length > 0) {
          return { changes, next: { revision, sub, key: item.key } };
        }
        const change = changeOf(item, revision, sub);
        work.total += 1 + unitsOf(change.pair.value.length + (change.previous?.value.length ?? 0));
        work.total += Math.floor(item.key.length / BYTES_OF_UNIT);
        changes.push(change);
      }
      at = after;
    }
    return { changes, next: startOf(Math.max(place.revision, newest + 1)) };
  }

  /** The keys of the entries [at, after), which are one sub-revision, in order from `key` on. */
  *#items(at: number, after: number, key: string): Generator<Item> {
    const changed = after === at + 1 ? (this.#changed[at] as Changed) : this.#sort(at, after);
    if (!(changed instanceof KeyIndex)) {
      if (changed.key >= key) yield changed;
      return;
    }
    const walk = changed.walk(key, null);
    while (walk.value !== undefined) {
      yield walk.value;
      walk.advance();
    }
  }

  /** A tree is always alone in its sub-revision, so these entries are single keys. */
  #sort(at: number, after: number): KeyIndex<Item> {
    const [revision, sub] = [this.#revisions[at] as number, this.#subs[at] as number];
    if (this.#sorted?.revision === revision && this.#sorted.sub === sub) return this.#sorted.items;
    const items = new KeyIndex<Item>();
    for (const item of this.#changed.slice(at, after) as Item[]) items.set(item.key, item);
    if (items.size >= SORTED_KEPT_FROM) this.#sorted = { revision, sub, items };
    return items;
  }

  /** The place of the first change that is not before this revision and sub-revision. */
  #placeFrom(revision: number, sub: number): number {
    return firstPlace(this.#first, this.#revisions.length, (at) => {
      const other = this.#revisions[at] as number;
      return other === revision ? (this.#subs[at] as number) >= sub : other > revision;
    });
  }

  #placeAfter(revision: number): number {
    return placeAfter(this.#revisions, revision, this.#first);
  }
}

function changeOf(item: Item, revision: number, sub: number): HistoryChange {
  const at = item.placeOf(revision);
  const before = at > 0 ? item.versionAt(at - 1) : null;
  return { pair: item.versionAt(at), previous: before && isTombstone(before) ? null : before, sub };
}
