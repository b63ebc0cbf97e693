/**
 * Builds the endpoints that gRPC and the JSON gateway serve: one for each row of the table of methods
 * (core/api/methods.ts). A method gets the back end's own handler, or a state machine (machines.ts). Without either,
 * its request goes to the cluster unchanged.
 */
import { ALL_METHODS, type Method, type MethodName } from '../../../core/api/methods.js';
import {
  decode,
  encode,
  type Encodable,
  type MessageType,
  type Rpc,
} from '../../../core/protobuf/index.js';
import type { WatchConfig } from './core/index.js';
import type { UnreadResponses } from './limits/unread-responses.js';
import { apiError } from './errors.js';
import type {
  ApiCall,
  Cluster,
  DuplexHandler,
  Handlers,
  Responses,
  ServerStreamHandler,
  UnaryHandler,
} from './handler.js';
import { createMachineHandlers, type WatchStreams } from './machines.js';
import { REQUEST_ID } from './open-call.js';
import { ConcurrencyLimit } from './limits/concurrency-limit.js';

/** A method as the transports serve it. `handle` may reject, but does not throw. */
export type Endpoint = { readonly method: Method } & (
  | { readonly kind: 'unary'; readonly handle: UnaryHandler }
  | { readonly kind: 'serverStream'; readonly handle: ServerStreamHandler }
  | { readonly kind: 'duplex'; readonly handle: DuplexHandler }
);

/**
 * These calls wait for other clients, so only the requests that they send count toward the concurrency limit
 * (machines.ts).
 */
export const BLOCKING_METHODS: ReadonlySet<MethodName> = new Set(['Lock', 'Campaign']);

/** Runs around each call of an endpoint. `next` calls the endpoint's handler. A unary call has no `responses`. */
type Interceptor = (next: AnyHandler) => AnyHandler;
type AnyHandler = (
  input: Uint8Array | AsyncIterable<Uint8Array>,
  call: ApiCall,
  responses?: Responses,
) => Promise<unknown>;

/** Wraps any endpoint. The interceptor must pass on the same kind of input, and return the result of `next`. */
export function intercept(endpoint: Endpoint, interceptor: Interceptor): Endpoint {
  return { ...endpoint, handle: interceptor(endpoint.handle as AnyHandler) } as Endpoint;
}

/** Creates all endpoints. `handlers` are the back end's own. `unread` counts the memory of unread responses. */
export function createEndpoints(
  cluster: Cluster,
  handlers: Partial<Handlers<MethodName>>,
  unread: UnreadResponses,
  watchStreams: WatchStreams,
  config: WatchConfig,
): readonly Endpoint[] {
  const allHandlers = {
    ...createMachineHandlers(cluster, unread.pool, watchStreams, config),
    ...handlers,
  };
  return ALL_METHODS.map((method): Endpoint => {
    const handler = allHandlers[method.name] as AnyHandler | undefined;
    const handle = handler ? refuseRequestIds(method, handler) : forwardTo(cluster, method);
    if (method.requestStream) return { method, kind: 'duplex', handle: handle as DuplexHandler };
    if (method.responseStream) {
      return { method, kind: 'serverStream', handle: handle as ServerStreamHandler };
    }
    const tracked = trackMemory(handle as UnaryHandler, unread);
    return { method, kind: 'unary', handle: limitConcurrency(method, tracked) };
  });
}

function forwardTo(cluster: Cluster, method: Method): UnaryHandler {
  if (method.responseStream) throw new TypeError(`the stream ${method.name} needs a handler`);
  return (request, call) =>
    cluster.answer?.(method, request, call) ?? cluster.send(method, request, call);
}

function limitConcurrency(method: Method, handler: UnaryHandler): UnaryHandler {
  if (BLOCKING_METHODS.has(method.name)) return handler;
  const limit = new ConcurrencyLimit();
  return (request, call) => limit.run(method, request, call, () => handler(request, call));
}

/** Makes a handler from a function on decoded messages. That function gets `bytes` fields as Latin-1 strings. */
export function withDecoding<Request, Response>(
  method: Rpc<MessageType<Request>, MessageType<unknown, Response>>,
  answer: (request: Request, call: ApiCall) => Promise<NoInfer<Encodable<Response>>>,
): UnaryHandler {
  return async (request, call) =>
    encode(method.response, await answer(decode(method.request, request), call));
}

/** Refuses calls with a request id, because one id can't deduplicate the several writes that a handler may make. */
function refuseRequestIds({ name }: Method, handler: AnyHandler): AnyHandler {
  return async (input, call, responses) => {
    if (call.requestId === null) return handler(input, call, responses);
    throw apiError('invalid', `${name} can't be repeated safely; send it without ${REQUEST_ID}`);
  };
}

/** Counts the memory of each response until its call ends. */
function trackMemory(handler: UnaryHandler, unread: UnreadResponses): UnaryHandler {
  return async (request, call) => {
    const response = await handler(request, call);
    unread.hold(response, call);
    return response;
  };
}
