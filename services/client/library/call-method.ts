/**
 * Sends one request of the API by the name of its method, and decodes the response. The library's methods go through
 * here, so they all treat timeouts, signals and request ids alike. The message types and routes come from
 * `core/api/methods.ts`.
 */
import { METHODS, type NewRequest, type NodeMethodName } from '../../../core/api/methods.js';
import type { PairsMethod } from '../../../core/api/omitted-pairs.js';
import { RequestKind } from '../../../core/session/frames.js';
import type { MessageType, ViewsOf } from '../../../core/protobuf/index.js';
import { DEFAULT_CALL, type Calls, type CallSettings } from './calls.js';
import { encodeRequest } from '../core/encoded-request.js';
import { ONCE } from '../core/session-types.js';
import { completeResponse, hasCode, type Read } from './large-responses.js';
import {
  decodeResponse,
  parseRequestId,
  toWritten,
  type Done,
  type WithHeader,
} from './results.js';
import type { TxnOptions, Written } from './types.js';

export interface MethodResult<Response> {
  /** Its bytes are views of a larger message. Copy those that you return. */
  readonly response: Response;
  /** The revision, the node that answered, and the request id. The result of each write has these. */
  readonly written: Written;
  /** For a long range: the encoded responses before the last one. */
  readonly messages: readonly Uint8Array[];
}

/**
 * Calls the method with the user's `options`, which `settings` can override. Rejects with a `RelevoError`. A wrong
 * argument throws synchronously, so call it in an `async` function.
 */
export function callMethod<Name extends NodeMethodName>(
  calls: Calls,
  name: Name,
  request: NoInfer<NewRequest<Name>>,
  options: TxnOptions,
  settings?: Partial<CallSettings>,
): Promise<MethodResult<ViewsOf<(typeof METHODS)[Name]['response']>>> {
  const type: MessageType<unknown, WithHeader> = METHODS[name].response;
  const read = (done: Done) => {
    const response = decodeResponse(type, done.payload);
    return { response, written: toWritten(done, response), messages: done.messages };
  };
  return callAndRead(calls, name, request, options, read, settings);
}

/**
 * Like `callMethod`, but `read` builds the result. `put` and `get` use it, because an `async` function would add a
 * fifth to their allocations.
 */
export function callAndRead<Name extends NodeMethodName, Result>(
  calls: Calls,
  name: Name,
  request: NoInfer<NewRequest<Name>>,
  options: TxnOptions,
  read: (done: Done) => Result,
  settings?: Partial<CallSettings>,
): Promise<Result> {
  const encoded = encodeRequest(name, request, options.consistency === 'stale');
  const defaults =
    encoded.kind === RequestKind.write ? writeSettings(options) : readSettings(options);
  return calls.call(
    encoded,
    settings === undefined ? defaults : { ...defaults, ...settings },
    read,
  );
}

/**
 * Like `callMethod`, for a response with key-value pairs. A node leaves them out if they are too large or the write was
 * a retry. This function then reads them separately, unless they are compacted.
 */
export async function callWithPairs<Name extends PairsMethod>(
  calls: Calls,
  name: Name,
  request: NoInfer<NewRequest<Name>>,
  options: TxnOptions,
): Promise<MethodResult<ViewsOf<(typeof METHODS)[Name]['response']>>> {
  const encoded = encodeRequest(name, request, options.consistency === 'stale');
  const isWrite = encoded.kind === RequestKind.write;
  const send = (kind: RequestKind): Promise<Done> => {
    const settings = kind === RequestKind.write ? writeSettings(options) : readSettings(options);
    return calls.call({ ...encoded, kind }, settings, (done) => done);
  };
  let done = await send(encoded.kind).catch((error: unknown) => {
    // A node spreads very large compares over several steps only for a write, so the read is retried as one.
    if (!isWrite && hasCode(error, 'response-too-large')) return send(RequestKind.write);
    throw error;
  });
  if (done.readGone) {
    const completion = completeResponse(name, encoded.payload, done, createReader(calls, options));
    // A write is done already, so a failed read must not make it fail.
    const payload = await (isWrite ? completion.catch(() => null) : completion);
    if (payload !== null) done = { ...done, payload, readGone: false };
    else if (!isWrite) return callWithPairs(calls, name, request, options);
  }
  const type: MessageType<unknown, WithHeader> = METHODS[name].response;
  const response = decodeResponse(type, done.payload);
  return { response, written: toWritten(done, response), messages: done.messages };
}

/** Returns a function that sends a read, and joins all its messages into one encoded response. */
export function createReader(calls: Calls, options: TxnOptions): Read {
  return (request) =>
    calls.call(request, readSettings(options), ({ messages, payload }) =>
      Buffer.concat([...messages, payload]),
    );
}

function writeSettings({ timeoutMs, signal, requestId, once }: TxnOptions): CallSettings {
  if ((timeoutMs ?? signal ?? requestId ?? once) === undefined) return DEFAULT_CALL;
  const id = requestId === undefined ? null : parseRequestId(requestId);
  return {
    timeoutMs: timeoutMs ?? 0,
    minRevision: 0,
    requestId: once === true ? ONCE : id,
    signal,
  };
}

function readSettings({ timeoutMs, signal, minRevision }: TxnOptions): CallSettings {
  if ((timeoutMs ?? signal ?? minRevision) === undefined) return DEFAULT_CALL;
  return { timeoutMs: timeoutMs ?? 0, minRevision: minRevision ?? 0, requestId: null, signal };
}
