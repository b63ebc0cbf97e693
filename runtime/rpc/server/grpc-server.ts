/**
 * The gRPC server behind every gRPC port of a node or proxy. It extends the server of grpc-js with the limits and
 * identity checks that a port needs when its callers are not trusted.
 *
 * `ConnectionGate` accepts the connections. Then either grpc-js or the fast path, which is our own HTTP/2 in `../http2/`,
 * serves them with the same handlers and limits.
 */
import { Server, ServerCredentials, type ServerOptions } from '@grpc/grpc-js';
import type { RequestLimits } from '../limits/call-memory.js';
import { Admission } from '../../../core/admission/admission.js';
import { passThrough } from '../transport/raw-messages.js';
import { ClientMemory } from '../../../core/memory/client-memory.js';
import type { Method, Services } from '../http2/server-call.js';
import { ServerConnection, type ServerLimits } from '../http2/server-connection.js';
import { sanitizeMetadata } from '../caller.js';
import { PREFACE } from './protocol-detection.js';
import { callerInterceptor, errorInterceptor, type Explain } from './interceptors.js';
import { callerNames, type CertificateNames, type TlsIdentity } from '../../tls/index.js';
import type { Http2Server, ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { ConnectionGate, type ConnectionGateEvents } from './connection-gate.js';
import type { ConnectionLimits } from '../limits/connection-limit.js';
import { ReconnectDelay } from './reconnect-delay.js';
import { SessionGuard } from '../limits/session-guard.js';
import type { SessionLimits, ServerContext } from '../limits/session-limits.js';
import { RejectionLog, type RejectionReport } from './rejection-log.js';
import { admitHandler, guardHandler, type Handler } from './call-boundary.js';
import { guardNewStreams, type StreamSource } from './new-streams.js';
import { HttpBridge } from './http-bridge.js';
import { limitInterceptor } from '../limits/limit-interceptor.js';
import { requestErrors } from '../request-errors.js';
import { countConnection, peerOf } from '../limits/port-memory.js';
import { SERVER_MESSAGE_BYTES_MAX } from '../transport/channel-options.js';
import { startPolling } from '../../lifecycle/polling.js';

export type GrpcServerLimits = ConnectionLimits & SessionLimits;

export interface GrpcServerOptions {
  readonly limits: GrpcServerLimits;
  /** Whether the fast path serves the connections, which is the default. Otherwise grpc-js does. */
  readonly fastHttp2?: boolean;
  /** Replaces the errors for unary requests that are too large or malformed. By default the texts of grpc-js are kept. */
  readonly explain?: Explain;
  /** Lets the server estimate the memory of a request before decoding it. By default only its length counts. */
  readonly shapeOf?: RequestLimits['shapeOf'];
  /** The setting MAX_REQUEST_BYTES. */
  readonly requestBytesMax?: number;
  /** The pool for the callers of this port. By default the port has its own, so that clients cannot evict other nodes. */
  readonly memory?: ClientMemory;
  /** The TLS identity of this server. Without one, connections are plaintext. */
  readonly identity?: TlsIdentity | null;
  /** The identity for callers that ask for CLUSTER_SERVER_NAME. The default is `identity`. */
  readonly clusterIdentity?: TlsIdentity | null;
  /** Whether nodes and proxies may forward calls to this port in the name of a client. The default is false. */
  readonly acceptsForwarded?: boolean;
  /** Serves HTTP/1.1 connections, and HTTP/2 requests that are not gRPC. Without this handler, both are rejected. */
  readonly http1?: (socket: Socket) => void;
  /** Reports rejected and closed connections, at most once a second. */
  readonly connectionRejected?: (report: RejectionReport) => void;
}

/** Serves a connection after the HTTP/2 preface, the fixed first bytes of a client, has arrived. */
type Serve = (socket: Socket, context: ServerContext) => void;

/** A port's own pool fits the largest message of a node, with the overhead of its frames. */
const OWN_POOL_BYTES = 1.25 * SERVER_MESSAGE_BYTES_MAX;
const MEMORY_TICK_MS = 1_000;
/** How long an abusive client has to read the reason, before its connection is closed. */
const CLOSE_DELAY_MS = 250;
/** The turns of the event loop between two rounds of the fair queue. */
const TURNS_BETWEEN_ROUNDS = 8;

export class GrpcServer extends Server {
  readonly requestLimits: RequestLimits;
  readonly messageBytesMax: number;
  readonly admission: Admission;
  readonly #closers = new Map<string, (reason: string) => void>();
  readonly #stopMemoryTicks: () => void;
  readonly #gate: ConnectionGate;
  /** The names in each caller's certificate, by the `getPeer()` of its calls. */
  readonly #certificateNames: Map<string, CertificateNames>;
  readonly #bridge: HttpBridge | null;
  readonly #methods = new Map<string, Method>();
  readonly #grpcJsSockets = new Set<Socket>();
  readonly #fastConnections = new Set<ServerConnection>();
  /** During a graceful shutdown, this is called when the last connection of the fast path has closed. */
  #onDrained: (() => void) | null = null;

  constructor(grpcOptions: Omit<ServerOptions, 'interceptors'>, options: GrpcServerOptions) {
    const { limits, identity = null, connectionRejected = () => undefined, http1 } = options;
    const {
      acceptsForwarded = false,
      fastHttp2 = true,
      explain = () => null,
      shapeOf = () => undefined,
      requestBytesMax = Infinity,
      memory = new ClientMemory(OWN_POOL_BYTES),
    } = options;
    const { responseBytesMax, ...http2Limits } = readLimits(grpcOptions);
    const requests = { shapeOf, memory, stallTimeoutMs: limits.stallTimeoutMs };
    const certificateNames = new Map<string, CertificateNames>();
    const callers = callerInterceptor((peer) => certificateNames.get(peer), acceptsForwarded);
    super({
      ...grpcOptions,
      interceptors: [
        limitInterceptor(requests, http2Limits.messageBytesMax),
        callers,
        errorInterceptor(explain),
      ],
    });
    this.requestLimits = requests;
    this.admission = new Admission(requestBytesMax, yieldTurns);
    this.#stopMemoryTicks = startPolling(MEMORY_TICK_MS, () => memory.tick());
    this.messageBytesMax = http2Limits.messageBytesMax;
    this.#certificateNames = certificateNames;
    this.#bridge = http1 === undefined ? null : new HttpBridge(http1, limits);
    const rejectionLog = new RejectionLog(connectionRejected);
    const services = { methods: this.#methods, responseBytesMax, explain, requests };
    const serve = fastHttp2
      ? this.#createFastPath({ ...limits, ...http2Limits }, services, acceptsForwarded)
      : this.#createGrpcJsPath(limits);
    const events: ConnectionGateEvents = {
      admitted: (socket) => countConnection(memory, socket, identity !== null),
      accepted: (socket) => {
        try {
          if (!this.#recordCertificate(socket)) return;
          const { remoteAddress = 'unknown' } = socket;
          const reportAbuse = (reason: string): void => rejectionLog.add(remoteAddress, reason);
          const peer = peerOf(socket);
          socket.once('close', () => this.#closers.delete(peer));
          this.#closers.set(peer, (reason) => {
            reportAbuse(reason);
            socket.pause();
            setTimeout(() => socket.destroy(), CLOSE_DELAY_MS).unref();
          });
          serve(socket, { memory, reportAbuse });
        } catch (error) {
          requestErrors.add('grpc', 'a new connection', error);
          socket.destroy();
        }
      },
      connectionRejected: (address, reason) => rejectionLog.add(address, reason),
      http1,
    };
    this.#gate = new ConnectionGate(
      limits,
      events,
      this.admission.queue,
      identity,
      options.clusterIdentity,
    );
  }

  /** Closes the connection from `peer` (`host:port`), whose client has broken a rule. */
  closeConnection(peer: string, reason: string): void {
    this.#closers.get(peer)?.(reason);
  }

  /** `addService` calls this for each method. Its calls pass the admission, unless they are a stream of batches. */
  override register<Request, Response>(
    ...[path, handler, ...codec]: Parameters<typeof Server.prototype.register<Request, Response>>
  ): boolean {
    const isRaw = (codec[1] as unknown) === passThrough;
    const admitted = isRaw ? handler : admitHandler(this.admission, handler as Handler);
    return this.registerAdmitted(path, admitted, ...codec);
  }

  /** Like `register`, for a handler that applies the admission itself. */
  registerAdmitted<Request, Response>(
    ...method: Parameters<typeof Server.prototype.register<Request, Response>>
  ): boolean {
    const [path, handler, encode, deserialize, type] = method;
    const requestStream = type === 'bidi' || type === 'clientStream';
    const responseStream = type === 'bidi' || type === 'serverStream';
    const handle = guardHandler(path, handler as Handler, responseStream);
    // This only logs the error. The fast path and grpc-js each send a status for it.
    const serialize = (response: Response): Buffer => {
      try {
        return encode(response);
      } catch (error) {
        requestErrors.add('grpc', path, error);
        throw error;
      }
    };
    if (!super.register(path, handle, serialize, deserialize, type)) return false;
    this.#methods.set(path, {
      handle,
      serialize,
      deserialize,
      requestStream,
      responseStream,
    } as unknown as Method);
    return true;
  }

  #createFastPath(limits: ServerLimits, services: Services, acceptsForwarded: boolean): Serve {
    const reconnectDelay = new ReconnectDelay();
    return (socket, context) => {
      reconnectDelay.delayIfReturning(socket);
      // Discard the HTTP/2 preface, which the gate has already checked.
      socket.read(PREFACE.length);
      const names = callerNames(socket);
      const connection = new ServerConnection(socket, limits, services, {
        ...context,
        sanitizeMetadata: (metadata) => sanitizeMetadata(metadata, names, acceptsForwarded),
        http: this.#createHttpHandler(socket),
        sentAway: () => reconnectDelay.add(socket),
      });
      this.#fastConnections.add(connection);
      socket.once('close', () => {
        this.#fastConnections.delete(connection);
        if (this.#fastConnections.size === 0) this.#onDrained?.();
      });
    };
  }

  #createGrpcJsPath(limits: SessionLimits): Serve {
    // The gate has already handled TLS, so grpc-js needs no credentials.
    const injector = this.createConnectionInjector(ServerCredentials.createInsecure());
    const server = findHttp2Server(this);
    const sources = new WeakMap<object, StreamSource>();
    guardNewStreams(server, sources, this.admission.queue, this.requestLimits.memory);
    return (socket, context) => {
      const guard = (session: ServerHttp2Session) => {
        sources.set(session, { peer: peerOf(socket), handleHttp: this.#createHttpHandler(socket) });
        return new SessionGuard(session, socket, limits, context);
      };
      // grpc-js emits `session` before injectConnection returns.
      server.on('session', guard);
      injector.injectConnection(socket);
      server.off('session', guard);
      this.#grpcJsSockets.add(socket);
      socket.once('close', () => this.#grpcJsSockets.delete(socket));
    };
  }

  #createHttpHandler(socket: Socket): StreamSource['handleHttp'] {
    const bridge = this.#bridge;
    return bridge === null ? undefined : (exchange) => bridge.answer(exchange, socket);
  }

  /** Returns the node id in the caller's certificate. `peer` is the `getPeer()` of its call. */
  certifiedNode(peer: string): CertificateNames['nodeId'] {
    return this.#certificateNames.get(peer)?.nodeId ?? null;
  }

  /** Number of open connections, including those still in their handshake. */
  get connections(): number {
    return this.#gate.size;
  }

  /** Resolves to the port number, or rejects with the system's error. Port 0 selects any free port. */
  listen(host: string, port: number): Promise<number> {
    return this.#gate.listen(host, port);
  }

  /**
   * Records the names in the caller's certificate. Returns false and closes the socket if another connection has the same
   * remote `host:port`, which is possible at two addresses of this host. The calls of the two could not be distinguished.
   */
  #recordCertificate(socket: Socket): boolean {
    const names = callerNames(socket);
    if (names === undefined) return true;
    const peer = `${socket.remoteAddress}:${socket.remotePort}`;
    if (this.#certificateNames.has(peer)) {
      socket.destroy();
      return false;
    }
    this.#certificateNames.set(peer, names);
    socket.once('close', () => this.#certificateNames.delete(peer));
    return true;
  }

  override tryShutdown(callback: (error?: Error) => void): void {
    this.#gate.close();
    this.#stopMemoryTicks();
    this.#onDrained = () => super.tryShutdown(callback);
    if (this.#fastConnections.size === 0) this.#onDrained();
    for (const connection of this.#fastConnections) connection.drain();
  }

  override forceShutdown(): void {
    this.#gate.close();
    this.#stopMemoryTicks();
    for (const connection of this.#fastConnections) connection.destroy('the server stops');
    super.forceShutdown();
    // grpc-js closes only its own half of each connection, and a frozen client never closes the other.
    for (const socket of this.#grpcJsSockets) setImmediate(() => socket.destroy());
  }
}

function yieldTurns(done: () => void, turns = TURNS_BETWEEN_ROUNDS): void {
  if (turns === 0) done();
  else setImmediate(yieldTurns, done, turns - 1);
}

/** The fast path takes these limits from the options of grpc-js, so that both have the same. */
function readLimits(options: ServerOptions) {
  const readOption = (name: string): number => {
    const value: unknown = options[`grpc.${name}`];
    if (typeof value !== 'number')
      throw new TypeError(`the option grpc.${name} is missing; see SERVER_OPTIONS`);
    return value;
  };
  return {
    streamsMax: readOption('max_concurrent_streams'),
    messageBytesMax: readOption('max_receive_message_length'),
    responseBytesMax: readOption('max_send_message_length'),
    keepaliveMs: readOption('keepalive_time_ms'),
    keepaliveTimeoutMs: readOption('keepalive_timeout_ms'),
  };
}

/**
 * Finds the HTTP/2 server behind an injector. grpc-js 1.14 offers its sessions only through this private field. If
 * another release lacks it, every process fails at its start.
 */
function findHttp2Server(server: Server): Http2Server {
  const { http2Servers } = server as unknown as { http2Servers?: Map<Http2Server, unknown> };
  const [found] = http2Servers?.keys() ?? [];
  if (found === undefined) {
    throw new Error(
      'this release of @grpc/grpc-js keeps its HTTP/2 servers elsewhere; see grpc-server.ts',
    );
  }
  return found;
}
