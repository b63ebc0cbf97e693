/** Checks of an operation that do not need the state. */
import { shownKey } from './byte-string.js';
import { inRange } from './keyspace.js';
import { refused } from './refusal.js';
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

/** The writes of one list of operations, with those of the transactions within it. */
interface Writes {
  readonly puts: Set<ByteString>;
  readonly deletes: KeyRange[];
}

/** A transaction may put a key only once, and may not also delete it. Only one of its two lists is executed. */
function clashOf(operation: Operation): Refused | null {
  if (operation.kind !== 'txn') return null;
  for (const list of [operation.success, operation.failure]) {
    const writes = writesOf(list);
    if (typeof writes === 'string') return changedTwice(writes);
  }
  return null;
}

/**
 * Returns the writes of the list, or a key that it changes twice. It finds the same as `checkIntervals` in etcd, which misses a
 * delete that has no end, and a delete in a later transaction of the list. `executionClash` finds these if they happen.
 */
function writesOf(list: readonly Operation[]): Writes | ByteString {
  const puts = new Set<ByteString>();
  const deletes: KeyRange[] = list.filter((step) => step.kind === 'delete').filter(hasEnd);
  /** Returns a key that is taken already, or null. */
  const take = (keys: readonly ByteString[]): ByteString | null => {
    for (const key of keys) {
      if (puts.has(key)) return key;
      puts.add(key);
    }
    if (deletes.length === 0) return null;
    const sorted = [...keys].sort();
    for (const range of deletes) {
      const key = sorted[placeOf(range.key, sorted)];
      if (key !== undefined && inRange(key, range)) return key;
    }
    return null;
  };
  for (const step of list) {
    if (step.kind !== 'txn') continue;
    const success = writesOf(step.success);
    if (typeof success === 'string') return success;
    const failure = writesOf(step.failure);
    if (typeof failure === 'string') return failure;
    const taken = take([...new Set([...success.puts, ...failure.puts])]);
    if (taken !== null) return taken;
    for (const range of [...success.deletes, ...failure.deletes]) deletes.push(range);
  }
  const own = list.filter((step) => step.kind === 'put').map(({ key }) => key);
  return take(own) ?? { puts, deletes };
}

/** The place of the first of the sorted keys that is not before `key`. Nested transactions may have 20,000 keys. */
function placeOf(key: ByteString, sorted: readonly ByteString[]): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as ByteString) < key) low = middle + 1;
    else high = middle;
  }
  return low;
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
    const first = placeOf(deletion.key, unseen);
    let end = first;
    while (end < unseen.length && inRange(unseen[end] as ByteString, deletion)) end += 1;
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
