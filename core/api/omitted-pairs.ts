/**
 * Restores the key-value pairs that a node has omitted from the response to a put, a delete or a transaction. A node
 * omits the pairs if they are too large for one message, or if the write was a retry. The pairs are still in the
 * history, so the proxy and the library read the pairs with ranges at a fixed revision. This file takes the response
 * apart into *steps*, and assembles it again. `step-reader.ts` finds the pairs that each step saw.
 *
 * The functions are generators, so that this file does no I/O: they yield a request, and the caller passes the response
 * back. The pairs stay encoded, and in the parts in which they arrive (core/protobuf/parts.ts).
 */
import {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from '#proto/generated/messages.js';
import { decode, decodeViews, encode, wrapInField } from '../protobuf/index.js';
import { METHODS } from './methods.js';
import { StepReader, type Reads, type Response, type Step } from './step-reader.js';

/**
 * The fields that hold each method in a transaction. With these fields, a single request is handled like an operation
 * of a transaction.
 */
const OPERATION_FIELDS = {
  Put: ['requestPut', 'responsePut'],
  DeleteRange: ['requestDeleteRange', 'responseDeleteRange'],
  Txn: ['requestTxn', 'responseTxn'],
} as const;

export type PairsMethod = keyof typeof OPERATION_FIELDS;

export const mayOmitPairs = (name: string): name is PairsMethod =>
  Object.hasOwn(OPERATION_FIELDS, name);

/** The number of the field `prevKvs` in a DeleteRangeResponse. */
const DELETED_PAIRS_FIELD = 3;
/** The numbers of the field `responses` in a TxnResponse, and of the fields in a ResponseOp. */
const RESPONSES_FIELD = 3;
const RESPONSE_FIELDS = {
  responseRange: 1,
  responsePut: 2,
  responseDeleteRange: 3,
  responseTxn: 4,
};

/** Removes all pairs from an encoded response, as a node does. Throws a `MalformedMessage`. */
export function withoutPairs(name: PairsMethod, payload: Uint8Array): Uint8Array {
  const message = decodeViews<object>(METHODS[name].response, payload);
  removePairs({ [OPERATION_FIELDS[name][1]]: message });
  return encode<object>(METHODS[name].response, message);
}

function removePairs({
  responsePut,
  responseDeleteRange,
  responseRange,
  responseTxn,
}: Response): void {
  if (responsePut) responsePut.prevKv = undefined;
  if (responseDeleteRange) responseDeleteRange.prevKvs = [];
  if (responseRange) {
    // `more` without any pairs tells `restoreStep` that the pairs were omitted.
    responseRange.more ||= responseRange.kvs.length > 0;
    responseRange.kvs = [];
  }
  responseTxn?.responses.forEach(removePairs);
}

/**
 * Adds the omitted pairs to `partialResponse`, and encodes the complete response. Returns null if the results of a
 * transaction's operations are missing too. With `serializable`, any node that has the revision may answer. `reserve`
 * gets the size of any memory that is needed besides the parts, and may throw. Throws a `MalformedMessage`.
 */
export function* withPairs(
  name: PairsMethod,
  request: Uint8Array,
  partialResponse: Uint8Array,
  serializable: boolean,
  reserve?: (bytes: number) => void,
): Reads<Uint8Array[] | null> {
  const method = METHODS[name];
  const [requestField, responseField] = OPERATION_FIELDS[name];
  const message = decodeViews<{ header?: { revision: number } | undefined }>(
    method.response,
    partialResponse,
  );

  const response = { [responseField]: message };
  const steps = flattenSteps({
    request: { [requestField]: decode<unknown>(method.request, request) },
    response,
  });
  if (steps === null || message.header === undefined) return null;

  const reader = new StepReader(steps, message.header.revision, serializable, reserve);
  const encoded = new Map<Response, Uint8Array[]>();
  for (const [stepIndex, step] of steps.entries()) {
    encoded.set(step.response, yield* restoreStep(step, stepIndex, reader));
  }
  return assemble(response, encoded);
}

/** Encodes a response from the encoded responses of its steps. */
function assemble(response: Response, steps: ReadonlyMap<Response, Uint8Array[]>): Uint8Array[] {
  const txn = response.responseTxn;
  if (txn === undefined) return steps.get(response) ?? [];

  const operations = txn.responses.flatMap((inner) => {
    const field = Object.entries(RESPONSE_FIELDS).find(([name]) => inner[name as keyof Response]);
    if (field === undefined) return wrapInField(RESPONSES_FIELD, []);
    const [, fieldNumber] = field;
    const operation = wrapInField(fieldNumber, assemble(inner, steps));
    return wrapInField(RESPONSES_FIELD, operation);
  });
  return [encode(TxnResponse, { ...txn, responses: [] }), ...operations];
}

/** Lists the operations of nested transactions in the order of their execution. Returns null if a result is missing. */
function flattenSteps(step: Step): Step[] | null {
  const txn = step.request.requestTxn;
  const result = step.response.responseTxn;
  if (txn === undefined || result === undefined) return [step];

  const branch = result.succeeded ? txn.success : txn.failure;
  if (branch.length !== result.responses.length) return null;

  const inner = branch.map((request, stepIndex) =>
    flattenSteps({ request, response: result.responses[stepIndex] ?? {} }),
  );
  return inner.every((steps) => steps !== null) ? inner.flat() : null;
}

/**
 * Reads the missing pairs of one step, and returns its encoded response in parts. A protobuf message is a sequence of
 * fields, so the encoded pairs can simply stand beside the other fields.
 */
function* restoreStep(
  { request, response }: Step,
  stepIndex: number,
  reader: StepReader,
): Reads<Uint8Array[]> {
  const { requestPut: put, requestDeleteRange: deletion, requestRange: range } = request;
  const { responsePut, responseDeleteRange, responseRange } = response;

  if (responsePut) {
    const outline = encode(PutResponse, responsePut);
    const lacksPair = put?.prevKv && responsePut.prevKv === undefined;
    if (!lacksPair) return [outline];

    const pairs = yield* reader.pairsBefore(stepIndex, { key: put.key, rangeEnd: '' });
    return [outline, ...pairs];
  }

  if (responseDeleteRange) {
    const { header, deleted, prevKvs } = responseDeleteRange;
    const lacksPairs = deletion?.prevKv && prevKvs.length !== deleted;
    if (!lacksPairs) return [encode(DeleteRangeResponse, responseDeleteRange)];

    const { key, rangeEnd } = deletion;
    const pairs = yield* reader.pairsBefore(stepIndex, { key, rangeEnd }, DELETED_PAIRS_FIELD);
    return [encode(DeleteRangeResponse, { header, deleted }), ...pairs];
  }

  const lacksPairs = range && responseRange?.more && responseRange.kvs.length === 0;
  if (!lacksPairs) return [encode(RangeResponse, responseRange ?? {})];

  const { pairs, more, count } = yield* reader.range(stepIndex, range);
  return [
    encode(RangeResponse, { header: responseRange.header }),
    ...pairs,
    encode(RangeResponse, { more, count }),
  ];
}
