/** etcdserverpb.KV. */
import type { handleUnaryCall, ServerUnaryCall, UntypedServiceImplementation } from '@grpc/grpc-js';
import {
  KVService,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
  type KVServer,
} from '../../../proto/generated/etcd/rpc.js';
import {
  bufferOf,
  decode,
  encode,
  type Codec,
} from '../../../runtime/rpc/transport/generated-codecs.js';
import { isReadOnly, read, write, type UnaryCalls } from '../unary-calls.js';
import { checkDelete, checkPut, checkTxn } from './checks.js';
import type { ClusterFacts } from './cluster-facts.js';
import { failureOf, readFailureOf } from './errors.js';
import {
  checkComplete,
  deleteOf,
  deleteResponse,
  isSerializable,
  putOf,
  putResponse,
  txnOf,
  txnResponse,
  type HeaderFor,
} from './operations.js';
import { PlainCall, plainGet, plainPut, plainResponse } from './plain-calls.js';
import { rangeCalls } from './range-calls.js';

/** As in etcd, and as the default of MAX_TXN_OPS. */
const OPERATIONS_MAX = 128;

/** The handlers get plain calls as a `PlainCall`, and answer them with an encoded response. */
export const KV_SERVICE = {
  ...KVService,
  put: { ...KVService.put, ...codecsOf(PutRequest, PutResponse, plainPut) },
  range: { ...KVService.range, ...codecsOf(RangeRequest, RangeResponse, plainGet) },
  txn: { ...KVService.txn, ...codecsOf(TxnRequest, TxnResponse, () => null) },
};

function codecsOf<Request, Response>(
  requests: Codec<Request>,
  responses: Codec<Response>,
  plain: (request: Buffer) => PlainCall | null,
) {
  return {
    requestDeserialize: (request: Buffer) => plain(request) ?? decode(requests, request),
    responseSerialize: (response: Response | Buffer) =>
      Buffer.isBuffer(response) ? response : bufferOf(encode(responses, response)),
  };
}

export function kvService(calls: UnaryCalls, facts: ClusterFacts): UntypedServiceImplementation {
  const orPlain =
    <Request, Response>(
      others: handleUnaryCall<Request, Response>,
      errorOf: typeof failureOf,
    ): handleUnaryCall<Request | PlainCall, Response | Buffer> =>
    (call, respond) => {
      const { request } = call;
      if (!(request instanceof PlainCall)) {
        others(call as ServerUnaryCall<Request, Response>, respond);
        return;
      }
      calls
        .askEncoded(call, request, ({ payload, servedBy }) =>
          plainResponse(payload, (revision) => facts.header(servedBy, revision)),
        )
        .then(
          (response) => respond(null, response),
          (error: unknown) => respond(errorOf(error)),
        );
    };
  const general = generalCalls(calls, facts);
  return {
    ...general,
    put: orPlain(general.put, failureOf),
    range: orPlain(general.range, readFailureOf),
  };
}

function generalCalls(calls: UnaryCalls, facts: ClusterFacts): KVServer {
  const headerOf = ({ servedBy }: { readonly servedBy: number }): HeaderFor => {
    return (revision) => facts.header(servedBy, revision);
  };
  return {
    ...rangeCalls(calls, facts),
    put: calls.handler(async (request, ask) => {
      checkPut(request);
      const result = await ask(write({ $case: 'put', value: putOf(request) }), 'put');
      checkComplete(result);
      return putResponse(result, headerOf(result));
    }, failureOf),
    deleteRange: calls.handler(async (request, ask) => {
      checkDelete(request);
      const result = await ask(write({ $case: 'delete', value: deleteOf(request) }), 'delete');
      checkComplete(result);
      return deleteResponse(result, headerOf(result));
    }, failureOf),
    txn: calls.handler(async (request, ask) => {
      checkTxn(request, OPERATIONS_MAX);
      const value = txnOf(request);
      const operation = { $case: 'txn', value } as const;
      const unary = isReadOnly(value) ? read(operation, isSerializable(request)) : write(operation);
      const result = await ask(unary, 'txn');
      checkComplete(result);
      return txnResponse(request, result, headerOf(result));
    }, failureOf),
    compact: calls.handler(async ({ revision }, ask) => {
      const value = { revision: Math.max(0, revision) };
      const result = await ask(write({ $case: 'compact', value }), 'compact');
      return { header: headerOf(result)(result.revision) };
    }, failureOf),
  };
}
