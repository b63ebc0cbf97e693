/** Serves the API over gRPC. Messages stay encoded in both directions. */
import type {
  sendUnaryData,
  Server,
  ServerDuplexStream,
  ServerUnaryCall,
  UntypedHandleCall,
} from '@grpc/grpc-js';
import { grpcStatus, unaryError, type UnaryError } from '../../../../runtime/rpc/errors.js';
import { StreamingCall } from '../../../../runtime/rpc/http2/server-call.js';
import { callerOf } from '../../../../runtime/rpc/caller.js';
import {
  asBuffer,
  type EncodedMessage,
} from '../../../../runtime/rpc/transport/encoded-message.js';
import { NotBegun } from '../cut-off-calls.js';
import type { Endpoint } from '../dispatch.js';
import { failureOf } from '../errors.js';
import type { UnaryHandler } from '../handler.js';
import { API_VERSION, HAS_LEADER, OpenCall, REQUEST_ID } from '../open-call.js';
import { requestsFrom, responsesTo } from '../streams.js';

type UnaryCall = ServerUnaryCall<Uint8Array, Uint8Array>;
/** It has a `request` if the client sends only one. */
type StreamCall = ServerDuplexStream<Uint8Array, Uint8Array> & Pick<UnaryCall, 'request'>;

/** What unary calls and streams have in common. */
type GrpcCall = Pick<UnaryCall, 'cancelled' | 'getDeadline' | 'getPeer' | 'metadata'> & {
  on(event: 'cancelled', listener: () => void): unknown;
};

const TYPES = { unary: 'unary', serverStream: 'serverStream', duplex: 'bidi' } as const;

/** Returns the full names of the services, such as `etcdserverpb.KV`. */
export function serveGrpc(server: Server, endpoints: readonly Endpoint[]): string[] {
  for (const endpoint of endpoints) {
    const handle =
      endpoint.kind === 'unary'
        ? unaryHandler(endpoint.handle)
        : (stream: StreamCall) => answerStream(endpoint, stream);
    const { method, kind } = endpoint;
    server.register(method.path, handle as UntypedHandleCall, asBuffer, asItIs, TYPES[kind]);
  }
  return [...new Set(endpoints.flatMap(({ method }) => method.path.split('/', 2).slice(1)))];
}

/** Throws a RelevoError if the request id is malformed. */
export function callOf(grpc: GrpcCall): OpenCall {
  const deadline = Number(grpc.getDeadline());
  const { metadata } = grpc;
  const [hasLeader] = metadata.get(HAS_LEADER);
  const [version] = metadata.get(API_VERSION);
  const call = new OpenCall(callerOf(grpc), deadline, metadata.get(REQUEST_ID), hasLeader, version);
  // gRPC emits this event at the end of every call, also after a complete response.
  grpc.on('cancelled', () => call.end());
  if (grpc.cancelled) call.end();
  return call;
}

export function grpcErrorOf(error: unknown): UnaryError {
  const failure = failureOf(error);
  return { ...unaryError(failure), code: grpcStatus(failure.status) };
}

function unaryHandler(handle: UnaryHandler) {
  return (grpc: UnaryCall, respond: sendUnaryData<EncodedMessage>): void => {
    try {
      handle(grpc.request, callOf(grpc)).then(
        (response) => respond(null, response),
        (error: unknown) => respond(grpcErrorOf(error)),
      );
    } catch (error) {
      respond(grpcErrorOf(error));
    }
  };
}

async function answerStream(
  endpoint: Exclude<Endpoint, { kind: 'unary' }>,
  stream: StreamCall,
): Promise<void> {
  let call: OpenCall | undefined;
  try {
    call = callOf(stream);
    const responses = responsesTo(stream, call);
    if (endpoint.kind === 'serverStream') await endpoint.handle(stream.request, call, responses);
    else await endpoint.handle(requestsFrom(stream, responses, call), call, responses);
    if (!call.aborted) stream.end();
  } catch (error) {
    if (call?.aborted === true) return;
    if (error instanceof NotBegun && call !== undefined && redirect(stream, call)) return;
    stream.emit('error', grpcErrorOf(error));
  } finally {
    call?.end();
  }
}

/**
 * Helps the client of a stream that was not begun to reach another proxy. Returns true if that has ended the stream.
 * etcd's Go client uses its endpoints in turn. With two of them, and one other call before each attempt, all attempts would come here.
 */
function redirect(stream: unknown, { caller, apiVersion }: OpenCall): boolean {
  if (!(stream instanceof StreamingCall)) return false;
  // It logs in before each stream, so a token shows that it has another proxy. gRPC does not repeat its keep-alive streams.
  if (apiVersion !== undefined && caller.token !== undefined) stream.sendAway();
  return stream.refuse();
}

/** Not `passThrough`: the port does not measure or decompress the messages of methods with that codec. */
const asItIs = (request: Buffer): Uint8Array => request;
