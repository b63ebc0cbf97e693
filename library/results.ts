/** Turns etcd's responses into the results of the library's methods (`types.ts`); the reverse of `requests.ts`. */
import { decodeViews, MalformedMessage, type MessageType } from '#core/protobuf/index.js';
import {
  PutResponse,
  RangeResponse,
  type DeleteRangeResponse,
  type ResponseHeader,
  type ResponseOp,
  type TxnResponse,
} from '#proto/generated/messages.js';
import type { Settlement } from './session/session-types.js';
import { RelevoError } from './error.js';
import { toPair } from './pairs.js';
import { formatRequestId } from './request-id.js';
import type { Pair, PutResult, RangePart, TxnOperationResult, Written } from './types.js';

/** The result of a successful call, with its response still encoded. */
export type Done = Extract<Settlement, { outcome: 'ok' }>;

export interface MethodResult<Response> {
  /** The decoded response. Its byte arrays share the buffer of the received message, so copy them for the user. */
  readonly response: Response;
  /** The revision, the node that answered, and the request id, which is empty for a read. */
  readonly metadata: Written;
  /** For a long range: the encoded responses before the last one. */
  readonly messages: readonly Uint8Array[];
}

/** Every response of the API has this shape. */
export interface WithHeader {
  readonly header?: ResponseHeader | undefined;
}

/** Decodes a response without copying its bytes. Throws a `RelevoError` if it is malformed. */
export function decodeResponse<Views>(type: MessageType<unknown, Views>, bytes: Uint8Array): Views {
  try {
    return decodeViews(type, bytes);
  } catch (error) {
    throw error instanceof MalformedMessage ? malformedResponseError(error.message) : error;
  }
}

export function requireRevision({ header }: WithHeader): number {
  if (header === undefined) throw malformedResponseError('it has no header');
  return header.revision;
}

export function toMetadata(done: Done, response: WithHeader): Written {
  const metadata = {
    revision: requireRevision(response),
    servedBy: done.servedBy,
    linearizable: done.linearizable,
    requestId: formatRequestId(done.requestId),
  };
  return done.pairsOmitted ? { ...metadata, pairsOmitted: true } : metadata;
}

export function toPutResult(done: Done): PutResult {
  return toMetadata(done, decodeResponse(PutResponse, done.payload));
}

export function toPutResultWithPrevious(result: MethodResult<PutResponse<Uint8Array>>): PutResult {
  const { prevKv } = result.response;
  return prevKv === undefined ? result.metadata : { ...result.metadata, previous: toPair(prevKv) };
}

export function decodeFirstPair(done: Done): Pair | null {
  const response = decodeResponse(RangeResponse, done.payload);
  // Without this, an empty payload would say that the key does not exist.
  requireRevision(response);
  return firstPair(response);
}

export function firstPair({ kvs }: RangeResponse<Uint8Array>): Pair | null {
  return kvs[0] === undefined ? null : toPair(kvs[0]);
}

export function toRangePart(response: RangeResponse<Uint8Array>, isFirst: boolean): RangePart {
  const { kvs, count } = response;
  return { revision: requireRevision(response), pairs: kvs.map(toPair), count, isFirst };
}

/** Collects the pairs of a range whose response came in several messages. */
export function collectPairs(
  earlierMessages: readonly Uint8Array[],
  last: RangeResponse<Uint8Array>,
): Pair[] {
  const earlier = earlierMessages.flatMap((part) =>
    decodeResponse(RangeResponse, part).kvs.map(toPair),
  );
  return earlier.concat(last.kvs.map(toPair));
}

export function toDeleteResult({ deleted, prevKvs }: DeleteRangeResponse<Uint8Array>) {
  return { deleted, previous: prevKvs.map(toPair) };
}

export function toTxnResult({ succeeded, responses }: TxnResponse<Uint8Array>) {
  return { succeeded, results: responses.map(toOperationResult) };
}

function toOperationResult(response: ResponseOp<Uint8Array>): TxnOperationResult {
  const { responsePut, responseRange, responseDeleteRange, responseTxn } = response;
  if (responsePut !== undefined) {
    const { prevKv } = responsePut;
    return prevKv === undefined ? { kind: 'put' } : { kind: 'put', previous: toPair(prevKv) };
  }
  if (responseRange !== undefined) {
    const { kvs, more, count } = responseRange;
    return { kind: 'range', pairs: kvs.map(toPair), more, count };
  }
  if (responseDeleteRange !== undefined) {
    return { kind: 'delete', ...toDeleteResult(responseDeleteRange) };
  }
  if (responseTxn !== undefined) return { kind: 'txn', ...toTxnResult(responseTxn) };
  throw malformedResponseError('a transaction contains an empty result');
}

/** Creates the error for a call that the server has carried out, but whose response cannot be read. */
export function malformedResponseError(problem: string): RelevoError {
  const text = `the response can't be read: ${problem}; run the same release on both sides`;
  return new RelevoError('malformed', 'unknown', text);
}
