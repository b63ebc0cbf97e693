/**
 * Checks the structure of an operation before it is executed: no key is empty, transactions are not nested too deeply,
 * and no key changes twice. The history needs the last rule, because the history has one version of a key per revision.
 */
import { refused } from './refusal.js';
import { binarySearch, upperBound } from '../collections/binary-search.js';
import type { ByteString, KeyRange, Operation, Refused } from './types.js';
import { exclusiveEnd } from './data/key-range.js';
import { quoteKey } from './text/descriptions.js';

/** How deep transactions may be nested; by default, etcd allows 129. This also limits the recursion over operations. */
export const DEPTH_MAX = 192;

/** Checks an operation before it is written to the log. Returns why it is refused, or null. */
export function validateOperation(operation: Operation): Refused | null {
  return checkKeysAndDepth(operation, 1) ?? checkDuplicateKeys(operation);
}

export function isReadOnly(operation: Operation): boolean {
  if (operation.kind !== 'txn') return operation.kind === 'range';
  return operation.success.every(isReadOnly) && operation.failure.every(isReadOnly);
}

function checkKeysAndDepth(operation: Operation, depth: number): Refused | null {
  if (operation.kind !== 'txn')
    return operation.key === '' ? emptyKeyRefusal(operation.kind) : null;
  if (depth > DEPTH_MAX) {
    return refused('invalid', `transactions are nested more than ${DEPTH_MAX} deep; flatten them.`);
  }
  if (operation.compares.some(({ key }) => key === '')) return emptyKeyRefusal('compare');
  for (const step of [...operation.success, ...operation.failure]) {
    const problem = checkKeysAndDepth(step, depth + 1);
    if (problem !== null) return problem;
  }
  return null;
}

function emptyKeyRefusal(what: string): Refused {
  return refused('invalid', `the ${what} has an empty key; name one of at least one byte.`);
}

/**
 * The writes of one branch, including nested transactions. Each level of nesting compares these writes again. To make
 * that fast, a key is represented by its position in the sorted list of all keys that are put.
 */
interface Writes {
  /** The positions of the keys, in ascending order. */
  readonly puts: readonly number[];
  readonly deletes: readonly { readonly first: number; readonly end: number }[];
}

/** The position of a key that a branch changes twice. */
type DuplicatePosition = number;

/** A branch may put a key only once, and may not also delete it. The two branches are checked separately. */
function checkDuplicateKeys(operation: Operation): Refused | null {
  if (operation.kind !== 'txn') return null;
  const keys = collectPutKeys(operation, []).sort();
  for (const branch of [operation.success, operation.failure]) {
    const writes = collectWrites(branch, keys);
    if (typeof writes === 'number') return duplicateKeyRefusal(keys[writes] as ByteString);
  }
  return null;
}

function collectPutKeys(operation: Operation, keys: ByteString[]): ByteString[] {
  if (operation.kind === 'put') keys.push(operation.key);
  if (operation.kind !== 'txn') return keys;
  for (const step of [...operation.success, ...operation.failure]) collectPutKeys(step, keys);
  return keys;
}

/**
 * Like etcd's `checkIntervals`, this misses a put's conflict with an unbounded delete, or with a delete in a later
 * nested transaction. `checkDuplicateChanges` finds those cases at execution.
 */
function collectWrites(
  branch: readonly Operation[],
  keys: readonly ByteString[],
): Writes | DuplicatePosition {
  let puts: number[] = [];
  let deletes = branch
    .filter((step) => step.kind === 'delete')
    .filter(isBounded)
    .map((range) => findRange(range, keys))
    .filter(({ first, end }) => first < end);
  /** Adds positions to `puts`. Returns a position whose key is already put or deleted, if there is one. */
  const addPuts = (added: readonly number[]): number | undefined => {
    if (added.length === 0) return undefined;
    for (const { first, end } of deletes) {
      const position = added[upperBound(added, first - 1)]; // The lowest position that is at least `first`.
      if (position !== undefined && position < end) return position;
    }
    puts = merge(puts, added);
    return puts.find((position, at) => position === puts[at + 1]);
  };
  for (const step of branch) {
    if (step.kind !== 'txn') continue;
    const success = collectWrites(step.success, keys);
    if (typeof success === 'number') return success;
    const failure = collectWrites(step.failure, keys);
    if (typeof failure === 'number') return failure;
    // Both branches may put the same key, because only one of them runs. The filter counts such a key once.
    const duplicate = addPuts(
      merge(success.puts, failure.puts).filter((position, at, all) => position !== all[at + 1]),
    );
    if (duplicate !== undefined) return duplicate;
    deletes = deletes.concat(success.deletes, failure.deletes);
  }
  const directPuts = branch
    .filter((step) => step.kind === 'put')
    .map(({ key }) => findKey(key, keys));
  return addPuts(directPuts.sort(ascending)) ?? { puts, deletes };
}

const ascending = (a: number, b: number): number => a - b;

/** Merges two ascending lists. V8's sort does that in linear time. */
const merge = (a: readonly number[], b: readonly number[]): number[] => a.concat(b).sort(ascending);

/** Returns the positions [first, end) of the sorted keys that are in the range. */
function findRange(range: KeyRange, sorted: readonly ByteString[]): Writes['deletes'][number] {
  const end = exclusiveEnd(range);
  return {
    first: findKey(range.key, sorted),
    end: end === null ? sorted.length : findKey(end, sorted),
  };
}

/** Returns the position of the first sorted key that is not before `key`. */
function findKey(key: ByteString, sorted: readonly ByteString[]): number {
  return binarySearch(0, sorted.length, (at) => (sorted[at] as ByteString) >= key);
}

/** In etcd's API, the end '\0' means that the range has no upper bound. */
const isBounded = ({ end }: KeyRange): boolean => end !== '\0';

/**
 * Refuses the steps of the chosen branches if they would change a key twice. `exists` says whether a key exists before
 * the first step.
 */
export function checkDuplicateChanges(
  steps: readonly Operation[],
  exists: (key: ByteString) => boolean,
): Refused | null {
  if (!steps.some(({ kind }) => kind === 'delete')) return null;
  const stepByKey = new Map<ByteString, number>();
  for (const [index, step] of steps.entries())
    if (step.kind === 'put') stepByKey.set(step.key, index);
  const uncheckedKeys = [...stepByKey.keys()].sort();
  // Only the last delete of a key matters, so each key is looked at once.
  for (const [at, deletion] of [...steps.entries()].reverse()) {
    if (deletion.kind !== 'delete') continue;
    const { first, end } = findRange(deletion, uncheckedKeys);
    for (const key of uncheckedKeys.splice(first, end - first)) {
      // A delete before the put is allowed if the key does not exist, because that delete does not change the key.
      if ((stepByKey.get(key) as number) < at || exists(key)) return duplicateKeyRefusal(key);
    }
  }
  return null;
}

function duplicateKeyRefusal(key: ByteString): Refused {
  const message =
    `key ${quoteKey(key)} is put twice, or put and deleted, in one transaction; ` +
    'keep one change for each key.';
  return refused('duplicate-key', message);
}

export function addsData(operation: Operation): boolean {
  if (operation.kind !== 'txn') return operation.kind === 'put';
  return operation.success.some(addsData) || operation.failure.some(addsData);
}
