/**
 * Evaluates the compares of a transaction, which choose its branches, and limits their cost. Nothing here changes a
 * key: `execution.ts` executes the chosen branches. The generators yield when their budget is used up (`work.ts`).
 */
import { copies } from '../protobuf/index.js';
import { exclusiveEnd } from './data/key-range.js';
import { NEWEST, visibleVersion, type Keyspace } from './data/keyspace.js';
import type { StoredPair } from './data/stored-pair.js';
import { comparesTooExpensive } from './refusal.js';
import {
  TARGET_FIELDS,
  type Compare,
  type LeaseId,
  type Operation,
  type Refused,
} from './types.js';
import { unitsOf, type Steps, type WorkCounter } from './work.js';

/**
 * A transaction blocks all other writes. So a transaction is refused if its compares need more work than
 * `COMPARE_PASSES_MAX` scans of all data, plus `COMPARE_UNITS_BASE`. All replicas must agree, so changing these
 * constants needs a new protocol version.
 */
const COMPARE_PASSES_MAX = 4;
const COMPARE_UNITS_BASE = 2 ** 21;

/** Whether the compares of each transaction succeeded, in order. An outer transaction comes before its inner ones. */
export type Branches = readonly boolean[];

/** Returns the refusal for a write whose compares may need too much work, or null. */
export function checkCompareWork(operation: Operation, keyspace: Keyspace): Refused | null {
  const unitsOfPass = keyspace.size + unitsOf(keyspace.bytes);
  const unitsMax = COMPARE_UNITS_BASE + COMPARE_PASSES_MAX * unitsOfPass;
  const units = estimateCompareWork(operation, keyspace);
  return units > unitsMax ? comparesTooExpensive(COMPARE_PASSES_MAX) : null;
}

/**
 * Returns an upper bound for the work of the range compares, in any branches. The bound is the same on all replicas.
 */
function estimateCompareWork(operation: Operation, keyspace: Keyspace): number {
  if (operation.kind !== 'txn') return 0;
  const unitsOfList = (list: readonly Operation[]): number =>
    list.reduce((sum, each) => sum + estimateCompareWork(each, keyspace), 0);
  let units = Math.max(unitsOfList(operation.success), unitsOfList(operation.failure));

  for (const compare of operation.compares) {
    if (compare.end === null) continue;
    const keys = keyspace.count(compare);
    const bytes = compare.target === 'value' ? keys * compare.value.length : 0;
    units += keys + unitsOf(Math.min(bytes, keyspace.bytes));
  }
  return units;
}

/** Evaluates the compares before anything changes. Appends each transaction's outcome to `branches`. */
export function* chooseBranches(
  operation: Operation,
  keyspace: Keyspace,
  asOf = NEWEST,
  branches: boolean[] = [],
): Steps<Branches> {
  if (operation.kind !== 'txn') return branches;

  // `checkCompareWork` does not limit a read (`txn-cursor.ts`), so a read also pauses between its compares. A write
  // has passed that check, and pauses only while it scans a range.
  const isReadAtRevision = asOf !== NEWEST;
  let succeeded = true;
  for (const compare of operation.compares) {
    if (isReadAtRevision && keyspace.counter.left <= 0) yield;
    succeeded = yield* evaluateCompare(compare, keyspace, asOf);
    if (!succeeded) break;
  }
  branches.push(succeeded);

  for (const next of succeeded ? operation.success : operation.failure) {
    yield* chooseBranches(next, keyspace, asOf, branches);
  }
  return branches;
}

/** Evaluates one compare. As in etcd, a compare of a range must be true for each key in it. */
export function* evaluateCompare(
  compare: Compare,
  keyspace: Keyspace,
  asOf: number,
): Steps<boolean> {
  const { counter } = keyspace;
  if (compare.end === null)
    return matchesKey(compare, keyspace.getAsOf(compare.key, asOf), counter);

  // A seek in an empty range is work too.
  counter.total++;
  let walk = keyspace.iterate(compare.key, exclusiveEnd(compare), asOf === NEWEST);
  let isFound = false;
  for (let item = walk.next(); item !== null; item = walk.next()) {
    const pair = visibleVersion(item, asOf);
    if (pair !== undefined && !matchesPair(compare, pair, counter)) return false;
    isFound ||= pair !== undefined;
    if (counter.left > 0) continue;

    // A write during the pause of a read invalidates the iterator, so a new iterator starts after this key.
    const resumeKey = `${item.key}\0`;
    yield;
    walk = keyspace.iterate(resumeKey, exclusiveEnd(compare), asOf === NEWEST);
  }
  return isFound || matchesMissingKey(compare);
}

/** Evaluates the compare of a single key. `pair` is undefined if the key is missing. */
export function matchesKey(
  compare: Compare,
  pair: StoredPair | undefined,
  counter: WorkCounter,
): boolean {
  counter.total += 1 + unitsOf(compare.key.length);
  return pair === undefined ? matchesMissingKey(compare) : matchesPair(compare, pair, counter);
}

/** For a missing key, all numbers count as 0. A comparison with its value always fails. */
function matchesMissingKey(compare: Compare): boolean {
  return compare.target !== 'value' && compareValues(0, compare.number, compare.result);
}

function matchesPair(compare: Compare, pair: StoredPair, counter: WorkCounter): boolean {
  const { target, result } = compare;
  if (target !== 'value') return compareValues(pair[TARGET_FIELDS[target]], compare.number, result);

  counter.total += unitsOf(Math.min(pair.valueLength, compare.value.length));
  // One byte beyond the expected length decides the order, so the rest of a long value is not copied.
  const length = Math.min(pair.valueLength, compare.value.length + 1);
  return compareValues(copies.read(pair.valueBytes, 0, length), compare.value, result);
}

export function compareValues<T extends LeaseId | string>(
  actual: T,
  expected: T,
  result: Compare['result'],
): boolean {
  switch (result) {
    case 'equal':
      return actual === expected;
    case 'not-equal':
      return actual !== expected;
    case 'greater':
      return actual > expected;
    case 'less':
      return actual < expected;
  }
}
