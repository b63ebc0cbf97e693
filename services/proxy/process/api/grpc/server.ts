/**
 * Serves the endpoints of the API over gRPC. This module turns each gRPC call into an `ApiCall`, and each error of a
 * handler into a status with trailers. Messages stay encoded in both directions, because the proxy forwards most of
 * them unread.
 */
import type {
  handleUnaryCall,
  ServerDuplexStream,
  ServerUnaryCall,
  UntypedHandleCall,
} from '@grpc/grpc-js';
import type { GrpcServer } from '#runtime/rpc/server/grpc-server.js';
import { grpcStatus, unaryError, type UnaryError } from '#runtime/rpc/errors.js';
import { StreamingCall } from '#runtime/rpc/http2/server-call.js';
import { callerOf } from '#runtime/rpc/caller.js';
import { asBuffer } from '#runtime/rpc/transport/encoded-message.js';
import { NO_CONNECTION_MESSAGE, RefusedCall } from '../cut-off-calls.js';
import type { Endpoint } from '../dispatch.js';
import { toApiFailure } from '../errors.js';
import { API_VERSION, HAS_LEADER, OpenCall, REQUEST_ID } from '../open-call.js';
import { readRequests, adaptResponses } from '../streams.js';

type UnaryCall = ServerUnaryCall<Uint8Array, Uint8Array>;
/** A streaming call. `request` is set only for server streaming. */
type StreamCall = ServerDuplexStream<Uint8Array, Uint8Array> & Pick<UnaryCall, 'request'>;

/** What unary calls and streams have in common. */
type GrpcCall = Pick<
  UnaryCall,
  'cancelled' | 'getDeadline' | 'getHost' | 'getPeer' | 'metadata'
> & {
  on(event: 'cancelled', listener: () => void): unknown;
};

const HANDLER_TYPES = { unary: 'unary', serverStream: 'serverStream', duplex: 'bidi' } as const;

/** Registers the endpoints. Returns the full names of their services, such as `etcdserverpb.KV`. */
export function serveGrpc(server: GrpcServer, endpoints: readonly Endpoint[]): string[] {
  for (const endpoint of endpoints) {
    const { method, kind } = endpoint;
    const handle =
      kind === 'unary'
        ? adaptUnaryHandler(endpoint.handle)
        : (stream: StreamCall) => answerStream(endpoint, stream);
    const type = HANDLER_TYPES[kind];
    server.registerAdmitted(method.path, handle as UntypedHandleCall, asBuffer, keepEncoded, type);
  }
  // A path has the form /SERVICE/METHOD.
  return [...new Set(endpoints.flatMap(({ method }) => method.path.split('/', 2).slice(1)))];
}

/** Reads the caller, the deadline and the metadata of a call. Throws a RelevoError if the request id is malformed. */
export function openCall(grpc: GrpcCall): OpenCall {
  const deadline = Number(grpc.getDeadline());
  const { metadata } = grpc;
  const [hasLeader] = metadata.get(HAS_LEADER);
  const [version] = metadata.get(API_VERSION);
  const requestIds = metadata.get(REQUEST_ID);
  const authority = grpc.getHost();
  const call = new OpenCall(callerOf(grpc), deadline, requestIds, hasLeader, version, authority);
  // gRPC emits this event at the end of every call, also after a complete response.
  grpc.on('cancelled', () => call.end());
  if (grpc.cancelled) call.end();
  return call;
}

export function toGrpcError(error: unknown): UnaryError {
  const failure = toApiFailure(error);
  // After etcd's text "server stopped", the Go client fails a write, and ends a watch that needs a new login.
  const isStopping = failure.code === 'stopping' || failure.code === 'closed';
  const message =
    isStopping && failure.outcome === 'not-done' ? NO_CONNECTION_MESSAGE : failure.message;
  return { ...unaryError({ ...failure, message }), code: grpcStatus(failure.status) };
}

/** Makes a gRPC handler from an asynchronous function. `toError` converts the errors that the function throws. */
export function adaptUnaryHandler<Request, Response>(
  handle: (request: Request, call: OpenCall) => Promise<Response>,
  toError = toGrpcError,
): handleUnaryCall<Request, Response> {
  return (grpc, respond) => {
    try {
      handle(grpc.request, openCall(grpc)).then(
        (response) => respond(null, response),
        (error: unknown) => respond(toError(error)),
      );
    } catch (error) {
      respond(toError(error));
    }
  };
}

async function answerStream(
  endpoint: Exclude<Endpoint, { kind: 'unary' }>,
  stream: StreamCall,
): Promise<void> {
  let call: OpenCall | undefined;
  try {
    call = openCall(stream);
    const responses = adaptResponses(stream, call);
    if (endpoint.kind === 'serverStream') await endpoint.handle(stream.request, call, responses);
    else await endpoint.handle(readRequests(stream, responses, call), call, responses);
    if (!call.aborted) stream.end();
  } catch (error) {
    if (call?.aborted === true) return;
    // `RefusedCall`: this proxy has lost the cluster, and has refused the call before its handler ran.
    if (error instanceof RefusedCall && call !== undefined && tryRedirect(stream, call)) return;
    stream.emit('error', toGrpcError(error));
  } finally {
    call?.end();
  }
}

/**
 * Refuses a stream at the level of HTTP/2, so that its client retries at another proxy. Returns true if that has ended
 * the stream. Only our own HTTP/2 server can do this.
 *
 * etcd's Go client uses its endpoints round-robin. With two endpoints, and a login before each attempt, every attempt
 * would come here. So `sendAway` makes such a client use its other endpoints for some seconds.
 */
function tryRedirect(stream: unknown, { caller, apiVersion }: OpenCall): boolean {
  if (!(stream instanceof StreamingCall)) return false;
  // Only the Go client sends `apiVersion`. This proxy refuses its logins now, so its token came from another proxy.
  if (apiVersion !== undefined && caller.token !== undefined) stream.sendAway();
  return stream.refuse();
}

/** This is not the shared `passThrough`, because the server skips size checks and decompression for that codec. */
const keepEncoded = (request: Buffer): Uint8Array => request;
