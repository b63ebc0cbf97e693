/** Checks of an operation that do not need the state. */
import { shownKey } from './text/conversions.js';
import { endOf } from './data/keyspace.js';
import { refused } from './refusal.js';
import { firstPlace, placeAfter } from '../collections/binary-search.js';
import type { ByteString, KeyRange, Operation, Refused } from './types.js';

/** How deep transactions may be nested; by default, etcd allows 129. This also limits the recursion over operations. */
export const DEPTH_MAX = 192;

/** Checks an operation before it is written to the log. Returns why it is refused, or null. */
export function problemOf(operation: Operation): Refused | null {
  return problemAt(operation, 1) ?? clashOf(operation);
}

/** True if the operation never changes the state. */
export function isReadOnly(operation: Operation): boolean {
  switch (operation.kind) {
    case 'range':
      return true;
    case 'put':
    case 'delete':
      return false;
    case 'txn':
      return operation.success.every(isReadOnly) && operation.failure.every(isReadOnly);
  }
}

function problemAt(operation: Operation, depth: number): Refused | null {
  if (operation.kind !== 'txn') return operation.key === '' ? noKey(operation.kind) : null;
  if (depth > DEPTH_MAX) {
    return refused('invalid', `transactions are nested more than ${DEPTH_MAX} deep; flatten them.`);
  }
  for (const compare of operation.compares) {
    if (compare.key === '') return noKey('compare');
  }
  return problemIn(operation.success, depth + 1) ?? problemIn(operation.failure, depth + 1);
}

function problemIn(operations: readonly Operation[], depth: number): Refused | null {
  for (const operation of operations) {
    const problem = problemAt(operation, depth);
    if (problem !== null) return problem;
  }
  return null;
}

function noKey(what: string): Refused {
  return refused('invalid', `the ${what} has an empty key; name one of at least one byte.`);
}

/**
 * The writes of one list of operations, with those of the transactions within it. Each level of nesting looks at them again. So a
 * key is only a number here: its place among all keys that are put.
 */
interface Writes {
  /** Ascending. */
  readonly puts: readonly number[];
  readonly deletes: readonly { readonly first: number; readonly end: number }[];
}

/** A transaction may put a key only once, and may not also delete it. Only one of its two lists is executed. */
function clashOf(operation: Operation): Refused | null {
  if (operation.kind !== 'txn') return null;
  const keys = putKeys(operation, []).sort();
  for (const list of [operation.success, operation.failure]) {
    const writes = writesOf(list, keys);
    if (typeof writes === 'number') return changedTwice(keys[writes] as ByteString);
  }
  return null;
}

function putKeys(operation: Operation, keys: ByteString[]): ByteString[] {
  if (operation.kind === 'put') keys.push(operation.key);
  if (operation.kind !== 'txn') return keys;
  for (const step of [...operation.success, ...operation.failure]) putKeys(step, keys);
  return keys;
}

/**
 * Returns the writes of the list, or a key that it changes twice. It finds the same as `checkIntervals` in etcd, which misses a
 * delete that has no end, and a delete in a later transaction of the list. `executionClash` finds these if they happen.
 */
function writesOf(list: readonly Operation[], keys: readonly ByteString[]): Writes | number {
  let puts: number[] = [];
  let deletes = list
    .filter((step) => step.kind === 'delete')
    .filter(hasEnd)
    .map((range) => placesIn(range, keys))
    .filter(({ first, end }) => first < end);
  /** Returns a key that is taken already. */
  const take = (added: readonly number[]): number | undefined => {
    if (added.length === 0) return undefined;
    for (const { first, end } of deletes) {
      const key = added[placeAfter(added, first - 1)];
      if (key !== undefined && key < end) return key;
    }
    puts = merged(puts, added);
    return puts.find((key, at) => key === puts[at + 1]);
  };
  for (const step of list) {
    if (step.kind !== 'txn') continue;
    const success = writesOf(step.success, keys);
    if (typeof success === 'number') return success;
    const failure = writesOf(step.failure, keys);
    if (typeof failure === 'number') return failure;
    const taken = take(
      merged(success.puts, failure.puts).filter((key, at, all) => key !== all[at + 1]),
    );
    if (taken !== undefined) return taken;
    deletes = deletes.concat(success.deletes, failure.deletes);
  }
  const own = list.filter((step) => step.kind === 'put').map(({ key }) => placeOf(key, keys));
  return take(own.sort(ascending)) ?? { puts, deletes };
}

const ascending = (one: number, other: number): number => one - other;

/** V8 sorts two ascending lists in linear time. */
const merged = (one: readonly number[], other: readonly number[]): number[] =>
  one.concat(other).sort(ascending);

/** The places of those sorted keys that are in the range. It has none if `end` is not above `first`. */
function placesIn(range: KeyRange, sorted: readonly ByteString[]): Writes['deletes'][number] {
  const end = endOf(range);
  return {
    first: placeOf(range.key, sorted),
    end: end === null ? sorted.length : placeOf(end, sorted),
  };
}

/** The place of the first of the sorted keys that is not before `key`. Nested transactions may have 20,000 keys. */
function placeOf(key: ByteString, sorted: readonly ByteString[]): number {
  return firstPlace(0, sorted.length, (at) => (sorted[at] as ByteString) >= key);
}

const hasEnd = ({ end }: KeyRange): boolean => end !== '\0';

/**
 * Refuses steps that would really change a key twice, because the history has one version of a key for each revision. `exists`: before
 * the first step.
 */
export function executionClash(
  steps: readonly Operation[],
  exists: (key: ByteString) => boolean,
): Refused | null {
  if (!steps.some(({ kind }) => kind === 'delete')) return null;
  const places = new Map<ByteString, number>();
  for (const [place, step] of steps.entries()) if (step.kind === 'put') places.set(step.key, place);
  const unseen = [...places.keys()].sort();
  // Only the last delete of a key matters, so each key is looked at once.
  for (const [at, deletion] of [...steps.entries()].reverse()) {
    if (deletion.kind !== 'delete') continue;
    const { first, end } = placesIn(deletion, unseen);
    for (const key of unseen.splice(first, end - first)) {
      if ((places.get(key) as number) < at || exists(key)) return changedTwice(key);
    }
  }
  return null;
}

function changedTwice(key: ByteString): Refused {
  const message =
    `key ${shownKey(key)} is put twice, or put and deleted, in one transaction; ` +
    'keep one change for each key.';
  return refused('duplicate-key', message);
}

/** Whether any branch has a put. */
export function addsData(operation: Operation): boolean {
  if (operation.kind !== 'txn') return operation.kind === 'put';
  return operation.success.some(addsData) || operation.failure.some(addsData);
}
