/**
 * An outline is the result of an operation without its key-value pairs. A node sends an outline for a retried write,
 * because sessions store no pairs. An outline also replaces a very large response. The client or the proxy then reads
 * the pairs with separate ranges (core/api/omitted-pairs.ts).
 */
import type { ResultSummary } from './stored-answer.js';
import type { Operation, OperationResult, RangeResult } from '../types.js';

export type ResultOf<Given extends Operation> = Extract<OperationResult, Pick<Given, 'kind'>>;

/**
 * Builds the outline without reading the state. In the summary, `counts` has the number of keys of each delete, and
 * `branches` the outcome of each transaction. Returns null if their lengths do not fit the operation.
 */
export function buildOutline<Given extends Operation>(
  operation: Given,
  { revision, counts = [], branches = [] }: ResultSummary,
): ResultOf<Given> | null {
  const seen = { deletes: 0, txns: 0, hasChanged: false, omitsPairs: false };
  // As in etcd, the steps before the first change report the previous revision. Their revisions are corrected at the
  // end.
  const beforeFirstChange: { revision: number }[] = [];
  const buildStep = (step: Operation): OperationResult => {
    switch (step.kind) {
      case 'put':
        seen.hasChanged = true;
        seen.omitsPairs ||= step.prevKv;
        return { kind: 'put', revision, previous: null };
      case 'delete': {
        const deleted = counts[seen.deletes++] ?? 0;
        seen.hasChanged ||= deleted > 0;
        seen.omitsPairs ||= deleted > 0 && step.prevKv;
        return { kind: 'delete', revision, deleted, previous: [] };
      }
      case 'range':
        seen.omitsPairs = true;
        return omittedRange(revision);
      case 'txn': {
        const succeeded = branches[seen.txns++] === true;
        const results = (succeeded ? step.success : step.failure).map(visit);
        return { kind: 'txn', revision, succeeded, results };
      }
    }
  };
  const visit = (step: Operation): OperationResult => {
    const result = buildStep(step);
    if (!seen.hasChanged) beforeFirstChange.push(result);
    return result;
  };
  const result = visit(operation);
  if (seen.deletes !== counts.length || seen.txns !== branches.length) return null;
  if (seen.hasChanged) for (const each of beforeFirstChange) each.revision = revision - 1;
  return (seen.omitsPairs ? { ...result, pairsOmitted: true } : result) as ResultOf<Given>;
}

/** Returns the outline of a range. `more` shows that its pairs are missing. */
export function omittedRange(revision: number): RangeResult {
  return { kind: 'range', revision, pairs: [], more: true, count: 0 };
}

export function withoutPairs(result: OperationResult): OperationResult {
  switch (result.kind) {
    case 'put':
      return { ...result, previous: null, pairsOmitted: true };
    case 'delete':
      return { ...result, previous: [], pairsOmitted: true };
    case 'range':
      return {
        ...result,
        pairs: [],
        more: result.more || result.pairs.length > 0,
        pairsOmitted: true,
      };
    case 'txn':
      return { ...result, results: result.results.map(withoutPairs), pairsOmitted: true };
  }
}
