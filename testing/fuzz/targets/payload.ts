/** The requests of all methods, through admission to the log's text, the state and the response. */
import fc from 'fast-check';
import { methodWithNumber } from '#core/api/methods.js';
import {
  decodeCommand,
  encodeCommand,
  encodeResponse,
  isQuery,
  isWrite,
  Store,
  type Refused,
  type WriteOperation,
} from '#core/kv/index.js';
import { decode, type MessageType } from '#core/protobuf/index.js';
import { validateRequest } from '#services/replica/validation.js';
import type { EncodedRequest } from '#library/session/session-types.js';
import { encodedRequests } from '../inputs/frames.js';
import { splices, weighted, wireChanges } from '../inputs/mutations.js';
import { checkMessage, checkSame, holds, type Target } from '../target.js';

const LIMITS = {
  requestBytesMax: 2_000,
  txnOperationsMax: 8,
};

const payloads = encodedRequests.map((request) => request.payload);

export const payload: Target<EncodedRequest> = {
  name: 'payload',
  about: 'requests of every method: refused, or one text in the log, applied and answered',
  runs: 3_000,
  inputs: weighted(
    [1, encodedRequests],
    [
      9,
      fc
        .tuple(encodedRequests, weighted([8, wireChanges], [1, splices(payloads)]))
        .map(([request, change]) => ({ ...request, payload: change(request.payload) })),
    ],
  ),
  take(request) {
    const { method } = request;
    const operation = validateRequest(request, LIMITS);
    if (operation.kind === 'refused') {
      checkMessage(operation.message);
      return 'refused';
    }
    const type = methodWithNumber(method)?.response;
    holds(type !== undefined, () => `the unknown method ${method} was admitted`);
    // Its method is only a read, so it never comes into the log.
    if (operation.kind === 'range' && operation.isHeld) return 'accepted';
    if (isWrite(operation)) checkResponse(type, written(operation));
    else if (isQuery(operation)) {
      const context = {
        user: undefined,
        deadlines: null,
        audit: () => undefined,
      };
      checkResponse(type, new Store().answer(operation, context));
    }
    return 'accepted';
  },
};

function written(operation: WriteOperation): Uint8Array | Refused {
  const logged = { kind: 'write', session: 0, sequence: 0, lowestAwaited: 0, operation } as const;
  const text = encodeCommand(logged);
  checkSame(decodeCommand(text), logged, 'the log would hold another');
  const result = new Store().apply(1, text);
  if (result.kind === 'refused') return result;
  holds(
    'revision' in result && result.kind !== 'logged-in',
    () => `the result of a ${operation.kind} is a ${result.kind}`,
  );
  return encodeResponse(operation, result);
}

function checkResponse(type: MessageType, response: Uint8Array | Refused | null): void {
  holds(response !== null, () => `an empty store has no ${type.name}`);
  if (!(response instanceof Uint8Array)) checkMessage(response.message);
  else {
    const { header } = decode(type, response) as { header?: { revision: number } };
    holds((header?.revision ?? 0) > 0, () => `a ${type.name} has no revision`);
  }
}
