/**
 * etcd's JSON gateway: the same methods over HTTP/1.1 on the same port, for clients without gRPC, such as Patroni. The
 * messages are those of proto/etcd as JSON: bytes in base64, 64-bit numbers as text, names as in the .proto files.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { GrpcServer } from '../../../../runtime/rpc/transport/grpc-server.js';
import { requestShape } from '../../../../runtime/rpc/transport/shapes.js';
import { guardedHttp, HTTP_OPTIONS } from '../../../../runtime/telemetry/index.js';
import type { Endpoint } from '../dispatch.js';
import { answerCall, refusal } from './calls.js';
import { GatewayResponse, type StalledReaders } from './responses.js';

/**
 * Give it connections with `emit('connection', socket)`. The limits are those of the port, whose largest message has room for
 * base64. `others`: answers other paths, and returns false for those that it does not know.
 */
export function jsonGateway(
  endpoints: readonly Endpoint[],
  { memory, messageBytesMax }: Pick<GrpcServer, 'memory' | 'messageBytesMax'>,
  others: (request: IncomingMessage, response: ServerResponse) => boolean,
  stalled: StalledReaders,
): Server {
  const byPath = new Map<string, Endpoint>(
    endpoints.flatMap((each) => (each.method.http ?? []).map((path) => [`/v3/${path}`, each])),
  );
  const limits = { memory, shapeOf: requestShape };
  const answer = (request: IncomingMessage, response: ServerResponse): void => {
    const path = (request.url ?? '').split('?', 1)[0] ?? '';
    const endpoint = byPath.get(path);
    const output = new GatewayResponse(response, stalled);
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
  const server = createServer(HTTP_OPTIONS, guardedHttp('the JSON gateway', answer));
  // It has no port of its own. Node keeps track of connections only after this event.
  server.emit('listening');
  return server;
}
