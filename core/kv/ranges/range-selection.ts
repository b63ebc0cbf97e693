/**
 * Filters a range, sorts it, and cuts it at its limit, in this order, as etcd does (server/etcdserver/txn/range.go).
 * Pairs that are equal in the target of the sort are in ascending order of their keys. So the order is total, and a pair
 * is enough to say where an answer continues.
 */
import { copies } from '../../protobuf/index.js';
import { ItemHeap, type IsBefore } from './item-heap.js';
import { endOf, versionIn, type Keyspace } from '../data/keyspace.js';
import type { Handle } from '../data/slabs.js';
import { plainPair, type StoredPair } from '../data/stored-pair.js';
import type { Pair, Range } from '../types.js';
import type { Steps, WorkCounter } from '../work.js';

const NUMBERS = { version: 'version', create: 'createRevision', mod: 'modRevision' } as const;

/** The work of comparisons. Powers of two, so that fractions of units add up exactly. */
const NUMBERS_COMPARED_PER_UNIT = 16;
const PAIRS_COMPARED_PER_UNIT = 4;
const BYTES_COMPARED_PER_UNIT = 2048;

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
    bytes += pair.valueLength;
    left--;
  }
  return Math.floor(bytes / BYTES_COMPARED_PER_UNIT);
}

export interface SelectionQuery {
  readonly at: number;
  /** Select only pairs that follow this one in the answer; undefined: from its start. */
  readonly after: StoredPair | undefined;
  /** The maximum number of items. The memory that a selection needs depends only on this. */
  readonly size: number;
}

export interface Selection {
  /** In the order of the answer. */
  readonly items: readonly Handle[];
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
  const heap = new ItemHeap(size, orderOf(keyspace, range, at), counter);
  const candidates = candidatesOf(range);
  let count = 0;
  let matches = 0;
  let walk = keyspace.items(range.key, endOf(range), at === 0);
  for (let item = walk.next(); item !== null; item = walk.next()) {
    const pair = versionIn(item, at);
    if (pair !== undefined && count++ < candidates && passesFilters(pair, range)) {
      if (after === undefined || isBefore(range, after, pair, counter)) {
        matches++;
        heap.add(item.id, rankOf(range, pair, count));
      }
    }
    // For the newest state, the tree knows the count.
    if (at === 0 && count >= candidates) break;
    if (counter.left > 0) continue;
    // The item may be gone after the pause.
    const next = `${item.key}\0`;
    yield;
    walk = keyspace.items(next, endOf(range), at === 0);
  }
  const items = yield* heap.sorted();
  return { items, more: matches > size, count: at === 0 ? keyspace.count(range) : count };
}

/** `count`: the position of the pair in the order of the keys. Values have no rank. */
function rankOf({ sortTarget }: Range, pair: Pair, count: number): number {
  if (sortTarget === undefined) return count;
  return sortTarget === 'value' ? 0 : pair[NUMBERS[sortTarget]];
}

/** Reads the pairs only if their ranks are equal. */
function orderOf(keyspace: Keyspace, range: Range, at: number): IsBefore {
  const { counter } = keyspace;
  const isDescending = range.sortOrder === 'descend';
  return (one, rank, other, otherRank) => {
    if (rank === otherRank) {
      return isBefore(
        range,
        selectedPair(keyspace, one, at),
        selectedPair(keyspace, other, at),
        counter,
      );
    }
    counter.total += 1 / NUMBERS_COMPARED_PER_UNIT;
    return isDescending ? rank > otherRank : rank < otherRank;
  };
}

function isBefore(
  { sortTarget, sortOrder }: Range,
  one: StoredPair,
  other: StoredPair,
  work: WorkCounter,
): boolean {
  work.total += 1 / PAIRS_COMPARED_PER_UNIT;
  work.total += Math.floor(Math.min(one.keyLength, other.keyLength) / BYTES_COMPARED_PER_UNIT);
  let order: number;
  if (sortTarget === 'value') {
    work.total += Math.min(one.valueLength, other.valueLength) / BYTES_COMPARED_PER_UNIT;
    order = copies.compare(one.valueBytes, other.valueBytes);
  } else if (sortTarget === undefined) order = one.compareKey(other);
  else order = one[NUMBERS[sortTarget]] - other[NUMBERS[sortTarget]];
  if (order === 0) return one.compareKey(other) < 0;
  return sortOrder === 'descend' ? order > 0 : order < 0;
}

/** The pair of a selected item. `at`: as in the query. */
export function selectedPair(keyspace: Keyspace, item: Handle, at: number): StoredPair {
  const pair = versionIn(keyspace.all.get(item), at);
  if (pair === undefined) throw new Error('a selected pair was removed before it was read.');
  return pair;
}

/** The pair as the answer shows it. */
export function shownPair(pair: Pair, { keysOnly }: Range): Pair {
  return keysOnly ? plainPair(pair, '') : pair;
}
