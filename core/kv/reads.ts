/**
 * Executes the ranges and read-only transactions that `Store` answers within one event, without a log entry. Their work
 * is limited, because nothing else runs meanwhile. A longer range needs a `RangeCursor`.
 *
 * In this file, `at` is 0 for the newest state. While an entry is partly applied, it is the revision before that entry.
 */
import type { Operation, OperationResult, Refused, Range } from './types.js';
import type { State } from './state.js';
import { validateOperation, isReadOnly } from './validation.js';
import { writeSentAsRead, comparesTooManyKeys } from './refusal.js';
import { TXN_READ_KEYS_MAX, rangeResult } from './ranges/answer-reader.js';
import { finish } from './work.js';
import {
  chooseBranches,
  listSteps,
  checkSteps,
  Execution,
  perform,
  type SimpleOperation,
} from './execution.js';
import { buildOutline } from './sessions/outline.js';
import type { Keyspace } from './data/keyspace.js';
import { passesFilters, countCandidates, estimateValueSortWork } from './ranges/range-selection.js';

/** Implements `Store.read`. */
export function executeRead(
  operation: Operation,
  state: State,
  at: number,
): OperationResult | Refused {
  const { keyspace } = state;
  if (operation.kind === 'range' && operation.end === null && operation.revision === 0) {
    if (operation.key !== '') return readKey(operation, keyspace, at);
  }
  const problem = validateOperation(operation);
  if (problem !== null) return problem;
  if (!isReadOnly(operation)) return writeSentAsRead(operation.kind);
  const compared = countComparedKeys(operation, keyspace);
  if (compared > TXN_READ_KEYS_MAX) return comparesTooManyKeys(compared, TXN_READ_KEYS_MAX);

  keyspace.counter.beginSlice(Infinity);
  const branches = finish(chooseBranches(operation, keyspace, at));
  const steps = listSteps(operation, branches);
  const refusal = checkSteps(steps, state);
  if (refusal !== null) return refusal;
  if (
    operation.kind === 'txn' &&
    !visitsAtMost(TXN_READ_KEYS_MAX - compared, steps, keyspace, at)
  ) {
    return buildOutline(operation, { revision: keyspace.revision, branches }) as OperationResult;
  }
  // The node can send the response to a range in parts, so its size has no limit here.
  const bytesMax = operation.kind === 'range' ? Infinity : undefined;
  const execution = new Execution(state, at, bytesMax);
  const result = finish(perform(operation, branches[Symbol.iterator](), execution));
  return execution.readsTooMuch ? { ...result, readGone: true } : result;
}

/** This is a fast path for the most frequent read: one key at the newest revision. */
function readKey(range: Range, keyspace: Keyspace, at: number): OperationResult {
  const { revision } = keyspace;
  const pair = keyspace.getAsOf(range.key, at);
  keyspace.counter.total++;
  if (pair === undefined) return rangeResult(range, [], 0, revision);
  if (passesFilters(pair, range)) return rangeResult(range, [pair], 1, revision);
  return { kind: 'range', revision, pairs: [], more: false, count: 1 };
}

/** Counts the keys in the compares of a transaction, and of the nested transactions in both its branches. */
function countComparedKeys(operation: Operation, keyspace: Keyspace): number {
  if (operation.kind !== 'txn') return 0;
  let keys = 0;
  for (const compare of operation.compares) keys += keyspace.span(compare);
  for (const step of [...operation.success, ...operation.failure])
    keys += countComparedKeys(step, keyspace);
  return keys;
}

function visitsAtMost(
  keysMax: number,
  steps: readonly SimpleOperation[],
  keyspace: Keyspace,
  at: number,
): boolean {
  let left = keysMax;
  for (const step of steps) {
    if (step.kind === 'range' && left >= 0) left -= countVisitedKeys(step, keyspace, at, left);
  }
  return left >= 0;
}

/**
 * Counts the keys that a range must visit. If it sorts by value, a large value counts as several keys. Values are not
 * measured if there are more than `max` keys anyway.
 */
export function countVisitedKeys(
  range: Range,
  keyspace: Keyspace,
  at: number,
  max: number,
): number {
  if (range.end === null) return 1;
  const revision = range.revision || at;
  const keys =
    revision === 0 ? Math.min(countCandidates(range), keyspace.count(range)) : keyspace.span(range);
  return keys > max ? keys : keys + estimateValueSortWork(keyspace, range, revision);
}
