/**
 * Sends one request by the name of its method in `core/api/methods.ts`, and decodes the response. All methods of the
 * library use this file, so they treat timeouts, signals and request ids alike.
 */
import { performance } from 'node:perf_hooks';
import { METHODS, type NewRequest, type NodeMethodName } from '#core/api/methods.js';
import type { PairsMethod } from '#core/api/omitted-pairs.js';
import { RequestKind } from '#core/envelope/frames.js';
import type { MessageType, ViewsOf } from '#core/protobuf/index.js';
import { DEFAULT_CALL, type Calls, type CallSettings } from './calls.js';
import { encodeRequest } from './session/encoded-request.js';
import { ONCE } from './session/session-types.js';
import { checkTimeout, timeoutUntil } from './durations.js';
import { completeResponse, type Read } from './large-responses.js';
import { parseRequestId } from './request-id.js';
import {
  decodeResponse,
  toMetadata,
  type Done,
  type MethodResult,
  type WithHeader,
} from './results.js';
import type { CallOptions, TxnOptions } from './types.js';

/** In the options of a call that has begun: when it must end. A symbol passes the checks of the public methods. */
const ENDS_AT = Symbol('ends at');
/** In the options of a read: it does not wait for a read-only cluster to open (`listing.ts`). */
export const FAILS_IF_READ_ONLY = Symbol('fails if read-only');

interface InternalOptions {
  readonly [ENDS_AT]?: number;
  readonly [FAILS_IF_READ_ONLY]?: true;
}

/**
 * Returns the options for all requests of a call that needs several. They share one timeout, and `close` lets them
 * pass. Between two requests, the call must not wait for a timer or for I/O, or `close` would miss it.
 */
export function asOneCall<Options extends CallOptions>(calls: Calls, options: Options): Options {
  return calls.lifeCycle.acceptsAllCalls ? asBegunAt(performance.now(), calls, options) : options;
}

function asBegunAt<Options extends CallOptions>(
  now: number,
  calls: Calls,
  options: Options,
): Options {
  const { timeoutMs = calls.timeoutMs } = options;
  // If this call is a part of another call, its options have an end already, which stays.
  return { [ENDS_AT]: now + timeoutMs, ...options, timeoutMs };
}

/**
 * Calls the method with the user's `options`, which `overrides` can override. Rejects with a `RelevoError`. A wrong
 * argument throws synchronously, so call this function in an `async` function.
 */
export function callMethod<Name extends NodeMethodName>(
  calls: Calls,
  name: Name,
  request: NoInfer<NewRequest<Name>>,
  options: TxnOptions,
  overrides?: Partial<CallSettings>,
): Promise<MethodResult<ViewsOf<(typeof METHODS)[Name]['response']>>> {
  return callAndConvert(calls, name, request, options, (raw) => decodeResult(name, raw), overrides);
}

/** Like `callMethod`, but `convert` builds the result. This saves `put` and `get` the allocations of an `await`. */
export function callAndConvert<Name extends NodeMethodName, Result>(
  calls: Calls,
  name: Name,
  request: NoInfer<NewRequest<Name>>,
  options: TxnOptions,
  convert: (reply: Done) => Result,
  overrides?: Partial<CallSettings>,
): Promise<Result> {
  const encoded = encodeRequest(name, request, options.consistency === 'stale');
  const defaults = toCallSettings(encoded.kind, options);
  const settings = overrides === undefined ? defaults : { ...defaults, ...overrides };
  return calls.call(encoded, settings, convert);
}

/**
 * Like `callMethod`, for a response with key-value pairs. A node leaves the pairs out if they are too large or the
 * write was a retry. This function then reads the pairs separately, unless they are compacted.
 */
export async function callWithPairs<Name extends PairsMethod>(
  calls: Calls,
  name: Name,
  request: NoInfer<NewRequest<Name>>,
  options: TxnOptions,
): Promise<MethodResult<ViewsOf<(typeof METHODS)[Name]['response']>>> {
  const encoded = encodeRequest(name, request, options.consistency === 'stale');
  const isWrite = encoded.kind === RequestKind.write;
  const beganAt = performance.now();
  let reply = await calls.call(encoded, toCallSettings(encoded.kind, options), (done) => done);
  if (reply.pairsOmitted) {
    const shared = asBegunAt(beganAt, calls, options);
    const completion = completeResponse(name, encoded.payload, reply, createReader(calls, shared));
    // The write has succeeded, so a failure to fetch its pairs must not fail the call.
    const parts = await (isWrite ? completion.catch(() => null) : completion);
    if (parts !== null) reply = { ...reply, payload: Buffer.concat(parts), pairsOmitted: false };
    // The pairs can no longer be read at that revision. A read has no effect, so it starts again.
    else if (!isWrite) return callWithPairs(calls, name, request, shared);
  }
  return decodeResult(name, reply);
}

function decodeResult(name: NodeMethodName, reply: Done): MethodResult<WithHeader> {
  const type: MessageType<unknown, WithHeader> = METHODS[name].response;
  const response = decodeResponse(type, reply.payload);
  return { response, metadata: toMetadata(reply, response), messages: reply.messages };
}

/** Returns a function that sends a read, and joins all its messages into one encoded response. */
export function createReader(calls: Calls, options: TxnOptions): Read {
  return (request) =>
    calls.call(request, toCallSettings(request.kind, options), ({ messages, payload }) => [
      Buffer.concat([...messages, payload]),
    ]);
}

/** A request id applies only to a write, and `minRevision` only to a read. A timeout of 0 selects the default. */
function toCallSettings(kind: number, options: TxnOptions & InternalOptions): CallSettings {
  const { timeoutMs, signal, requestId, once, minRevision } = options;
  const failsIfReadOnly = options[FAILS_IF_READ_ONLY];
  const hasSettings =
    (timeoutMs ?? signal ?? requestId ?? once ?? minRevision ?? failsIfReadOnly) !== undefined;
  if (!hasSettings) return DEFAULT_CALL;
  checkTimeout(timeoutMs);

  const endsAt = options[ENDS_AT];
  const hasBegun = endsAt !== undefined;
  const leftMs = hasBegun ? timeoutUntil(endsAt) : (timeoutMs ?? 0);
  if (kind !== RequestKind.write) {
    return {
      timeoutMs: leftMs,
      minRevision: minRevision ?? 0,
      requestId: null,
      signal,
      hasBegun,
      failsIfReadOnly,
    };
  }
  const id = requestId === undefined ? null : parseRequestId(requestId);
  return { timeoutMs: leftMs, minRevision: 0, requestId: once ? ONCE : id, signal, hasBegun };
}
