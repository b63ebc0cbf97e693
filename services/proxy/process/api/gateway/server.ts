/**
 * etcd's JSON gateway: the same methods over HTTP on the same port, for clients without gRPC, such as Patroni. The
 * messages are those of proto/etcd as JSON: bytes in base64, 64-bit numbers as text, names as in the .proto files.
 */
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Socket } from 'node:net';
import { WebSocketServer } from 'ws';
import type { GrpcServer } from '#runtime/rpc/server/grpc-server.js';
import {
  askForBody,
  type HttpHandler,
  type HttpRequest,
  type HttpResponse,
} from '#runtime/rpc/server/http-exchange.js';
import { answerAfterHalfClose, cancelAtHalfClose } from '#runtime/telemetry/half-close.js';
import { guardedHttp, HTTP_OPTIONS, runGuarded, send } from '#runtime/telemetry/index.js';
import { endsByItself } from '#services/proxy/shutdown.js';
import type { Endpoint } from '../dispatch.js';
import { answerParseError, refuseForbiddenBytes } from '../http/parse-errors.js';
import { answerCall } from './calls.js';
import { addCorsHeaders, checkOrigin } from './headers.js';
import { createRefusal, GatewayResponse } from './responses.js';
import { answerWebSocket, restrictUpgrades } from './websocket.js';

/** The same routes for both versions of HTTP. They share the limits of the client port. */
export interface JsonGateway {
  /** This server does not listen: the client port passes connections to it with `emit('connection', socket)`. */
  readonly http1: Server;
  readonly http2: HttpHandler;
}

const LOG_LABEL = 'the JSON gateway';

/**
 * `handleOtherPath` answers the paths outside /v3/, and returns false for unknown paths. `origins` lists the web pages
 * that may call the API. `servePlain` answers the paths below /v1/ (../http/).
 */
export function createJsonGateway(
  endpoints: readonly Endpoint[],
  { requestLimits: limits, messageBytesMax }: Pick<GrpcServer, 'requestLimits' | 'messageBytesMax'>,
  handleOtherPath: (request: HttpRequest, response: HttpResponse) => boolean,
  origins: readonly string[] = [],
  servePlain?: HttpHandler,
): JsonGateway {
  const byPath = new Map<string, Endpoint>(
    endpoints.flatMap((each) => (each.method.http ?? []).map((path) => [`/v3/${path}`, each])),
  );
  const sharedSettings = { limits, bodyBytesMax: messageBytesMax, origins };
  const handleRequest = (request: HttpRequest, response: HttpResponse): void => {
    if (servePlain !== undefined && isPlain(request)) {
      servePlain(request, response);
      return;
    }
    // Plain HTTP asks for a body only after it has checked the head.
    askForBody(response);
    const path = normalizePath(request);
    const endpoint = byPath.get(path);
    const output = new GatewayResponse(response, limits);
    addCorsHeaders(request, response, origins);
    const originError = checkOrigin(request, origins);
    if (request.method === 'OPTIONS' && originError === null) output.send('', 200, {});
    else if (!path.startsWith('/v3/')) {
      if (!handleOtherPath(request, response)) send(response, 404, '404 page not found\n');
    } else if (endpoint === undefined)
      output.refuse(createRefusal('path-not-found', 'Not Found', 404));
    else if (originError !== null)
      output.refuse(createRefusal('permission-denied', originError, 403));
    else if (request.method !== 'POST')
      output.refuse(createRefusal('unimplemented', 'Method Not Allowed', 501));
    else {
      if (!endsByItself(endpoint.method.name)) cancelAtHalfClose(response);
      answerCall({ ...sharedSettings, endpoint, request, body: request, response, output });
    }
  };
  const isWebSocket = (request: IncomingMessage): boolean =>
    request.headers.upgrade?.toLowerCase() === 'websocket' &&
    byPath.has(normalizePath(request)) &&
    checkOrigin(request, origins) === null;
  const options = { ...HTTP_OPTIONS, IncomingMessage: restrictUpgrades(isWebSocket) };
  const listener = guardedHttp(LOG_LABEL, handleRequest, limits.memory);
  const server = createServer(options, listener);
  server.on('connection', keepPauses).on('clientError', answerParseError);
  server.on('checkContinue', listener);
  answerAfterHalfClose(server);
  const webSockets = new WebSocketServer({
    noServer: true,
    maxPayload: messageBytesMax,
    // websocket.ts answers pings itself, and reads a browser's token from the subprotocols `Bearer, TOKEN`.
    autoPong: false,
    handleProtocols: (offered) => offered.has('Bearer') && 'Bearer',
  });
  server.on('upgrade', (request, socket, head) => {
    const endpoint = byPath.get(normalizePath(request)) as Endpoint;
    webSockets.handleUpgrade(request, socket, head, (webSocket) =>
      answerWebSocket(webSocket, { ...sharedSettings, endpoint, request }),
    );
  });
  server.once('close', () => webSockets.clients.forEach((each) => each.terminate()));
  // Node.js tracks a server's connections only after this event, and this server never listens by itself.
  server.emit('listening');
  const http2: HttpHandler = (request, response) =>
    runGuarded(
      LOG_LABEL,
      response,
      () => refuseForbiddenBytes(response) || handleRequest(request, response),
    );
  return { http1: server, http2 };
}

/**
 * Node's parser reads past the socket object, and follows only its events `pause` and `resume`. But `resume` is emitted
 * a tick after its call, so a pause can be lost while the parser gets the bytes that the port has put back:
 * 1. The socket is resumed.
 * 2. The bytes fill the buffer of a waiting body, which pauses the socket.
 * 3. The event `resume` arrives, and the parser reads on. A paused socket emits no second `pause`, so nothing stops it.
 */
function keepPauses(socket: Socket): void {
  socket.on('resume', () => {
    if (socket.isPaused()) socket.emit('pause');
  });
}

const isPlain = ({ url = '' }: HttpRequest): boolean => url.startsWith('/v1/');

/** Returns the path without its query. The prefix /v3beta, which clients of etcd 3.3 use, becomes /v3. */
function normalizePath({ url = '' }: HttpRequest): string {
  return (url.split('?', 1)[0] ?? '').replace(/^\/v3beta\//, '/v3/');
}
