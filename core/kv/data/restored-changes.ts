/**
 * Rebuilds the `ChangeLog` when a `Keyspace` is restored. A snapshot lists the versions by key, and the change log
 * needs them by revision. There may be millions of versions, so they are sorted outside the JavaScript heap, and the
 * generators yield when their budget of work is used up.
 */
import type { ChangeLog } from './change-log.js';
import { Column } from './column.js';
import type { ItemIterator } from './item-iterator.js';
import { isTombstone } from './item.js';
import { dataBytesOf } from './stored-pair.js';
import type { Steps, WorkCounter } from '../work.js';

/** The number of different digits in one pass of the sort. */
const RADIX = 2048;
/** One unit of work (`work.ts`) sorts this many numbers. It is a power of two, so that fractions add up exactly. */
const SORTED_PER_UNIT = 16;

/** Parallel arrays with one element per change, in key order. `subs` orders the changes within a revision. */
class ChangeColumns {
  readonly items = new Column();
  readonly revisions = new Column();
  readonly subs = new Column();
  /** Two values in one number, to save memory: twice the size of the previous pair in bytes, plus 1 for a deletion. */
  readonly packedSizes = new Column();
}

/** Adds the changes from the revision `compacted` on to `log`. `items` are all keys with their versions. */
export function* restoreChanges(
  log: ChangeLog,
  compacted: number,
  items: ItemIterator,
  counter: WorkCounter,
): Steps<void> {
  const changes = yield* collectChanges(compacted, items, counter);
  // The sort is stable. So these two sorts order the changes by revision, then by sub-revision, then by key.
  const bySub = yield* radixSort(changes.subs, null, counter);
  const order = yield* radixSort(changes.revisions, bySub, counter);
  for (let position = 0; position < changes.items.length; position++) {
    if (counter.left <= 0) yield;
    counter.total++;
    const at = order?.[position] ?? position;
    const item = changes.items.get(at);
    const revision = changes.revisions.get(at);
    const sub = changes.subs.get(at);
    const packed = changes.packedSizes.get(at);
    if (packed % 2 === 1) log.addDeletion(item, revision, sub, packed >>> 1);
    else log.addPut(item, revision, sub, packed >>> 1);
  }
}

function* collectChanges(
  compacted: number,
  items: ItemIterator,
  counter: WorkCounter,
): Steps<ChangeColumns> {
  const changes = new ChangeColumns();
  for (let item = items.next(); item !== null; item = items.next()) {
    if (counter.left <= 0) yield;
    // A fast path: most keys have not changed since the compaction.
    if (item.changedAt < compacted) continue;
    let previousBytes = 0;
    for (let at = 0, { versionCount: count } = item; at < count; at++) {
      if (counter.left <= 0) yield;
      counter.total++;
      const change = item.versionAt(at);
      if (change.modRevision >= compacted) {
        changes.items.push(item.id);
        changes.revisions.push(change.modRevision);
        changes.subs.push(item.subAt(at));
        changes.packedSizes.push(2 * previousBytes + Number(isTombstone(change)));
      }
      previousBytes = isTombstone(change) ? 0 : dataBytesOf(change);
    }
  }
  return changes;
}

/** A permutation of the positions in a column. Null stands for the unchanged order. */
type Order = Uint32Array | null;

/** Sorts the positions by their numbers, which are non-negative integers. Equal numbers keep `initialOrder`. */
function* radixSort(numbers: Column, initialOrder: Order, counter: WorkCounter): Steps<Order> {
  const { length } = numbers;
  let order = initialOrder;
  for (let scale = 1, hasHigherDigits = true; hasHigherDigits; scale *= RADIX) {
    // `starts[d + 1]` first counts the digit d. Prefix sums then make `starts[d]` the next output position for d.
    const starts = new Uint32Array(RADIX + 1);
    hasHigherDigits = false;
    for (let at = 0; at < length; at++) {
      if (counter.left <= 0) yield;
      counter.total += 1 / SORTED_PER_UNIT;
      const shifted = numbers.get(at) / scale; // `>>>` would fail above 32 bits. `&` drops the fraction.
      (starts[(shifted & (RADIX - 1)) + 1] as number)++;
      hasHigherDigits ||= shifted >= RADIX;
    }
    // If all numbers have the same digit, this pass would change nothing.
    if (starts.includes(length)) continue;
    for (let digit = 1; digit < RADIX; digit++)
      (starts[digit] as number) += starts[digit - 1] as number;
    const sorted = new Uint32Array(length);
    for (let position = 0; position < length; position++) {
      if (counter.left <= 0) yield;
      counter.total += 1 / SORTED_PER_UNIT;
      const at = order?.[position] ?? position;
      sorted[(starts[(numbers.get(at) / scale) & (RADIX - 1)] as number)++] = at;
    }
    order = sorted;
  }
  return order;
}
