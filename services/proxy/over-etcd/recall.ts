/** Rebuilds the responses of a transaction whose answer was lost, from etcd's history before and at its revision. */
import { NO_BYTES } from '../../../core/call/frames.js';
import { DeleteRangeRequest, RangeRequest } from '../../../proto/generated/etcd/rpc.js';
import {
  DeleteRangeResponse,
  Headed,
  Keys,
  PutOptions,
  PutResponse,
  RangeResponse,
  TxnRequest,
  TxnResponse,
  type RequestOp,
  type ResponseOp,
} from '../../../proto/generated/etcd/passing.js';

type Simple = Exclude<NonNullable<RequestOp['request']>, { $case: 'txn' }>;

/** What the response of an operation needs: this range, or nothing. `impossible`: the history does not have it. */
type Need = Uint8Array | 'nothing' | 'impossible';

export interface RecallPlan {
  /** A transaction of ranges; null: nothing has to be read, or can be. */
  readonly reads: Uint8Array | null;
  /** `read`: the response to `reads`, if there is one. A response that can't be rebuilt is empty. */
  responses(read: Uint8Array | null): ResponseOp[];
}

/** `revision`: at which the operations were carried out. */
export function planRecall(operations: readonly RequestOp[], revision: number): RecallPlan {
  const simple = operations.flatMap(({ request }) =>
    request === undefined || request.$case === 'txn' ? [] : request,
  );
  // The record does not say which branch a transaction within this one took.
  if (simple.length < operations.length) {
    return { reads: null, responses: () => operations.map(() => ({})) };
  }
  const needs = simple.map((each, at) => needOf(each, revision, simple, at));
  const success = needs.flatMap((value): RequestOp[] =>
    typeof value === 'string' ? [] : [{ request: { $case: 'range', value } }],
  );
  const reads = TxnRequest.encode({ compare: [], success, failure: [] }).finish();
  return {
    reads: success.length === 0 ? null : reads,
    responses: (read) => {
      const ranges = read === null ? [] : TxnResponse.decode(read).responses;
      return simple.map(({ $case }, at) => {
        if (needs[at] === 'impossible') return {};
        const range = needs[at] === 'nothing' ? NO_BYTES : ranges.shift()?.response?.value;
        return range instanceof Uint8Array ? responseOf($case, range, revision) : {};
      });
    },
  };
}

function responseOf($case: Simple['$case'], range: Uint8Array, revision: number): ResponseOp {
  const header = { clusterId: '0', memberId: '0', revision, raftTerm: 0 };
  if ($case === 'range') {
    const value = Buffer.concat([range, Headed.encode({ header }).finish()]);
    return { response: { $case, value } };
  }
  const { kvs, count } = RangeResponse.decode(range);
  const value =
    $case === 'put'
      ? PutResponse.encode({ header, prevKv: kvs }).finish()
      : DeleteRangeResponse.encode({ header, deleted: count, prevKvs: kvs }).finish();
  return { response: { $case, value } };
}

function needOf({ $case, value }: Simple, revision: number, all: Simple[], at: number): Need {
  if ($case === 'put') {
    const { key, prevKv } = PutOptions.decode(value);
    return prevKv ? rangeOf({ key, revision: revision - 1 }) : 'nothing';
  }
  const touched = Keys.decode(value);
  const isTouchedBy = (other: Simple): boolean =>
    other.$case !== 'range' && overlap(touched, keysOf(other));
  const isChangedBefore = all.slice(0, at).some(isTouchedBy);
  if ($case === 'deleteRange') {
    if (isChangedBefore) return 'impossible';
    const { prevKv } = DeleteRangeRequest.decode(value);
    return rangeOf({ ...touched, revision: revision - 1, countOnly: !prevKv });
  }
  const range = RangeRequest.decode(value);
  if (range.revision > 0) return rangeOf(range);
  if (!isChangedBefore) return rangeOf({ ...range, revision: revision - 1 });
  return all.slice(at + 1).some(isTouchedBy) ? 'impossible' : rangeOf({ ...range, revision });
}

/** Never serializable, because the member may not have the revision yet. */
function rangeOf(range: Partial<RangeRequest>): Uint8Array {
  const whole = { ...RangeRequest.decode(NO_BYTES), ...range, serializable: false };
  return RangeRequest.encode(whole).finish();
}

/** A put has its value where others have the end of their range. */
function keysOf({ $case, value }: Simple): Keys {
  const keys = Keys.decode(value);
  return $case === 'put' ? { ...keys, rangeEnd: NO_BYTES } : keys;
}

function overlap(one: Keys, other: Keys): boolean {
  return includes(one, other.key) || includes(other, one.key);
}

function includes({ key, rangeEnd }: Keys, wanted: Uint8Array): boolean {
  if (rangeEnd.length === 0) return Buffer.compare(key, wanted) === 0;
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return Buffer.compare(key, wanted) <= 0 && (isOpen || Buffer.compare(wanted, rangeEnd) < 0);
}
