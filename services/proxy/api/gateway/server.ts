/**
 * etcd's JSON gateway: the same methods over HTTP/1.1 on the same port, for clients without gRPC, such as Patroni. The
 * messages are those of proto/etcd as JSON: bytes in base64, 64-bit numbers as text, names as in the .proto files.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { GrpcServer } from '../../../../runtime/rpc/transport/grpc-server.js';
import { requestShape } from '../../../../runtime/rpc/transport/shapes.js';
import { guardedHttp } from '../../../../runtime/telemetry/index.js';
import type { Endpoint } from '../dispatch.js';
import { answerCall, refusal } from './calls.js';
import { GatewayResponse } from './responses.js';

/** A request that arrives more slowly is ended, so that its body is not held for long. */
const REQUEST_MS_MAX = 30_000;

/**
 * Give it connections with `emit('connection', socket)`. The limits are those of the port, whose largest message has room for base64. `others`: answers other paths, and
 * returns false for those that it does not know. `requestMsMax`: the time for the body of a unary call. Headers get a third of
 * it, and a client that reads nothing gets half.
 */
export function jsonGateway(
  endpoints: readonly Endpoint[],
  { memory, messageBytesMax }: Pick<GrpcServer, 'memory' | 'messageBytesMax'>,
  others: (request: IncomingMessage, response: ServerResponse) => boolean,
  requestMsMax = REQUEST_MS_MAX,
): Server {
  const byPath = new Map<string, Endpoint>(
    endpoints.flatMap((each) => (each.method.http ?? []).map((path) => [`/v3/${path}`, each])),
  );
  const limits = { memory, shapeOf: requestShape };
  // The body of a stream has no end, so Node must not limit its time.
  const timeouts = {
    headersTimeout: requestMsMax / 3,
    requestTimeout: 0,
    connectionsCheckingInterval: requestMsMax / 10,
  };
  const answer = (request: IncomingMessage, response: ServerResponse): void => {
    const path = (request.url ?? '').split('?', 1)[0] ?? '';
    const endpoint = byPath.get(path);
    const output = new GatewayResponse(response, requestMsMax / 2);
    if (endpoint?.kind !== 'duplex') limitBody(request, output, requestMsMax);
    if (endpoint === undefined) {
      const text = `there is no ${path.slice(0, 80)}`;
      if (!others(request, response)) output.refuse(refusal('unimplemented', text, 404));
    } else if (request.headers.origin !== undefined) {
      // Else any web page that somebody opens on this machine could write keys.
      output.refuse(refusal('permission-denied', 'this API is not for web pages', 403));
    } else if (request.method !== 'POST') {
      output.refuse(refusal('unimplemented', 'use POST with a JSON body', 405));
    } else
      answerCall({ endpoint, request, response, output, limits, bodyBytesMax: messageBytesMax });
  };
  const server = createServer(timeouts, guardedHttp('the JSON gateway', answer));
  // It has no port of its own. Node keeps track of connections, and checks their time limit, only after this event.
  server.emit('listening');
  return server;
}

function limitBody(request: IncomingMessage, output: GatewayResponse, ms: number): void {
  const timer = setTimeout(() => {
    if (request.complete) return;
    const text = `the request's body was not complete after ${ms} ms; nothing was done, send it again`;
    output.refuse(refusal('timeout', text, 408));
    // The response leaves the process at the end of this turn. The rest of the body must not be read.
    setImmediate(() => request.destroy());
  }, ms).unref();
  request.once('close', () => clearTimeout(timer));
}
