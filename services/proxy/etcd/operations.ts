/** Converts requests of etcd's clients to our operations, and our results to etcd's responses. */
import { status } from '@grpc/grpc-js';
import { NO_BYTES } from '../../../core/call/frames.js';
import {
  Compare_CompareResult as EtcdResult,
  Compare_CompareTarget as EtcdTarget,
  type Compare as EtcdCompare,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
} from '../../../proto/generated/etcd/rpc.js';
import {
  CompareResult,
  CompareTarget,
  type Compare,
  type DeleteRequest,
  type DeleteResult,
  type Operation,
  type OperationResult,
  type PutRequest as OurPut,
  type PutResult,
  type RangeResult,
  type TxnRequest as OurTxn,
  type TxnResult,
} from '../../../proto/generated/relevo/v1/kv.js';
import { EtcdError, noSuchKey, noSuchLease } from './errors.js';
import { rangeOf, ShownPairs } from './ranges.js';

export function putOf(request: PutRequest): OurPut {
  const { key, value, lease, prevKv: returnPrevious, ignoreValue, ignoreLease } = request;
  if (lease < 0) throw noSuchLease();
  return { key, value, lease, returnPrevious, ignoreValue, ignoreLease };
}

export function deleteOf({ key, rangeEnd, prevKv }: DeleteRangeRequest): DeleteRequest {
  return { key, rangeEnd, returnPrevious: prevKv };
}

export function txnOf({ compare, success, failure }: TxnRequest): OurTxn {
  return {
    compares: compare.map(compareOf),
    success: success.map(operationOf),
    failure: failure.map(operationOf),
  };
}

function operationOf({ request }: RequestOp): Operation {
  switch (request?.$case) {
    case 'requestRange':
      return { kind: { $case: 'range', value: rangeOf(request.value) } };
    case 'requestPut':
      return { kind: { $case: 'put', value: putOf(request.value) } };
    case 'requestDeleteRange':
      return { kind: { $case: 'delete', value: deleteOf(request.value) } };
    case 'requestTxn':
      return { kind: { $case: 'txn', value: txnOf(request.value) } };
    case undefined:
      throw noSuchKey();
  }
}

const TARGETS: Readonly<Record<number, CompareTarget>> = {
  [EtcdTarget.VERSION]: CompareTarget.COMPARE_TARGET_VERSION,
  [EtcdTarget.CREATE]: CompareTarget.COMPARE_TARGET_CREATE,
  [EtcdTarget.MOD]: CompareTarget.COMPARE_TARGET_MOD,
  [EtcdTarget.VALUE]: CompareTarget.COMPARE_TARGET_VALUE,
  [EtcdTarget.LEASE]: CompareTarget.COMPARE_TARGET_LEASE,
};

const RESULTS: Readonly<Record<number, CompareResult>> = {
  [EtcdResult.EQUAL]: CompareResult.COMPARE_RESULT_EQUAL,
  [EtcdResult.GREATER]: CompareResult.COMPARE_RESULT_GREATER,
  [EtcdResult.LESS]: CompareResult.COMPARE_RESULT_LESS,
  [EtcdResult.NOT_EQUAL]: CompareResult.COMPARE_RESULT_NOT_EQUAL,
};

/** A number that no key has. */
const NEVER = Number.MAX_SAFE_INTEGER;

function compareOf({ key, rangeEnd, target, result, targetUnion }: EtcdCompare): Compare {
  const common = {
    key,
    rangeEnd,
    number: 0,
    value: NO_BYTES,
    // An unknown number gives an error of the node.
    target: TARGETS[target] ?? CompareTarget.UNRECOGNIZED,
    result: RESULTS[result] ?? CompareResult.UNRECOGNIZED,
  };
  const given = targetUnion?.value;
  if (target === EtcdTarget.VALUE) {
    return { ...common, value: given instanceof Uint8Array ? given : NO_BYTES };
  }
  const number = typeof given === 'number' ? given : 0;
  if (number >= 0) return { ...common, number };
  // Our numbers have no sign. Every number of a key is greater than a negative one.
  const isAbove = result === EtcdResult.GREATER || result === EtcdResult.NOT_EQUAL;
  const always = isAbove
    ? CompareResult.COMPARE_RESULT_NOT_EQUAL
    : CompareResult.COMPARE_RESULT_EQUAL;
  return { ...common, result: always, number: NEVER };
}

/** Makes the header of a response, and of those within it. */
export type HeaderFor = (revision: number) => ResponseHeader;

export function rangeResponse(
  request: RangeRequest,
  result: RangeResult,
  headerFor: HeaderFor,
): RangeResponse {
  const { revision, pairs, more, count } = result;
  const shown = new ShownPairs(request);
  shown.add(pairs, true);
  return { header: headerFor(revision), ...shown.result(more), count };
}

export function putResponse({ revision, previous }: PutResult, headerFor: HeaderFor): PutResponse {
  return { header: headerFor(revision), prevKv: previous };
}

export function deleteResponse(
  { revision, deleted, previous }: DeleteResult,
  headerFor: HeaderFor,
): DeleteRangeResponse {
  return { header: headerFor(revision), deleted, prevKvs: previous };
}

export function txnResponse(
  { success, failure }: TxnRequest,
  { revision, succeeded, results }: TxnResult,
  headerFor: HeaderFor,
): TxnResponse {
  const taken = succeeded ? success : failure;
  // etcd sets only the revision in the headers of the parts.
  const partHeader: HeaderFor = (of) => ({ ...emptyHeader(), revision: of });
  const responses = results.map((result, place): ResponseOp => {
    return { response: responseOf(taken[place], result, partHeader) };
  });
  return { header: headerFor(revision), succeeded, responses };
}

/** A transaction within another has this header. */
const emptyHeader = (): ResponseHeader => ({
  clusterId: 0,
  memberId: 0,
  revision: 0,
  raftTerm: 0,
});

function responseOf(
  operation: RequestOp | undefined,
  { kind }: OperationResult,
  headerFor: HeaderFor,
): ResponseOp['response'] {
  const request = operation?.request;
  if (kind?.$case === 'range' && request?.$case === 'requestRange') {
    return { $case: 'responseRange', value: rangeResponse(request.value, kind.value, headerFor) };
  }
  if (kind?.$case === 'put') {
    return { $case: 'responsePut', value: putResponse(kind.value, headerFor) };
  }
  if (kind?.$case === 'delete') {
    return { $case: 'responseDeleteRange', value: deleteResponse(kind.value, headerFor) };
  }
  if (kind?.$case === 'txn' && request?.$case === 'requestTxn') {
    return { $case: 'responseTxn', value: txnResponse(request.value, kind.value, emptyHeader) };
  }
  throw new Error(
    `a node answered ${request?.$case ?? 'nothing'} with ${kind?.$case ?? 'nothing'}`,
  );
}

/** Fails if data that the write has read is missing. Without it, the caller would see a key that does not exist. */
export function checkComplete({ readGone }: { readonly readGone: boolean }): void {
  if (!readGone) return;
  const text =
    'the write was carried out, but the pairs that it read are not in the answer: they are larger than 4 MiB, or ' +
    'were compacted since then';
  throw new EtcdError(status.UNKNOWN, text, 'unknown');
}

/**
 * Whether all ranges of a read-only transaction may return old data. Without a range, there is nothing that says so, and
 * the comparisons need the newest data.
 */
export function isSerializable(request: TxnRequest): boolean {
  const ranges = rangesIn(request);
  return ranges.length > 0 && ranges.every(({ serializable }) => serializable);
}

function rangesIn({ success, failure }: TxnRequest): RangeRequest[] {
  return [...success, ...failure].flatMap(({ request }) => {
    if (request?.$case === 'requestTxn') return rangesIn(request.value);
    return request?.$case === 'requestRange' ? [request.value] : [];
  });
}
