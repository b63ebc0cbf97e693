/**
 * etcd's JSON gateway: the same methods over HTTP/1.1 on the same port, for clients without gRPC, such as Patroni. The
 * messages are those of proto/etcd as JSON: bytes in base64, 64-bit numbers as text, names as in the .proto files.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { WebSocketServer } from 'ws';
import type { GrpcServer } from '../../../../runtime/rpc/server/grpc-server.js';
import { requestShape } from '../../../../runtime/rpc/limits/shapes.js';
import { guardedHttp, HTTP_OPTIONS, send } from '../../../../runtime/telemetry/index.js';
import type { Endpoint } from '../dispatch.js';
import { answerCall, refusal } from './calls.js';
import { addCorsHeaders, originProblem } from './headers.js';
import { GatewayResponse, type StalledReaders } from './responses.js';
import { answerWebSocket, upgradingOnly } from './websocket.js';

/**
 * Give it connections with `emit('connection', socket)`. The limits are those of the port, whose largest message has room for
 * base64. `others`: answers other paths, and returns false for those that it does not know. `origins`: the web pages that may call it.
 */
export function jsonGateway(
  endpoints: readonly Endpoint[],
  { memory, messageBytesMax }: Pick<GrpcServer, 'memory' | 'messageBytesMax'>,
  others: (request: IncomingMessage, response: ServerResponse) => boolean,
  stalled: StalledReaders,
  origins: readonly string[] = [],
): Server {
  const byPath = new Map<string, Endpoint>(
    endpoints.flatMap((each) => (each.method.http ?? []).map((path) => [`/v3/${path}`, each])),
  );
  const port = {
    limits: { memory, shapeOf: requestShape },
    bodyBytesMax: messageBytesMax,
    origins,
  };
  const answer = (request: IncomingMessage, response: ServerResponse): void => {
    const path = pathOf(request);
    const endpoint = byPath.get(path);
    const output = new GatewayResponse(response, stalled);
    addCorsHeaders(request, response, origins);
    const problem = originProblem(request, origins);
    if (request.method === 'OPTIONS' && problem === null) output.send('', 200, {});
    else if (!path.startsWith('/v3/')) {
      if (!others(request, response)) send(response, 404, '404 page not found\n');
    } else if (endpoint === undefined) output.refuse(refusal('path-not-found', 'Not Found', 404));
    else if (problem !== null) output.refuse(refusal('permission-denied', problem, 403));
    else if (request.method !== 'POST')
      output.refuse(refusal('unimplemented', 'Method Not Allowed', 501));
    else answerCall({ ...port, endpoint, request, body: request, response, output });
  };
  const isWebSocket = (request: IncomingMessage): boolean =>
    request.headers.upgrade?.toLowerCase() === 'websocket' &&
    byPath.has(pathOf(request)) &&
    originProblem(request, origins) === null;
  const options = { ...HTTP_OPTIONS, IncomingMessage: upgradingOnly(isWebSocket) };
  const server = createServer(options, guardedHttp('the JSON gateway', answer));
  const webSockets = new WebSocketServer({
    noServer: true,
    maxPayload: messageBytesMax,
    autoPong: false,
    handleProtocols: (offered) => offered.has('Bearer') && 'Bearer',
  });
  server.on('upgrade', (request, socket, head) => {
    const endpoint = byPath.get(pathOf(request)) as Endpoint;
    webSockets.handleUpgrade(request, socket, head, (webSocket) =>
      answerWebSocket(webSocket, { ...port, endpoint, request }, stalled),
    );
  });
  server.once('close', () => webSockets.clients.forEach((each) => each.terminate()));
  // It has no port of its own. Node keeps track of connections only after this event.
  server.emit('listening');
  return server;
}

/** Clients of etcd 3.3 use the prefix /v3beta. */
function pathOf({ url = '' }: IncomingMessage): string {
  return (url.split('?', 1)[0] ?? '').replace(/^\/v3beta\//, '/v3/');
}
