/**
 * Results without their pairs. A node sends these instead of very large responses, and the caller reads the pairs with ranges of
 * their own (core/api/omitted-pairs.ts). A range whose pairs are left out has `more`.
 */
import type { Operation, OperationResult, Txn, TxnResult } from './types.js';

/** The result of a transaction that only reads, without any read. `branches`: those that it takes, in order. */
export function outlineOf(txn: Txn, branches: Iterator<boolean>, revision: number): TxnResult {
  const succeeded = branches.next().value === true;
  const resultOf = (step: Operation): OperationResult =>
    step.kind === 'txn'
      ? outlineOf(step, branches, revision)
      : { kind: 'range', revision, pairs: [], more: true, count: 0 };
  const results = (succeeded ? txn.success : txn.failure).map(resultOf);
  return { kind: 'txn', revision, succeeded, results, readGone: true };
}

export function withoutPairs(result: OperationResult): OperationResult {
  switch (result.kind) {
    case 'put':
      return { ...result, previous: null, readGone: true };
    case 'delete':
      return { ...result, previous: [], readGone: true };
    case 'range':
      return { ...result, pairs: [], more: result.more || result.pairs.length > 0, readGone: true };
    case 'txn':
      return { ...result, results: result.results.map(withoutPairs), readGone: true };
  }
}
