/** Lets etcd find out whether the operations of a transaction change anything. */
import { decodeViews, encode } from '../../../../core/protobuf/index.js';
import {
  Compare,
  CompareTarget,
  DeleteRangeRequest,
} from '../../../../proto/generated/messages.js';
import type { Operation } from './transactions.js';

/** The conditions grow with the product of the inner transactions. Beyond these limits, a branch counts as a change. */
const NEIGHBOURS_MAX = 4;
const CONDITIONS_MAX = 64;
/** The conditions repeat keys and comparisons of the request, so their size has a limit too. */
const BYTES_MAX = 256 * 1024;
/** What a comparison counts besides its bytes. */
const COMPARISON_BYTES = 64;

/** What the conditions of one branch may still use. */
interface Budget {
  conditions: number;
  bytes: number;
}

/**
 * Returns operations that carry out `then` if `operations` change something, and mostly not otherwise. They can follow
 * `operations`, because etcd evaluates all comparisons before the first operation.
 */
export function onlyIfChanged(
  operations: readonly Operation[],
  then: Operation,
  budget: Budget = { conditions: CONDITIONS_MAX, bytes: BYTES_MAX },
): Operation[] {
  if (operations.some(({ requestPut }) => requestPut !== undefined)) return [then];
  const [inner, ...others] = operations.flatMap(({ requestTxn }) => requestTxn ?? []);
  if (inner !== undefined) {
    if (others.length >= NEIGHBOURS_MAX || budget.conditions-- <= 0) return [then];
    if (!spend(budget, inner.compare)) return [then];
    const rest = operations.filter(({ requestTxn }) => requestTxn !== inner);
    const [success, failure] = [inner.success, inner.failure].map((branch) =>
      onlyIfChanged([...branch, ...rest], then, budget),
    );
    return txnOf(inner.compare, success, failure);
  }
  const deletions = operations
    .map((each) => each.requestDeleteRange)
    .filter((each) => each !== undefined);
  if (deletions.length === 0) return [];
  if (!spend(budget, deletions)) return [then];
  const areEmpty = deletions.map((deletion) => {
    const { key, rangeEnd } = decodeViews(DeleteRangeRequest, deletion);
    return encode(Compare, { key, rangeEnd, target: CompareTarget.VERSION, version: 0 });
  });
  return txnOf(areEmpty, [], [then]);
}

/** Takes one comparison for each message from the budget. Returns false if it is used up. */
function spend(budget: Budget, messages: readonly Uint8Array[]): boolean {
  for (const { length } of messages) budget.bytes -= COMPARISON_BYTES + length;
  return budget.bytes >= 0;
}

function txnOf(
  compare: readonly Uint8Array[],
  success: Operation[] = [],
  failure: Operation[] = [],
): Operation[] {
  if (success.length + failure.length === 0) return [];
  return [{ requestTxn: { compare, success, failure } }];
}
