/** Lets etcd find out whether the operations of a transaction change anything. */
import { Compare_CompareTarget as CompareTarget } from '../../../proto/generated/etcd/rpc.js';
import { Keys, type RequestOp } from '../../../proto/generated/etcd/passing.js';
import { equal } from '../etcd/equal.js';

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
  operations: readonly RequestOp[],
  then: RequestOp,
  budget: Budget = { conditions: CONDITIONS_MAX, bytes: BYTES_MAX },
): RequestOp[] {
  if (operations.some(({ request }) => request?.$case === 'put')) return [then];
  const [inner, ...others] = operations.flatMap(({ request }) =>
    request?.$case === 'txn' ? request.value : [],
  );
  if (inner !== undefined) {
    if (others.length >= NEIGHBOURS_MAX || budget.conditions-- <= 0) return [then];
    if (!spend(budget, inner.compare)) return [then];
    const rest = operations.filter(({ request }) => request?.value !== inner);
    const [success, failure] = [inner.success, inner.failure].map((branch) =>
      onlyIfChanged([...branch, ...rest], then, budget),
    );
    return txnOf(inner.compare, success, failure);
  }
  const deletions = operations.flatMap(({ request }) =>
    request?.$case === 'deleteRange' ? [request.value] : [],
  );
  if (deletions.length === 0) return [];
  if (!spend(budget, deletions)) return [then];
  const areEmpty = deletions.map((deletion) => {
    const { key, rangeEnd } = Keys.decode(deletion);
    return equal(key, CompareTarget.VERSION, 'version', 0, rangeEnd);
  });
  return txnOf(areEmpty, [], [then]);
}

/** Takes one comparison for each message from the budget. Returns false if it is used up. */
function spend(budget: Budget, messages: readonly Uint8Array[]): boolean {
  for (const { length } of messages) budget.bytes -= COMPARISON_BYTES + length;
  return budget.bytes >= 0;
}

function txnOf(
  compare: Uint8Array[],
  success: RequestOp[] = [],
  failure: RequestOp[] = [],
): RequestOp[] {
  if (success.length + failure.length === 0) return [];
  return [{ request: { $case: 'txn', value: { compare, success, failure } } }];
}
