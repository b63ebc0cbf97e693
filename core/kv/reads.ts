/**
 * Executes ranges and read-only transactions for `Store.read`, without a log entry. Such a read never pauses, so it
 * blocks the node. Therefore a transaction has three limits:
 *
 * 1. If its compares cover more than `TXN_READ_KEYS_MAX` keys, the transaction is long (`Store.isLong`). The node reads
 *    it with a `TxnCursor` instead.
 * 2. If its compares and ranges together visit more keys than that, the result has the chosen branches, but no pairs.
 * 3. If its ranges exceed the size or the work that `AnswerReader` allows, the result omits the pairs that do not fit.
 *
 * In these cases, the result has the flag `pairsOmitted`. The client or the proxy then fetches the omitted pairs with
 * separate ranges. A range outside a transaction has no limit here: the node reads a long range with a `RangeCursor`.
 */
import type { Operation, OperationResult, Refused, Range } from './types.js';
import type { State } from './state.js';
import { validateOperation, isReadOnly } from './validation.js';
import { writeSentAsRead } from './refusal.js';
import { READ_BYTES_MAX, TXN_READ_KEYS_MAX, rangeResult } from './ranges/answer-reader.js';
import { finish, unitsOf } from './work.js';
import { chooseBranches } from './compares.js';
import {
  listChosenOperations,
  checkOperations,
  Execution,
  perform,
  type SimpleOperation,
} from './execution.js';
import { buildOutline } from './sessions/outline.js';
import { NEWEST, type Keyspace } from './data/keyspace.js';
import { passesFilters, countCandidates, estimateValueSortWork } from './ranges/range-selection.js';

/** `asOf`, the revision to read, is `NEWEST`, or the last complete revision while a log entry is partly applied. */
export function executeRead(
  operation: Operation,
  state: State,
  asOf: number,
): OperationResult | Refused {
  const { keyspace } = state;
  if (operation.kind === 'range' && operation.end === null && operation.revision === NEWEST) {
    // An empty key continues to the validation, which refuses it.
    if (operation.key !== '') return readKey(operation, keyspace, asOf);
  }
  const invalid = validateOperation(operation);
  if (invalid !== null) return invalid;
  if (!isReadOnly(operation)) return writeSentAsRead(operation.kind);
  const comparedKeys = countComparedKeys(operation, keyspace);

  // An unlimited work budget keeps the generators below from pausing.
  keyspace.counter.beginSlice(Infinity);
  const branches = finish(chooseBranches(operation, keyspace, asOf));
  const chosen = listChosenOperations(operation, branches);
  const refusal = checkOperations(chosen, state);
  if (refusal !== null) return refusal;
  if (
    operation.kind === 'txn' &&
    !visitsAtMost(TXN_READ_KEYS_MAX - comparedKeys, chosen, keyspace, asOf)
  ) {
    // Limit 2. An outline is a result without pairs. The outline can't be null, because `branches` come from this
    // operation.
    return buildOutline(operation, { revision: keyspace.revision, branches }) as OperationResult;
  }
  // Limit 3. The node can send the response to a single range in parts, so only transactions are limited.
  const bytesMax = operation.kind === 'range' ? Infinity : READ_BYTES_MAX;
  const execution = new Execution(state, asOf, bytesMax);
  const result = finish(perform(operation, branches[Symbol.iterator](), execution));
  return execution.hasOmittedPairs ? { ...result, pairsOmitted: true } : result;
}

/** This is a fast path for the most frequent read: one key at the newest revision. */
function readKey(range: Range, keyspace: Keyspace, asOf: number): OperationResult {
  const { revision } = keyspace;
  const pair = keyspace.getAsOf(range.key, asOf);
  keyspace.counter.total++;
  if (pair === undefined) return rangeResult(range, [], 0, revision);
  if (passesFilters(pair, range)) return rangeResult(range, [pair], 1, revision);
  // As in etcd, `count` includes a key that the filters exclude.
  return { kind: 'range', revision, pairs: [], more: false, count: 1 };
}

/**
 * Counts the keys in the compares of a transaction, and of the nested transactions in both its branches. A long value
 * counts as several keys. Counting is work too, so the counting stops above `keysMax`.
 */
export function countComparedKeys(
  operation: Operation,
  keyspace: Keyspace,
  keysMax = TXN_READ_KEYS_MAX,
): number {
  if (operation.kind !== 'txn') return 0;
  let keys = 0;
  for (const compare of operation.compares) {
    if (keys > keysMax) return keys;
    const weight =
      compare.target === 'value' && compare.end !== null ? unitsOf(compare.value.length) || 1 : 1;
    keys += Math.max(1, weight * keyspace.countWithDeleted(compare));
  }
  for (const step of [...operation.success, ...operation.failure])
    keys += countComparedKeys(step, keyspace, keysMax - keys);
  return keys;
}

function visitsAtMost(
  keysMax: number,
  operations: readonly SimpleOperation[],
  keyspace: Keyspace,
  asOf: number,
): boolean {
  let keysLeft = keysMax;
  for (const operation of operations) {
    if (operation.kind === 'range' && keysLeft >= 0)
      keysLeft -= countVisitedKeys(operation, keyspace, asOf, keysLeft);
  }
  return keysLeft >= 0;
}

/**
 * Estimates the work of a range, in visited keys. In a sort by value, a large value counts as several keys. Measuring
 * the values is work too, so that step is skipped if the number of keys alone exceeds `keysMax`.
 */
export function countVisitedKeys(
  range: Range,
  keyspace: Keyspace,
  asOf: number,
  keysMax: number,
): number {
  if (range.end === null) return 1;
  const revision = range.revision || asOf;
  // A read of the newest state can stop at its `limit`. A read of a given revision visits all keys, also deleted ones.
  const keys =
    revision === NEWEST
      ? Math.min(countCandidates(range), keyspace.count(range))
      : keyspace.countWithDeleted(range);
  return keys > keysMax ? keys : keys + estimateValueSortWork(keyspace, range, revision);
}
