/** Collects and sorts the history of a restored state, in slices. */
import { isTombstone, type Item } from './item.js';
import type { Steps, WorkCounter } from './work.js';

export interface RestoredChange {
  readonly item: Item;
  readonly revision: number;
  readonly sub: number;
  readonly isDeletion: boolean;
  /** The size of the pair before, in bytes; 0 if the key did not exist. */
  readonly superseded: number;
}

const SORTED_AT_ONCE = 32;

/** The changes from the revision `compacted` on, in the order of the history. `items` are all keys with their versions. */
export function* changesFrom(
  compacted: number,
  items: { next(): Item | null },
  work: WorkCounter,
): Steps<readonly RestoredChange[]> {
  const changes: RestoredChange[] = [];
  for (let item = items.next(); item !== null; item = items.next()) {
    if (work.left <= 0) yield;
    // A fast path: most keys have not changed since the compaction.
    if (item.changedAt < compacted) continue;
    for (let at = 0; at < item.count; at++) {
      if (work.left <= 0) yield;
      work.total++;
      const change = item.versionAt(at);
      if (change.modRevision < compacted) continue;
      const before = at === 0 ? undefined : item.versionAt(at - 1);
      const existed = before !== undefined && !isTombstone(before);
      const superseded = existed ? before.key.length + before.value.length : 0;
      changes.push({
        item,
        revision: change.modRevision,
        sub: item.subAt(at),
        isDeletion: isTombstone(change),
        superseded,
      });
    }
  }
  return yield* sorted(changes, 0, changes.length, work);
}

const compare = (a: RestoredChange, b: RestoredChange): number =>
  a.revision - b.revision || a.sub - b.sub;

/** Sorts the changes [from, to) with a merge sort, because it can pause. The sort is stable. */
function* sorted(
  changes: readonly RestoredChange[],
  from: number,
  to: number,
  work: WorkCounter,
): Steps<readonly RestoredChange[]> {
  if (to - from <= SORTED_AT_ONCE) {
    if (work.left <= 0) yield;
    work.total += to - from;
    return changes.slice(from, to).sort(compare);
  }
  const middle = (from + to) >>> 1;
  const left = yield* sorted(changes, from, middle, work);
  const right = yield* sorted(changes, middle, to, work);
  const merged: RestoredChange[] = [];
  for (let l = 0, r = 0; merged.length < to - from;) {
    if (work.left <= 0) yield;
    work.total++;
    const first = left[l];
    const second = right[r];
    const takesLeft = second === undefined || (first !== undefined && compare(first, second) <= 0);
    merged.push((takesLeft ? left[l++] : right[r++]) as RestoredChange);
  }
  return merged;
}
