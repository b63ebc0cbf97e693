/** Builds the change log of a restored state, in slices. */
import type { ChangeLog } from './change-log.js';
import { Column } from './column.js';
import type { ItemWalk } from './item-walk.js';
import { isTombstone } from './item.js';
import { dataBytesOf } from './stored-pair.js';
import type { Steps, WorkCounter } from '../work.js';

/** The number of different digits in one pass of the sort. */
const RADIX = 2048;
/** A power of two, so that fractions of units add up exactly. */
const SORTED_PER_UNIT = 16;

/** The changes in the order of their keys. */
class Changes {
  readonly items = new Column();
  readonly revisions = new Column();
  readonly subs = new Column();
  /** Twice the size of the pair before, in bytes; plus 1 for a deletion. */
  readonly details = new Column();
}

/** Adds the changes from the revision `compacted` on, in the order of the history. `items` are all keys with their versions. */
export function* restoreChanges(
  log: ChangeLog,
  compacted: number,
  items: ItemWalk,
  work: WorkCounter,
): Steps<void> {
  const changes = yield* collected(compacted, items, work);
  const bySub = yield* sortedBy(changes.subs, null, work);
  const order = yield* sortedBy(changes.revisions, bySub, work);
  for (let place = 0; place < changes.items.length; place++) {
    if (work.left <= 0) yield;
    work.total++;
    const at = order?.[place] ?? place;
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

function* collected(compacted: number, items: ItemWalk, work: WorkCounter): Steps<Changes> {
  const changes = new Changes();
  for (let item = items.next(); item !== null; item = items.next()) {
    if (work.left <= 0) yield;
    // A fast path: most keys have not changed since the compaction.
    if (item.changedAt < compacted) continue;
    let superseded = 0;
    for (let at = 0, { count } = item; at < count; at++) {
      if (work.left <= 0) yield;
      work.total++;
      const change = item.versionAt(at);
      if (change.modRevision >= compacted) {
        changes.items.push(item.id);
        changes.revisions.push(change.modRevision);
        changes.subs.push(item.subAt(at));
        changes.details.push(2 * superseded + Number(isTombstone(change)));
      }
      superseded = isTombstone(change) ? 0 : dataBytesOf(change);
    }
  }
  return changes;
}

/** Positions in a column; null: all of them, in ascending order. */
type Order = Uint32Array | null;

/** Sorts the positions by their numbers, which are integers from 0 on. It is a radix sort, so it is stable, and can pause anywhere. */
function* sortedBy(numbers: Column, given: Order, work: WorkCounter): Steps<Order> {
  const { length } = numbers;
  let order = given;
  for (let scale = 1, hasHigherDigits = true; hasHigherDigits; scale *= RADIX) {
    const starts = new Uint32Array(RADIX + 1);
    hasHigherDigits = false;
    for (let at = 0; at < length; at++) {
      if (work.left <= 0) yield;
      work.total += 1 / SORTED_PER_UNIT;
      const rest = numbers.get(at) / scale;
      (starts[(rest & (RADIX - 1)) + 1] as number)++;
      hasHigherDigits ||= rest >= RADIX;
    }
    // All have the same digit.
    if (starts.includes(length)) continue;
    for (let digit = 1; digit < RADIX; digit++)
      (starts[digit] as number) += starts[digit - 1] as number;
    const sorted = new Uint32Array(length);
    for (let place = 0; place < length; place++) {
      if (work.left <= 0) yield;
      work.total += 1 / SORTED_PER_UNIT;
      const at = order?.[place] ?? place;
      sorted[(starts[(numbers.get(at) / scale) & (RADIX - 1)] as number)++] = at;
    }
    order = sorted;
  }
  return order;
}
