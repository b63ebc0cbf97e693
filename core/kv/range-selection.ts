/**
 * Filters a range, sorts it, and cuts it at its limit, in this order, as etcd does (server/etcdserver/txn/range.go).
 * Pairs that are equal in the target of the sort are in ascending order of their keys. So the order is total, and a pair
 * is enough to say where an answer continues.
 */
import { BYTES_COMPARED_PER_UNIT, ItemHeap, unitsOfComparison } from './item-heap.js';
import type { Item } from './item.js';
import { endOf, versionIn, type Keyspace, type RangeQuery } from './keyspace.js';
import type { Pair, Range } from './types.js';
import type { Steps } from './work.js';

const FIELDS = {
  key: 'key',
  version: 'version',
  create: 'createRevision',
  mod: 'modRevision',
  value: 'value',
} as const;

/** False if the answer is simply the first pairs of the range, or has no pairs. */
export function needsSelection(range: Range): boolean {
  if (range.countOnly) return false;
  return range.sortTarget !== undefined || range.sortOrder === 'descend' || hasFilters(range);
}

function hasFilters(range: Range): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = range;
  return (minModRevision ?? maxModRevision ?? minCreateRevision ?? maxCreateRevision) !== undefined;
}

export function passesFilters({ modRevision, createRevision }: Pair, range: Range): boolean {
  return (
    modRevision >= (range.minModRevision ?? 0) &&
    modRevision <= (range.maxModRevision ?? Infinity) &&
    createRevision >= (range.minCreateRevision ?? 0) &&
    createRevision <= (range.maxCreateRevision ?? Infinity)
  );
}

/** How many pairs from the start of the range can be in the answer; Infinity: all. */
export function candidatesOf(range: Range): number {
  if (range.countOnly) return 0;
  if (range.limit === 0) return Infinity;
  if (!needsSelection(range)) return range.limit;
  // etcd has this quirk: with a target but no order, it sorts only the first pairs by key, and one more.
  return range.sortOrder === undefined && !hasFilters(range) ? range.limit + 1 : Infinity;
}

/** The work that it takes to compare each value once, if the range is sorted by value. It visits each candidate. */
export function unitsOfValues(keyspace: Keyspace, range: Range, at: number): number {
  if (range.sortTarget !== 'value') return 0;
  const walk = keyspace.items(range.key, endOf(range), at === 0);
  let bytes = 0;
  let left = candidatesOf(range);
  for (let item = walk.next(); item !== null && left > 0; item = walk.next()) {
    const pair = versionIn(item, at);
    if (pair === undefined) continue;
    bytes += pair.value.length;
    left--;
  }
  return Math.floor(bytes / BYTES_COMPARED_PER_UNIT);
}

export interface SelectionQuery {
  readonly at: RangeQuery['at'];
  /** Select only pairs that follow this one in the answer; undefined: from its start. */
  readonly after: Pair | undefined;
  /** The maximum number of items. The memory that a selection needs depends only on this. */
  readonly size: number;
}

export interface Selection {
  /** In the order of the answer. */
  readonly items: readonly Item[];
  /** Other pairs follow, but `size` left them out. */
  readonly more: boolean;
  /** The number of keys in the whole range, regardless of the filters. */
  readonly count: number;
}

/**
 * Finds the next items of the answer, in one pass through the range. If `at` is not 0, the keyspace may change while
 * it pauses, as long as the versions at that revision stay.
 */
export function* select(keyspace: Keyspace, range: Range, query: SelectionQuery): Steps<Selection> {
  const { at, after, size } = query;
  const { counter } = keyspace;
  const field = FIELDS[range.sortTarget ?? 'key'];
  const isDescending = range.sortOrder === 'descend';
  const follows = (pair: Pair, last: Pair): boolean => {
    const rank = pair[field];
    counter.total += unitsOfComparison(rank);
    if (rank === last[field]) return pair.key > last.key;
    return isDescending ? rank < last[field] : rank > last[field];
  };
  const heap = new ItemHeap(size, isDescending, counter);
  const candidates = candidatesOf(range);
  let count = 0;
  let matches = 0;
  let walk = keyspace.items(range.key, endOf(range), at === 0);
  for (let item = walk.next(); item !== null; item = walk.next()) {
    const pair = versionIn(item, at);
    if (pair !== undefined && count++ < candidates && passesFilters(pair, range)) {
      if (after === undefined || follows(pair, after)) {
        matches++;
        // The walk is in the order of the keys, and numbers are compared faster than keys.
        heap.add(item, field === 'key' ? count : pair[field]);
      }
    }
    // For the newest state, the tree knows the count.
    if (at === 0 && count >= candidates) break;
    if (counter.left > 0) continue;
    yield;
    walk = keyspace.items(`${item.key}\0`, endOf(range), at === 0);
  }
  const items = yield* heap.sorted();
  return { items, more: matches > size, count: at === 0 ? keyspace.count(range) : count };
}

/** The pair of a selected item as the answer shows it. `at`: as in the query. */
export function shownPair(item: Item, at: RangeQuery['at'], { keysOnly }: Range): Pair {
  const pair = versionIn(item, at);
  if (pair === undefined) throw new Error('a selected pair was removed before it was read.');
  return keysOnly ? { ...pair, value: '' } : pair;
}
