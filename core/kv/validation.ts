/** Checks of an operation that do not need the state. */
import { shownKey } from './byte-string.js';
import { inRange } from './keyspace.js';
import { refused } from './refusal.js';
import type { ByteString, KeyRange, Operation, Refused, Txn } from './types.js';

/** How deep transactions may be nested. This also limits the recursion over operations. */
export const DEPTH_MAX = 128;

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

/** The writes of one list of operations. `owner` is the position in that list. */
interface Writes {
  readonly puts: { readonly key: ByteString; readonly owner: number }[];
  readonly deletes: { readonly range: KeyRange; readonly owner: number }[];
}

/**
 * A transaction may put a key only once, and may not also delete it, so that a key changes only once per revision. Two
 * deletes may overlap. Conflicts between `success` and `failure` are allowed, because only one of them is executed.
 * This is stricter than etcd, where a transaction may delete what an earlier transaction in the same list has put.
 */
function clashOf(operation: Operation): Refused | null {
  if (operation.kind !== 'txn') return null;
  const writes: Writes = { puts: [], deletes: [] };
  const key = gather(operation, writes, 0);
  if (key === null) return null;
  const message =
    `key ${shownKey(key)} is put twice, or put and deleted, in one transaction; ` +
    'keep one change for each key.';
  return refused('duplicate-key', message);
}

/**
 * Adds the writes of both branches to `writes`, under `owner`. Returns a key that one branch changes twice, or null.
 */
function gather(txn: Txn, writes: Writes, owner: number): ByteString | null {
  const puts = new Set<ByteString>();
  for (const branch of [txn.success, txn.failure]) {
    const own: Writes = { puts: [], deletes: [] };
    for (const [place, operation] of branch.entries()) {
      if (operation.kind === 'put') own.puts.push({ key: operation.key, owner: place });
      else if (operation.kind === 'delete') own.deletes.push({ range: operation, owner: place });
      else if (operation.kind === 'txn') {
        const clash = gather(operation, own, place);
        if (clash !== null) return clash;
      }
    }
    const clash = clashIn(own);
    if (clash !== null) return clash;
    for (const { key } of own.puts) puts.add(key);
    for (const { range } of own.deletes) writes.deletes.push({ range, owner });
  }
  for (const key of puts) writes.puts.push({ key, owner });
  return null;
}

/** Returns a key that two operations of the same list write, at least one of them with a put. Null if there is none. */
function clashIn({ puts, deletes }: Writes): ByteString | null {
  const owners = new Map<ByteString, number>();
  for (const { key, owner } of puts) {
    if (owners.has(key)) return key;
    owners.set(key, owner);
  }
  for (const { range, owner } of deletes) {
    for (const put of puts) {
      if (put.owner !== owner && inRange(put.key, range)) return put.key;
    }
  }
  return null;
}

/** Whether any branch has a put. */
export function addsData(operation: Operation): boolean {
  if (operation.kind !== 'txn') return operation.kind === 'put';
  return operation.success.some(addsData) || operation.failure.some(addsData);
}
