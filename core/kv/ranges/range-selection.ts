/**
 * Selects the pairs of a range that has filters or a sort order, for `AnswerReader` and `RangeCursor`. It filters,
 * sorts and then applies the limit, as etcd does (server/etcdserver/txn/range.go). Ties are sorted by key. So the order
 * is total, and one pair is enough to say where a response continues.
 */
import { copies } from '../../protobuf/index.js';
import { ItemHeap, type IsBefore } from './item-heap.js';
import { NEWEST, visibleVersion, type Keyspace } from '../data/keyspace.js';
import type { Handle } from '../data/slabs.js';
import { plainPair, type StoredPair } from '../data/stored-pair.js';
import { TARGET_FIELDS, type Pair, type Range } from '../types.js';
import type { Steps, WorkCounter } from '../work.js';
import { exclusiveEnd } from '../data/key-range.js';

/** How much is compared in one unit of work (`work.ts`). These are powers of two, so that fractions add up exactly. */
const NUMBERS_COMPARED_PER_UNIT = 16;
const PAIRS_COMPARED_PER_UNIT = 4;
const BYTES_COMPARED_PER_UNIT = 2048;

/** Returns false if the answer is simply the first pairs of the range, or has no pairs. */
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

/** Returns how many pairs from the start of the range can be in the response, or Infinity if all can. */
export function countCandidates(range: Range): number {
  if (range.countOnly) return 0;
  if (range.limit === 0) return Infinity;
  if (!needsSelection(range)) return range.limit;
  // etcd has this quirk: with a target but no order, it sorts only the first pairs by key, and one more.
  return range.sortOrder === undefined && !hasFilters(range) ? range.limit + 1 : Infinity;
}

/** Estimates the units of work for comparing each value once. Returns 0 unless the range is sorted by value. */
export function estimateValueSortWork(keyspace: Keyspace, range: Range, at: number): number {
  if (range.sortTarget !== 'value') return 0;
  const walk = keyspace.items(range.key, exclusiveEnd(range), at === NEWEST);
  let bytes = 0;
  let left = countCandidates(range);
  for (let item = walk.next(); item !== null && left > 0; item = walk.next()) {
    const pair = visibleVersion(item, at);
    if (pair === undefined) continue;
    bytes += pair.valueLength;
    left--;
  }
  return Math.floor(bytes / BYTES_COMPARED_PER_UNIT);
}

export interface SelectionQuery {
  /** The revision to read, or `NEWEST`. */
  readonly at: number;
  /** If this is set, only the pairs that sort after it are selected. */
  readonly after: StoredPair | undefined;
  /** The maximum number of items. The memory that a selection needs depends only on this. */
  readonly size: number;
}

export interface Selection {
  /** The items in the order of the response. */
  readonly items: readonly Handle[];
  /** Other pairs follow, but `size` left them out. */
  readonly more: boolean;
  /** The number of keys in the whole range, regardless of the filters. */
  readonly count: number;
}

/**
 * Finds the next items of the response, in one pass through the range. An item is a key with all its versions. Unless
 * `at` is `NEWEST`, the keyspace may change during a pause, as long as the versions at that revision stay.
 */
export function* select(keyspace: Keyspace, range: Range, query: SelectionQuery): Steps<Selection> {
  const { at, after, size } = query;
  const { counter } = keyspace;
  const heap = new ItemHeap(size, createComparator(keyspace, range, at), counter);
  const candidates = countCandidates(range);
  let count = 0;
  let matches = 0;
  let walk = keyspace.items(range.key, exclusiveEnd(range), at === NEWEST);
  for (let item = walk.next(); item !== null; item = walk.next()) {
    const pair = visibleVersion(item, at);
    if (pair !== undefined && count++ < candidates && passesFilters(pair, range)) {
      if (after === undefined || isBefore(range, after, pair, counter)) {
        matches++;
        heap.add(item.id, computeRank(range, pair, count));
      }
    }
    // The remaining keys would only be counted, and the index already has the count for the newest state.
    if (at === NEWEST && count >= candidates) break;
    if (counter.left > 0) continue;
    // A write during the pause invalidates the iterator, so a new one starts after this key.
    const next = `${item.key}\0`;
    yield;
    walk = keyspace.items(next, exclusiveEnd(range), at === NEWEST);
  }
  const items = yield* heap.sorted();
  return { items, more: matches > size, count: at === NEWEST ? keyspace.count(range) : count };
}

/** Returns the numeric sort key of a pair. `count` is its position in key order. Values have no such key: all get 0. */
function computeRank({ sortTarget }: Range, pair: Pair, count: number): number {
  if (sortTarget === undefined) return count;
  return sortTarget === 'value' ? 0 : pair[TARGET_FIELDS[sortTarget]];
}

/** Creates the comparison for the heap. It reads the pairs only if their ranks are equal. */
function createComparator(keyspace: Keyspace, range: Range, at: number): IsBefore {
  const { counter } = keyspace;
  const isDescending = range.sortOrder === 'descend';
  return (a, rankA, b, rankB) => {
    if (rankA === rankB) {
      return isBefore(range, selectedPair(keyspace, a, at), selectedPair(keyspace, b, at), counter);
    }
    counter.total += 1 / NUMBERS_COMPARED_PER_UNIT;
    return isDescending ? rankA > rankB : rankA < rankB;
  };
}

function isBefore(
  { sortTarget, sortOrder }: Range,
  a: StoredPair,
  b: StoredPair,
  work: WorkCounter,
): boolean {
  work.total += 1 / PAIRS_COMPARED_PER_UNIT;
  work.total += Math.floor(Math.min(a.keyLength, b.keyLength) / BYTES_COMPARED_PER_UNIT);
  let order: number;
  if (sortTarget === 'value') {
    work.total += Math.min(a.valueLength, b.valueLength) / BYTES_COMPARED_PER_UNIT;
    order = copies.compare(a.valueBytes, b.valueBytes);
  } else if (sortTarget === undefined) order = a.compareKey(b);
  else order = a[TARGET_FIELDS[sortTarget]] - b[TARGET_FIELDS[sortTarget]];
  if (order === 0) return a.compareKey(b) < 0;
  return sortOrder === 'descend' ? order > 0 : order < 0;
}

/** Returns the pair of a selected item at the revision of the query. */
export function selectedPair(keyspace: Keyspace, item: Handle, at: number): StoredPair {
  const pair = visibleVersion(keyspace.all.get(item), at);
  if (pair === undefined) throw new Error('a selected pair was removed before it was read.');
  return pair;
}

/** Removes the value if the range asks only for keys. */
export function applyKeysOnly(pair: Pair, { keysOnly }: Range): Pair {
  return keysOnly ? plainPair(pair, '') : pair;
}
