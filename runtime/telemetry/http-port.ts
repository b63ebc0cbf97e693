/**
 * Serves the HTTP port of a node or a proxy: /livez (also as /healthz), /readyz and /metrics.
 * With TLS, health checks need no client certificate, because load balancers have none.
 * All other paths need a client certificate if the port for clients requires certificates.
 */
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http';
import https from 'node:https';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { listen } from '../rpc/server/connection-gate.js';
import type { HttpResponse } from '../rpc/server/http-exchange.js';
import { http1Refusal } from '../rpc/server/protocol-detection.js';
import { admit, type ConnectionLimit } from '../rpc/limits/connection-limit.js';
import { answerAfterHalfClose, cancelAtHalfClose } from './half-close.js';
import { failResponse, guardedHttp, HTTP_OPTIONS } from './http-boundary.js';
import type { TlsIdentity } from '../tls/index.js';
import type { Metrics } from './metrics.js';
import type { ClientMemory } from '#core/memory/client-memory.js';
import { countConnection } from '../rpc/limits/port-memory.js';

export interface HttpPortOptions {
  readonly host: string;
  /** Port 0 takes any free port. */
  readonly port: number;
  /** Returns why the process is not ready, which /readyz shows, or null if it is ready. */
  readonly notReady: () => string | null;
  readonly metrics: Metrics;
  readonly limit?: ConnectionLimit;
  /** The pool in which the connections and requests count. */
  readonly memory?: ClientMemory;
  /** The certificates for HTTPS. Without them, the port uses plain HTTP. */
  readonly secure?: TlsIdentity | undefined;
  /** Handles other paths, for example the dashboard's pages. Returns false for an unknown path. */
  readonly handleOtherPath?: (
    request: IncomingMessage,
    response: ServerResponse,
    keepOpen: KeepOpen,
  ) => boolean;
}

/** Sets how long this response may be idle. A half-close then ends it. */
export type KeepOpen = (timeoutMs: number) => void;

export interface HttpPort {
  readonly port: number;
  close(): Promise<void>;
}

/** The connection limit of this port. It is enough for monitoring, load balancers and browsers. */
export const HTTP_CONNECTIONS = { connectionsMax: 1_024 } as const;
/** A request without any progress for this time is ended, because its response holds memory. */
const IDLE_TIMEOUT_MS = 10_000;
/** The limit is low, because monitoring and browsers do not pipeline, and each request may cost milliseconds. */
const PIPELINED_MAX = 16;
/** An error message repeats at most this many characters of the path. */
const QUOTED_PATH_MAX = 80;

/** Starts the server. Rejects with the system's error if it cannot listen. */
export async function startHttpPort(options: HttpPortOptions): Promise<HttpPort> {
  const listener = guardedHttp(
    'the HTTP port',
    (request, response) => {
      const { socket } = request;
      socket.setTimeout(IDLE_TIMEOUT_MS);
      response.once('close', () => socket.setTimeout(0));
      route(options, request, response, (ms) => {
        socket.setTimeout(ms);
        cancelAtHalfClose(response);
      });
    },
    options.memory,
    PIPELINED_MAX,
  );
  const { secure } = options;
  const server =
    secure === undefined ? createServer(HTTP_OPTIONS, listener) : httpsServer(secure, listener);
  answerAfterHalfClose(server);
  limitConnections(server, options);
  const { host, port } = options;
  const boundPort = await listen(server, { host, port, exclusive: true });
  return { port: boundPort, close: () => closeServer(server) };
}

/** The server always uses the current files. The listener must check the caller of each request. */
function httpsServer(identity: TlsIdentity, listener: RequestListener): Server {
  const server = https.createServer({ ...HTTP_OPTIONS, ...identity.serverOptions }, listener);
  const unsubscribe = identity.subscribe(() => server.setSecureContext(identity.serverOptions));
  server.once('close', unsubscribe);
  return server;
}

function limitConnections(server: Server, { limit, memory, secure }: HttpPortOptions): void {
  if (limit === undefined) return;
  // Runs before Node's own listener, which would start to read.
  server.prependListener('connection', (socket: Socket) => {
    const refusal = admit(limit, socket);
    if (refusal !== null)
      socket.end(http1Refusal(refusal, '503 Service Unavailable'), () => socket.destroy());
    else if (memory !== undefined) countConnection(memory, socket, secure !== undefined);
  });
}

function route(
  options: HttpPortOptions,
  request: IncomingMessage,
  response: ServerResponse,
  keepOpen: KeepOpen,
): void {
  const path = (request.url ?? '/').split('?', 1)[0] ?? '/';
  if (!HEALTH_PATHS.has(path) && isRefused(request.socket, options)) {
    send(
      response,
      403,
      `${path.slice(0, QUOTED_PATH_MAX)} requires a client certificate of this cluster; /livez and /readyz do not\n`,
    );
  } else if (!HEALTH_PATHS.has(path) && path !== '/metrics') {
    if (options.handleOtherPath?.(request, response, keepOpen) !== true)
      send(response, 404, 'no such page; try /livez, /readyz or /metrics\n');
  } else if (request.method !== 'GET' && request.method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD');
    send(response, 405, `${path} accepts only GET requests\n`);
  } else if (path === '/metrics') {
    options.metrics
      .text()
      .then((text) => send(response, 200, text, options.metrics.contentType))
      .catch(failResponse(response, path));
  } else {
    const reason = path === '/readyz' ? options.notReady() : null;
    send(response, reason === null ? 200 : 503, `${reason ?? 'ok'}\n`);
  }
}

const HEALTH_PATHS: ReadonlySet<string> = new Set(['/livez', '/healthz', '/readyz']);

/**
 * `admit` verifies the certificate. It returns an object for an accepted caller, and an error text for a refused one.
 */
function isRefused(socket: Socket, { secure }: HttpPortOptions): boolean {
  return socket instanceof TLSSocket && typeof secure?.admit(socket) !== 'object';
}

export function send(
  response: HttpResponse,
  status: number,
  body: string | Buffer,
  contentType = 'text/plain; charset=utf-8',
  cacheControl = 'no-store',
): void {
  response.writeHead(status, {
    'content-type': contentType,
    'content-length': Buffer.byteLength(body),
    'cache-control': cacheControl,
    'x-content-type-options': 'nosniff',
  });
  response.end(response.req.method === 'HEAD' ? undefined : body);
}

function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => {
      resolve();
    });
    server.closeAllConnections();
  });
}
