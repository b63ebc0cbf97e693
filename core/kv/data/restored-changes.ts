/**
 * Rebuilds the `ChangeLog` when a `Keyspace` is restored. A snapshot lists the versions by key, and the change log
 * needs them by revision. There may be millions, so they are sorted in slices, outside the JavaScript heap.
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

/** The changes in the order of their keys. */
class Changes {
  readonly items = new Column();
  readonly revisions = new Column();
  readonly subs = new Column();
  /** Two values in one number, to save memory: twice the size of the previous pair in bytes, plus 1 for a deletion. */
  readonly details = new Column();
}

/** Adds the changes from the revision `compacted` on to `log`. `items` are all keys with their versions. */
export function* restoreChanges(
  log: ChangeLog,
  compacted: number,
  items: ItemIterator,
  work: WorkCounter,
): Steps<void> {
  const changes = yield* collectChanges(compacted, items, work);
  // The sort is stable. So these two sorts order the changes by revision, then by sub-revision, then by key.
  const bySub = yield* radixSort(changes.subs, null, work);
  const order = yield* radixSort(changes.revisions, bySub, work);
  for (let position = 0; position < changes.items.length; position++) {
    if (work.left <= 0) yield;
    work.total++;
    const at = order?.[position] ?? position;
    const [item, revision, sub] = [
      changes.items.get(at),
      changes.revisions.get(at),
      changes.subs.get(at),
    ];
    const details = changes.details.get(at);
    if (details % 2 === 1) log.addDeletion(item, revision, sub, details >>> 1);
    else log.addPut(item, revision, sub, details >>> 1);
  }
}

function* collectChanges(
  compacted: number,
  items: ItemIterator,
  work: WorkCounter,
): Steps<Changes> {
  const changes = new Changes();
  for (let item = items.next(); item !== null; item = items.next()) {
    if (work.left <= 0) yield;
    // A fast path: most keys have not changed since the compaction.
    if (item.changedAt < compacted) continue;
    let previousBytes = 0;
    for (let at = 0, { count } = item; at < count; at++) {
      if (work.left <= 0) yield;
      work.total++;
      const change = item.versionAt(at);
      if (change.modRevision >= compacted) {
        changes.items.push(item.id);
        changes.revisions.push(change.modRevision);
        changes.subs.push(item.subAt(at));
        changes.details.push(2 * previousBytes + Number(isTombstone(change)));
      }
      previousBytes = isTombstone(change) ? 0 : dataBytesOf(change);
    }
  }
  return changes;
}

/** A permutation of the positions in a column. Null stands for the unchanged order. */
type Order = Uint32Array | null;

/** Sorts the positions by their numbers, which are non-negative integers. Equal numbers keep the `given` order. */
function* radixSort(numbers: Column, given: Order, work: WorkCounter): Steps<Order> {
  const { length } = numbers;
  let order = given;
  for (let scale = 1, hasHigherDigits = true; hasHigherDigits; scale *= RADIX) {
    // `starts[d + 1]` first counts the digit d. Prefix sums then make `starts[d]` the next output position for d.
    const starts = new Uint32Array(RADIX + 1);
    hasHigherDigits = false;
    for (let at = 0; at < length; at++) {
      if (work.left <= 0) yield;
      work.total += 1 / SORTED_PER_UNIT;
      const rest = numbers.get(at) / scale;
      (starts[(rest & (RADIX - 1)) + 1] as number)++;
      hasHigherDigits ||= rest >= RADIX;
    }
    // If all numbers have the same digit, this pass would change nothing.
    if (starts.includes(length)) continue;
    for (let digit = 1; digit < RADIX; digit++)
      (starts[digit] as number) += starts[digit - 1] as number;
    const sorted = new Uint32Array(length);
    for (let position = 0; position < length; position++) {
      if (work.left <= 0) yield;
      work.total += 1 / SORTED_PER_UNIT;
      const at = order?.[position] ?? position;
      sorted[(starts[(numbers.get(at) / scale) & (RADIX - 1)] as number)++] = at;
    }
    order = sorted;
  }
  return order;
}
