/**
 * Builds the endpoints that gRPC and the JSON gateway serve: one for each row of the table of methods
 * (core/api/methods.ts). A method gets the back end's own handler, or a state machine (machines.ts). Without
 * either, its request goes to the cluster unchanged.
 */
import { ALL_METHODS, type Method, type MethodName } from '../../../core/api/methods.js';
import {
  decode,
  encode,
  type Encodable,
  type MessageType,
  type Rpc,
} from '../../../core/protobuf/index.js';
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
 * These calls wait for other clients, so only their single steps count toward the concurrency limit
 * (machines.ts).
 */
const BLOCKING_METHODS: ReadonlySet<MethodName> = new Set(['Lock', 'Campaign']);

/** What a back end gives to the API. */
export interface Api {
  readonly cluster: Cluster;
  /** The methods that the proxy answers itself with this back end, besides those of machines.ts. */
  readonly handlers: Partial<Handlers<MethodName>>;
  /**
   * Reads the names of the active alarms for the health checks, without a login. Rejects with a RelevoError.
   */
  readonly alarms: (isLinearizable: boolean, call: ApiCall) => Promise<readonly string[]>;
}

/** Creates all endpoints. `unread` counts the responses that clients have not read. */
export function createEndpoints(
  { cluster, handlers }: Pick<Api, 'cluster' | 'handlers'>,
  unread: UnreadResponses,
  watchStreams: WatchStreams,
): readonly Endpoint[] {
  const ownHandlers: Partial<Record<MethodName, AnyHandler>> = {
    ...createMachineHandlers(cluster, unread.events, watchStreams),
    ...handlers,
  };
  const endpoints = ALL_METHODS.map((method): Endpoint => {
    const handler = ownHandlers[method.name];
    if (handler === undefined) {
      if (method.responseStream) throw new TypeError(`the stream ${method.name} needs a handler`);
      const send: UnaryHandler = (request, call) =>
        cluster.answer?.(method, request, call) ?? cluster.send(method, request, call);
      return { method, kind: 'unary', handle: trackMemory(send, unread) };
    }
    const handle = refuseRequestIds(method, handler);
    if (method.requestStream) return { method, kind: 'duplex', handle: handle as DuplexHandler };
    if (method.responseStream) {
      return { method, kind: 'serverStream', handle: handle as ServerStreamHandler };
    }
    return { method, kind: 'unary', handle: trackMemory(handle as UnaryHandler, unread) };
  });
  return endpoints.map(limitConcurrency);
}

function limitConcurrency(endpoint: Endpoint): Endpoint {
  if (endpoint.kind !== 'unary' || BLOCKING_METHODS.has(endpoint.method.name)) return endpoint;
  const { method, handle } = endpoint;
  const limit = new ConcurrencyLimit();
  return {
    method,
    kind: 'unary',
    handle: (request, call) => limit.run(method, call, () => handle(request, call)),
  };
}

/**
 * Makes a handler from a function on decoded messages. It gets fields of type `bytes` as strings with one
 * character for each byte.
 */
export function withDecoding<Request, Response>(
  method: Rpc<MessageType<Request>, MessageType<unknown, Response>>,
  answer: (request: Request, call: ApiCall) => Promise<NoInfer<Encodable<Response>>>,
): UnaryHandler {
  return async (request, call) =>
    encode(method.response, await answer(decode(method.request, request), call));
}

type AnyHandler = (input: never, call: ApiCall, responses: Responses) => Promise<unknown>;

/**
 * Refuses calls with a request id. The proxy's own handlers make any number of writes, which one id can't
 * deduplicate.
 */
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
