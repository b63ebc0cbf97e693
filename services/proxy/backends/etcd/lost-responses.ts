/** Rebuilds the responses of a transaction whose answer was lost, from etcd's history before and at its revision. */
import { NO_BYTES } from '../../../../core/session/frames.js';
import { decodeViews, encode, type Encodable } from '../../../../core/protobuf/index.js';
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
} from '../../../../proto/generated/messages.js';
import type { Keys } from './reserved-keys.js';
import {
  AnyResponse,
  decodeTxnResult,
  type Operation,
  type OperationResult,
} from './transactions.js';

/** An operation that is no transaction. */
type Simple =
  | ({ readonly kind: 'range' } & RangeRequest<Uint8Array>)
  | ({ readonly kind: 'put' | 'delete'; readonly prevKv: boolean } & Keys);

/** What the response of an operation needs: this range, or nothing. `impossible`: the history does not have it. */
type Need = Uint8Array | 'nothing' | 'impossible';

export interface RecallPlan {
  /** A transaction of ranges; null: nothing has to be read, or can be. */
  readonly reads: Uint8Array | null;
  /** `read`: the response to `reads`, if there is one. A response that can't be rebuilt is empty. */
  responses(read: Uint8Array | null): OperationResult[];
}

/** `revision`: at which the operations were carried out. */
export function planRecall(operations: readonly Operation[], revision: number): RecallPlan {
  const simple = operations.flatMap((operation) => simpleOf(operation) ?? []);
  // The record does not say which branch a transaction within this one took.
  if (simple.length < operations.length) {
    return { reads: null, responses: () => operations.map(() => ({})) };
  }
  const needs = simple.map((each, at) => needOf(each, revision, simple, at));
  const success = needs.flatMap((need) => (typeof need === 'string' ? [] : { requestRange: need }));
  return {
    reads: success.length === 0 ? null : encode(TxnRequest, { success }),
    responses: (read) => {
      const ranges = read === null ? [] : [...decodeTxnResult(read).responses];
      return simple.map(({ kind }, at) => {
        if (needs[at] === 'impossible') return {};
        const range = needs[at] === 'nothing' ? NO_BYTES : ranges.shift()?.responseRange;
        return range === undefined ? {} : responseOf(kind, range, revision);
      });
    },
  };
}

function simpleOf({ requestRange, requestPut, requestDeleteRange }: Operation): Simple | null {
  if (requestRange) return { kind: 'range', ...decodeViews(RangeRequest, requestRange) };
  if (requestPut)
    return { kind: 'put', ...decodeViews(PutRequest, requestPut), rangeEnd: NO_BYTES };
  if (requestDeleteRange === undefined) return null;
  return { kind: 'delete', ...decodeViews(DeleteRangeRequest, requestDeleteRange) };
}

function responseOf(kind: Simple['kind'], range: Uint8Array, revision: number): OperationResult {
  const header = { revision };
  if (kind === 'range') {
    return { responseRange: Buffer.concat([range, encode(AnyResponse, { header })]) };
  }
  const { kvs, count } = decodeViews(RangeResponse, range);
  if (kind === 'put') return { responsePut: encode(PutResponse, { header, prevKv: kvs[0] }) };
  const deletion = { header, deleted: count, prevKvs: kvs };
  return { responseDeleteRange: encode(DeleteRangeResponse, deletion) };
}

function needOf(operation: Simple, revision: number, all: Simple[], at: number): Need {
  const { key, rangeEnd } = operation;
  if (operation.kind === 'put') {
    return operation.prevKv ? rangeOf({ key, revision: revision - 1 }) : 'nothing';
  }
  const isTouchedBy = (other: Simple): boolean =>
    other.kind !== 'range' && overlap(operation, other);
  const isChangedBefore = all.slice(0, at).some(isTouchedBy);
  if (operation.kind !== 'range') {
    if (isChangedBefore) return 'impossible';
    return rangeOf({ key, rangeEnd, revision: revision - 1, countOnly: !operation.prevKv });
  }
  if (operation.revision > 0) return rangeOf(operation);
  if (!isChangedBefore) return rangeOf({ ...operation, revision: revision - 1 });
  return all.slice(at + 1).some(isTouchedBy) ? 'impossible' : rangeOf({ ...operation, revision });
}

/** Never serializable, because the member may not have the revision yet. */
function rangeOf(range: Encodable<RangeRequest<Uint8Array>>): Uint8Array {
  return encode(RangeRequest, { ...range, serializable: false });
}

function overlap(one: Keys, other: Keys): boolean {
  return includes(one, other.key) || includes(other, one.key);
}

function includes({ key, rangeEnd }: Keys, wanted: Uint8Array): boolean {
  if (rangeEnd.length === 0) return Buffer.compare(key, wanted) === 0;
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return Buffer.compare(key, wanted) <= 0 && (isOpen || Buffer.compare(wanted, rangeEnd) < 0);
}
