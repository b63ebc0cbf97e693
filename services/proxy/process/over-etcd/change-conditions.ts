/**
 * Builds the conditions under which the operations of a transaction change anything, as comparisons that etcd
 * evaluates. write-codec.ts writes its deduplication key only under these conditions. So a write without an effect,
 * such as the deletion of a missing key, does not raise the revision, just as without the proxy.
 *
 * To compare a range, every member loads all its values. So the proxy first reads a *sample*: one key of that range.
 * If the sample still exists, the deletion changes something, and etcd skips the comparison of the range.
 */
import { decodeViews, encode } from '#core/protobuf/index.js';
import {
  Compare,
  CompareTarget,
  DeleteRangeRequest,
  RangeRequest,
  RangeResponse,
} from '#proto/generated/messages.js';
import type { Branch } from '../../over-etcd/exactly-once/types.js';
import type { Operation, OperationResult, Txn } from './transactions.js';

/**
 * The number of conditions doubles with each nested transaction in a branch. Beyond these limits, a branch always
 * counts as a change.
 */
const NESTED_TRANSACTIONS_MAX = 4;
const CONDITIONS_MAX = 64;
/** The conditions repeat keys and comparisons of the request, so their size has a limit too. */
const BYTES_MAX = 256 * 1024;
const COMPARISON_OVERHEAD_BYTES = 64;
/** A sample adds a comparison and a level of nesting. These limits keep the transaction far from etcd's own limits. */
const SAMPLED_OPERATIONS_MAX = 32;
const SAMPLE_BYTES_MAX = 1024;

/** What the conditions of one branch may still use. */
interface Budget {
  conditions: number;
  bytes: number;
}

/**
 * Returns operations that execute `onChange` if `operations` change something. If the budget runs out, the returned
 * operations may also execute `onChange` when nothing changes. The caller may append the result to `operations`,
 * because etcd evaluates all comparisons before the first operation.
 */
export function onlyIfChanged(
  operations: readonly Operation[],
  onChange: Operation,
  budget: Budget = { conditions: CONDITIONS_MAX, bytes: BYTES_MAX },
): Operation[] {
  if (operations.some(({ requestPut }) => requestPut !== undefined)) return [onChange];
  const [nestedTxn, ...otherNestedTxns] = operations.flatMap(({ requestTxn }) => requestTxn ?? []);
  if (nestedTxn !== undefined) {
    if (otherNestedTxns.length >= NESTED_TRANSACTIONS_MAX || budget.conditions <= 0)
      return [onChange];
    budget.conditions -= 1;
    if (!trySpend(budget, nestedTxn.compare)) return [onChange];
    // Repeat the nested comparisons, and analyse each branch together with the remaining operations.
    const rest = operations.filter(({ requestTxn }) => requestTxn !== nestedTxn);
    const [success, failure] = [nestedTxn.success, nestedTxn.failure].map((branch) =>
      onlyIfChanged([...branch, ...rest], onChange, budget),
    );
    return buildNestedTxn(nestedTxn.compare, success, failure);
  }
  const deletions = operations.flatMap(({ requestDeleteRange }) => requestDeleteRange ?? []);
  if (deletions.length === 0) return [];
  if (!trySpend(budget, deletions)) return [onChange];
  // A deletion changes nothing if its range is empty. Only a key that does not exist has version 0.
  const emptyRangeChecks = deletions.map((deletion) => {
    const { key, rangeEnd } = decodeViews(DeleteRangeRequest, deletion);
    return encode(Compare, { key, rangeEnd, target: CompareTarget.VERSION, version: 0 });
  });
  return buildNestedTxn(emptyRangeChecks, [], [onChange]);
}

/**
 * Returns the reads that look for a sample of this branch. There are no such reads unless the branch deletes ranges,
 * and puts nothing.
 */
export function planSamples(txn: Txn, branch: Branch): Operation[] {
  const { compare, success, failure } = txn;
  if (Math.max(compare.length, success.length, failure.length) > SAMPLED_OPERATIONS_MAX) return [];
  if (txn[branch].some(({ requestPut, requestTxn }) => requestPut ?? requestTxn)) return [];
  return txn[branch].flatMap(({ requestDeleteRange }) => {
    if (requestDeleteRange === undefined) return [];
    const { key, rangeEnd } = decodeViews(DeleteRangeRequest, requestDeleteRange);
    const read = { key, rangeEnd, limit: 1, keysOnly: true, serializable: true };
    return rangeEnd.length === 0 ? [] : { requestRange: encode(RangeRequest, read) };
  });
}

/** Returns a key from the results of `planSamples`, or null if the results have no key that is short enough. */
export function readSample(results: readonly OperationResult[]): Uint8Array | null {
  const pairs = results.flatMap(({ responseRange }) =>
    responseRange === undefined ? [] : decodeViews(RangeResponse, responseRange).kvs,
  );
  const sample = pairs.find(({ key }) => key.length <= SAMPLE_BYTES_MAX);
  // A view would keep the whole response in memory.
  return sample === undefined ? null : Uint8Array.from(sample.key);
}

/**
 * Returns operations with the same effect as `conditions`, from `onlyIfChanged`. The `conditions` run only if the
 * sample is gone.
 */
export function shortenBySample(
  conditions: Operation[],
  sample: Uint8Array | null,
  onChange: Operation,
): Operation[] {
  if (sample === null) return conditions;
  const isGone = encode(Compare, { key: sample, target: CompareTarget.VERSION, version: 0 });
  return buildNestedTxn([isGone], conditions, [onChange]);
}

/** Subtracts the size of one comparison per message from the budget. Returns false if the budget is exceeded. */
function trySpend(budget: Budget, messages: readonly Uint8Array[]): boolean {
  for (const { length } of messages) budget.bytes -= COMPARISON_OVERHEAD_BYTES + length;
  return budget.bytes >= 0;
}

function buildNestedTxn(
  compare: readonly Uint8Array[],
  success: Operation[] = [],
  failure: Operation[] = [],
): Operation[] {
  if (success.length + failure.length === 0) return [];
  return [{ requestTxn: { compare, success, failure } }];
}
