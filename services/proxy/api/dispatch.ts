/** Gives each row of the table of methods its handler. Unless a back end has its own, the request goes to the cluster as it is. */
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
import { machineHandlers, type WatchStreams } from './machines.js';
import { REQUEST_ID } from './open-call.js';
import { Turns } from './limits/concurrency-limit.js';

/** A method as the transports serve it. `handle` may reject, but does not throw. */
export type Endpoint = { readonly method: Method } & (
  | { readonly kind: 'unary'; readonly handle: UnaryHandler }
  | { readonly kind: 'serverStream'; readonly handle: ServerStreamHandler }
  | { readonly kind: 'duplex'; readonly handle: DuplexHandler }
);

/** They wait for other clients, so only their steps take turns (machines.ts). */
const WAITING_METHODS: ReadonlySet<MethodName> = new Set(['Lock', 'Campaign']);

/** What a back end gives to the API. */
export interface Api {
  readonly cluster: Cluster;
  /** The methods that the proxy answers itself with this back end, besides those of machines.ts. */
  readonly handlers: Partial<Handlers<MethodName>>;
  /** For health checks: reads the names of the active alarms, without a login. Rejects with a RelevoError. */
  readonly alarms: (isLinearizable: boolean, call: ApiCall) => Promise<readonly string[]>;
}

/** `held` counts the responses that clients have not read. */
export function endpointsOf(
  { cluster, handlers }: Pick<Api, 'cluster' | 'handlers'>,
  held: UnreadResponses,
  watchStreams: WatchStreams,
): readonly Endpoint[] {
  const own: Partial<Record<MethodName, AnyHandler>> = {
    ...machineHandlers(cluster, held.events, watchStreams),
    ...handlers,
  };
  const endpoints = ALL_METHODS.map((method): Endpoint => {
    const handler = own[method.name];
    if (handler === undefined) {
      if (method.responseStream) throw new TypeError(`the stream ${method.name} needs a handler`);
      const send: UnaryHandler = (request, call) =>
        cluster.answer?.(method, request, call) ?? cluster.send(method, request, call);
      return { method, kind: 'unary', handle: counted(send, held) };
    }
    const handle = withoutRequestId(method, handler);
    if (method.requestStream) return { method, kind: 'duplex', handle: handle as DuplexHandler };
    if (method.responseStream) {
      return { method, kind: 'serverStream', handle: handle as ServerStreamHandler };
    }
    return { method, kind: 'unary', handle: counted(handle as UnaryHandler, held) };
  });
  return endpoints.map(takingTurns);
}

function takingTurns(endpoint: Endpoint): Endpoint {
  if (endpoint.kind !== 'unary' || WAITING_METHODS.has(endpoint.method.name)) return endpoint;
  const { method, handle } = endpoint;
  const turns = new Turns();
  return {
    method,
    kind: 'unary',
    handle: (request, call) => turns.run(method, call, () => handle(request, call)),
  };
}

/** A handler for decoded messages. Bytes fields of the request are byte strings. */
export function decoding<Request, Response>(
  method: Rpc<MessageType<Request>, MessageType<unknown, Response>>,
  answer: (request: Request, call: ApiCall) => Promise<NoInfer<Encodable<Response>>>,
): UnaryHandler {
  return async (request, call) =>
    encode(method.response, await answer(decode(method.request, request), call));
}

type AnyHandler = (input: never, call: ApiCall, responses: Responses) => Promise<unknown>;

/** The proxy's own handlers make any number of writes, so they can't keep the promise of a request id. */
function withoutRequestId({ name }: Method, handler: AnyHandler): AnyHandler {
  return async (input, call, responses) => {
    if (call.requestId === null) return handler(input, call, responses);
    throw apiError('invalid', `${name} can't be repeated safely; send it without ${REQUEST_ID}`);
  };
}

function counted(handler: UnaryHandler, held: UnreadResponses): UnaryHandler {
  return async (request, call) => {
    const response = await handler(request, call);
    held.hold(response, call);
    return response;
  };
}
