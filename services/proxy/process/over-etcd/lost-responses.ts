/**
 * Rebuilds the response of a transaction that etcd has applied, but whose response was lost in a failover. The write
 * must not run again. So its results are read from etcd's history, at the write's revision and the previous revision.
 */
import { NO_BYTES } from '#core/envelope/frames.js';
import { decodeViews, encode, type Encodable } from '#core/protobuf/index.js';
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
} from '#proto/generated/messages.js';
import type { RebuildPlan } from '../../over-etcd/exactly-once/types.js';
import { isUnbounded, type Keys } from './reserved-keys.js';
import {
  AnyResponse,
  decodeTxnResult,
  type Operation,
  type OperationResult,
} from './transactions.js';

/** A decoded range, put or delete: any operation except a nested transaction. */
type SimpleOperation =
  | ({ readonly kind: 'range' } & RangeRequest<Uint8Array>)
  | ({ readonly kind: 'put' | 'delete'; readonly prevKv: boolean } & Keys);

/**
 * The encoded RangeRequest that rebuilds the response of an operation. The value is `nothing` if no read is needed, and
 * `impossible` if the operation saw a state in the middle of its transaction, which the history does not have.
 */
type HistoryRead = Uint8Array | 'nothing' | 'impossible';

/**
 * Plans the reads for operations that were applied at `revision`. `buildClientResponse` gets the rebuilt results. A
 * result that can't be rebuilt is empty.
 */
export function planHistoryReads(
  operations: readonly Operation[],
  revision: number,
  buildClientResponse: (results: OperationResult[]) => Uint8Array | null,
): RebuildPlan {
  const decoded = operations.flatMap((operation) => decodeSimple(operation) ?? []);
  // The proxy does not know which branch a nested transaction took.
  if (decoded.length < operations.length) {
    return { reads: null, response: () => buildClientResponse(operations.map(() => ({}))) };
  }
  const reads = decoded.map((operation, index) => planRead(operation, revision, decoded, index));
  const requests = reads
    .filter((read) => typeof read !== 'string')
    .map((requestRange) => ({ requestRange }));
  return {
    reads: requests.length === 0 ? null : encode(TxnRequest, { success: requests }),
    response: (historyResponse) => {
      const ranges =
        historyResponse === null ? [] : [...decodeTxnResult(historyResponse).responses];
      const results = decoded.map(({ kind }, index) => {
        if (reads[index] === 'impossible') return {};
        if (reads[index] === 'nothing') return buildResponse(kind, NO_BYTES, revision);
        const range = ranges.shift()?.responseRange;
        return range === undefined ? {} : buildResponse(kind, range, revision);
      });
      return buildClientResponse(results);
    },
  };
}

function decodeSimple({
  requestRange,
  requestPut,
  requestDeleteRange,
}: Operation): SimpleOperation | null {
  if (requestRange) return { kind: 'range', ...decodeViews(RangeRequest, requestRange) };
  if (requestPut)
    return { kind: 'put', ...decodeViews(PutRequest, requestPut), rangeEnd: NO_BYTES };
  if (requestDeleteRange === undefined) return null;
  return { kind: 'delete', ...decodeViews(DeleteRangeRequest, requestDeleteRange) };
}

function buildResponse(
  kind: SimpleOperation['kind'],
  range: Uint8Array,
  revision: number,
): OperationResult {
  const header = { revision };
  if (kind === 'range') {
    // In protobuf, the appended header overrides the revision in the original header.
    return { responseRange: Buffer.concat([range, encode(AnyResponse, { header })]) };
  }
  const { kvs, count } = decodeViews(RangeResponse, range);
  if (kind === 'put') return { responsePut: encode(PutResponse, { header, prevKv: kvs[0] }) };
  const deletion = { header, deleted: count, prevKvs: kvs };
  return { responseDeleteRange: encode(DeleteRangeResponse, deletion) };
}

/**
 * Chooses the read for `operations[index]`. A range saw the state before the transaction if no earlier operation has
 * changed its keys, and the state after the transaction if no later operation has changed them.
 */
function planRead(
  operation: SimpleOperation,
  revision: number,
  operations: SimpleOperation[],
  index: number,
): HistoryRead {
  const { key, rangeEnd } = operation;
  if (operation.kind === 'put') {
    return operation.prevKv ? encodeRange({ key, revision: revision - 1 }) : 'nothing';
  }
  const writesSameKeys = (other: SimpleOperation): boolean =>
    other.kind !== 'range' && rangesOverlap(operation, other);
  const isChangedBefore = operations.slice(0, index).some(writesSameKeys);
  if (operation.kind !== 'range') {
    if (isChangedBefore) return 'impossible';
    return encodeRange({ key, rangeEnd, revision: revision - 1, countOnly: !operation.prevKv });
  }
  if (operation.revision > 0) return encodeRange(operation);
  if (!isChangedBefore) return encodeRange({ ...operation, revision: revision - 1 });
  return operations.slice(index + 1).some(writesSameKeys)
    ? 'impossible'
    : encodeRange({ ...operation, revision });
}

/** The read is never serializable, because the member may not have the revision yet. */
function encodeRange(range: Encodable<RangeRequest<Uint8Array>>): Uint8Array {
  return encode(RangeRequest, { ...range, serializable: false });
}

function rangesOverlap(first: Keys, other: Keys): boolean {
  return rangeContains(first, other.key) || rangeContains(other, first.key);
}

function rangeContains({ key, rangeEnd }: Keys, candidate: Uint8Array): boolean {
  if (rangeEnd.length === 0) return Buffer.compare(key, candidate) === 0;
  if (Buffer.compare(candidate, key) < 0) return false;
  return isUnbounded(rangeEnd) || Buffer.compare(candidate, rangeEnd) < 0;
}
