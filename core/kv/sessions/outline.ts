/**
 * Results without their pairs. A node sends these for repeated writes, and instead of very large responses. The caller reads the
 * pairs with ranges of their own (core/api/omitted-pairs.ts). A range whose pairs are left out has `more`.
 */
import type { Remembered } from './stored-answer.js';
import type { Operation, OperationResult, RangeResult } from '../types.js';

export type ResultOf<Given extends Operation> = Extract<OperationResult, Pick<Given, 'kind'>>;

/** The result of an operation, without any read. Null: the operation has other numbers of deletes or transactions. */
export function outlineOf<Given extends Operation>(
  operation: Given,
  { revision, counts = [], branches = [] }: Remembered,
): ResultOf<Given> | null {
  const seen = { deletes: 0, txns: 0, hasChanged: false, lacksPairs: false };
  // Steps before the first change report the revision before it.
  const early: { revision: number }[] = [];
  const resultOf = (step: Operation): OperationResult => {
    switch (step.kind) {
      case 'put':
        seen.hasChanged = true;
        seen.lacksPairs ||= step.prevKv;
        return { kind: 'put', revision, previous: null };
      case 'delete': {
        const deleted = counts[seen.deletes++] ?? 0;
        seen.hasChanged ||= deleted > 0;
        seen.lacksPairs ||= deleted > 0 && step.prevKv;
        return { kind: 'delete', revision, deleted, previous: [] };
      }
      case 'range':
        seen.lacksPairs = true;
        return omittedRange(revision);
      case 'txn': {
        const succeeded = branches[seen.txns++] === true;
        const results = (succeeded ? step.success : step.failure).map(visit);
        return { kind: 'txn', revision, succeeded, results };
      }
    }
  };
  const visit = (step: Operation): OperationResult => {
    const result = resultOf(step);
    if (!seen.hasChanged) early.push(result);
    return result;
  };
  const result = visit(operation);
  if (seen.deletes !== counts.length || seen.txns !== branches.length) return null;
  if (seen.hasChanged) for (const each of early) each.revision = revision - 1;
  return (seen.lacksPairs ? { ...result, readGone: true } : result) as ResultOf<Given>;
}

export function omittedRange(revision: number): RangeResult {
  return { kind: 'range', revision, pairs: [], more: true, count: 0 };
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
