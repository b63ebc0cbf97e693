/**
 * Builds the endpoints that gRPC and the JSON gateway serve: one endpoint for each row of the table of methods
 * (core/api/methods.ts). A method gets the back end's own handler, or a state machine (machines.ts). If a method has
 * neither, its request goes to the cluster unchanged. `serveCall` shows the path of such a request, for example a put.
 */
import type { Admission } from '#core/admission/admission.js';
import type { Ticket } from '#core/admission/fair-queue.js';
import { ALL_METHODS, type Method, type MethodName } from '#core/api/methods.js';
import {
  decode,
  encode,
  type Encodable,
  type MessageType,
  type Rpc,
} from '#core/protobuf/index.js';
import { RelevoError } from '#library/index.js';
import type { CallMetrics, MethodCounters } from './call-metrics.js';
import { isMachineMethod } from '../../api/index.js';
import { endsByItself, type CallGate } from '../../shutdown.js';
import type { CutOffCalls } from './cut-off-calls.js';
import { apiError } from './errors.js';
import type {
  AnyHandler,
  ApiCall,
  Cluster,
  DuplexHandler,
  Handlers,
  ServerStreamHandler,
  UnaryHandler,
} from './handler.js';
import type { UnreadResponses } from './unread-responses.js';
import { REQUEST_ID } from './open-call.js';
import { enterQueue, runInTurn, waitForTurn } from './queueing.js';

/** A method as the transports serve it. `handle` may reject, but does not throw. */
export type Endpoint = { readonly method: Method } & (
  | { readonly kind: 'unary'; readonly handle: UnaryHandler }
  | { readonly kind: 'serverStream'; readonly handle: ServerStreamHandler }
  | { readonly kind: 'duplex'; readonly handle: DuplexHandler }
);

export interface EndpointDependencies {
  readonly admission: Admission;
  readonly cluster: Cluster;
  /** The handlers of the methods that do not go to the cluster unchanged. */
  readonly handlers: Partial<Handlers<MethodName>>;
  readonly cutOff: CutOffCalls;
  readonly shutdown: CallGate;
  readonly unread: UnreadResponses;
  readonly metrics: CallMetrics;
}

/** These calls wait for other clients, without a time limit. */
const BLOCKING_METHODS: ReadonlySet<MethodName> = new Set(['Lock', 'Campaign']);

export function createEndpoints(proxy: EndpointDependencies): readonly Endpoint[] {
  return ALL_METHODS.map((method): Endpoint => {
    const handler = findHandler(proxy, method);
    const isStream = method.requestStream || method.responseStream;
    // Timing the blocking methods would trigger the alert for slow requests.
    const counters = proxy.metrics.add(method, !isStream && !BLOCKING_METHODS.has(method.name));
    if (!isStream)
      return { method, kind: 'unary', handle: serveCall(proxy, method, handler, counters) };
    const handle = serveStream(proxy, method, handler, counters);
    const kind = method.requestStream ? 'duplex' : 'serverStream';
    return { method, kind, handle } as Endpoint;
  });
}

/** The path of a call with one request and one response, such as a put, from the port to the router and back. */
function serveCall(
  { admission, cutOff, shutdown, unread }: EndpointDependencies,
  method: Method,
  handler: AnyHandler,
  counters: MethodCounters,
): UnaryHandler {
  // Each request of a lock or an election enters the queue itself (machines.ts).
  const hasOwnRequests = isMachineMethod(method.name);
  const isCounted = endsByItself(method.name);
  return async (request, call) => {
    const startedAt = counters.countStart(call);
    let ticket: Ticket | undefined;
    if (isCounted) shutdown.callAccepted();
    try {
      refuseIfStopping(shutdown, call);
      // 1. The request waits while its address has used up its share of the fair queue.
      ticket = enterQueue(admission, method, counters.countRequest(request), call);
      if (ticket.isWaiting) await waitForTurn(ticket, call);
      if (hasOwnRequests) ticket.leave();
      // 2. A client may ask for an error if this proxy has had no leader for too long.
      if (cutOff.mustWaitForLeader(call)) await cutOff.waitForLeader(call);
      // 3. The router sends the request to a node, holds the request during an election, and retries it
      // (../nodes/cluster.ts, then upstream.ts).
      const response = await (handler as UnaryHandler)(request, call);
      admission.recordSuccess(call.caller, method.number);
      // 4. A large response counts in the pool until the client has read the response.
      unread.hold(response, call);
      counters.countEnd(call, startedAt);
      return counters.countResponse(response);
    } catch (error) {
      if (error instanceof RelevoError) admission.recordFailure(call.caller, error);
      counters.countEnd(call, startedAt, error);
      throw error;
    } finally {
      ticket?.leave();
      if (isCounted) shutdown.callEnded();
    }
  };
}

/** A stream may stay open for ever. So each of its requests waits for its turn, and then leaves the fair queue. */
function serveStream(
  { admission, shutdown }: EndpointDependencies,
  method: Method,
  handler: AnyHandler,
  counters: MethodCounters,
): AnyHandler {
  const isCounted = endsByItself(method.name);
  const admit = (request: Uint8Array, call: ApiCall): Promise<Uint8Array> =>
    runInTurn(admission, method, counters.countRequest(request), call, () => request);
  async function* admitEach(requests: AsyncIterable<Uint8Array>, call: ApiCall) {
    for await (const request of requests) yield await admit(request, call);
  }
  return async (input, call, responses) => {
    const startedAt = counters.countStart(call);
    if (isCounted) shutdown.callAccepted();
    try {
      refuseIfStopping(shutdown, call);
      const admitted =
        Symbol.asyncIterator in input ? admitEach(input, call) : await admit(input, call);
      await handler(admitted, call, responses && counters.countResponses(responses));
      counters.countEnd(call, startedAt);
    } catch (error) {
      counters.countEnd(call, startedAt, error);
      throw error;
    } finally {
      if (isCounted) shutdown.callEnded();
    }
  };
}

/** A call with `isAdmitted` is not new: it is one step of a call that the proxy has accepted. */
function refuseIfStopping(shutdown: CallGate, call: ApiCall): void {
  if (shutdown.hasBegun && call.isAdmitted !== true) throw apiError('stopping');
}

function findHandler(
  { cluster, handlers, cutOff }: EndpointDependencies,
  method: Method,
): AnyHandler {
  const own = handlers[method.name] as AnyHandler | undefined;
  if (own === undefined && method.responseStream)
    throw new TypeError(`the stream ${method.name} needs a handler`);
  const forward: UnaryHandler = (request, call) =>
    cluster.answer?.(method, request, call) ?? cluster.send(method, request, call);
  return cutOff.guard(method, own ? refuseRequestIds(method, own) : (forward as AnyHandler));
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
