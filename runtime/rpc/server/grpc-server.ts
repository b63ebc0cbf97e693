/**
 * A gRPC server for open ports. ConnectionGate accepts the connections. The fast path (`../http2/`) or grpc-js then
 * serves them, with the same handlers and limits.
 */
import { Server, ServerCredentials, type ServerOptions } from '@grpc/grpc-js';
import type { Method, Services } from '../http2/server-call.js';
import { ServerConnection, type ServerLimits } from '../http2/server-connection.js';
import { checkCaller } from '../login.js';
import { PREFACE } from './first-bytes.js';
import { explainedErrors, type Explain } from './unary-errors.js';
import { callerNames, type CertificateNames, type TlsIdentity } from '../../tls/index.js';
import type {
  Http2Server,
  IncomingHttpHeaders,
  ServerHttp2Session,
  ServerHttp2Stream,
} from 'node:http2';
import type { Socket } from 'node:net';
import { ConnectionGate, type ConnectionGateEvents } from './connection-gate.js';
import type { ConnectionLimits } from '../limits/connection-limit.js';
import { ConnectionMemory } from '../limits/connection-memory.js';
import { SentAway } from './sent-away.js';
import { SessionGuard } from '../limits/session-guard.js';
import type { SessionLimits, SessionPort } from '../limits/session-limits.js';
import { RejectionLog, type RejectionReport } from './rejection-log.js';
import { guarded, type Handler } from './call-boundary.js';
import type { RequestLimits } from '../limits/call-memory.js';
import { isGrpc } from '../http2/headers.js';
import { exchangeOf, HttpBridge, type HttpExchange } from './http-bridge.js';
import { limitedCalls } from '../limits/limited-calls.js';
import { RequestMemory } from '../limits/request-memory.js';
import { requestErrors } from '../request-errors.js';
import { checkedCallers } from './checked-callers.js';

export type GrpcServerLimits = ConnectionLimits & SessionLimits;

export interface GrpcServerOptions {
  readonly limits: GrpcServerLimits;
  /** False: grpc-js reads and writes the connections. Default: true. */
  readonly fastHttp2?: boolean;
  /** Asked while a reader is stalled. False: it keeps its stream. Default: always true. */
  readonly isShortOfMemory?: () => boolean;
  /** Default: the errors of gRPC stay as they are. */
  readonly explain?: Explain;
  /** Default: requests are decoded without a look at their structure. */
  readonly shapeOf?: RequestLimits['shapeOf'];
  /** Default: one of its own, with the usual limit. */
  readonly memory?: RequestMemory;
  /** Default: one of its own, with the usual limit. */
  readonly connectionMemory?: ConnectionMemory;
  /** The TLS identity of this server. Default: plaintext connections. */
  readonly identity?: TlsIdentity | null;
  /** The identity for callers that ask for CLUSTER_SERVER_NAME. Default: `identity`. */
  readonly clusterIdentity?: TlsIdentity | null;
  /** Nodes and proxies pass on calls of others to this port. Default: false. */
  readonly acceptsForwarded?: boolean;
  /** Takes connections in HTTP/1.1, and one in memory for each request in HTTP/2 that is not gRPC. Default: they are rejected. */
  readonly http1?: (socket: Socket) => void;
  /** Reports rejected and closed connections, at most once a second. */
  readonly connectionRejected?: (report: RejectionReport) => void;
}

/** Serves a connection whose preface has arrived. */
type Serve = (socket: Socket, port: SessionPort) => void;

type TakeHttp = (exchange: HttpExchange) => void;

export class GrpcServer extends Server {
  /** What the requests at this port hold. */
  readonly memory: RequestMemory;
  /** The largest message that it accepts. */
  readonly messageBytesMax: number;
  readonly #gate: ConnectionGate;
  /** The names in each caller's certificate, by the `getPeer()` of its calls. */
  readonly #certified: Map<string, CertificateNames>;
  readonly #bridge: HttpBridge | null;
  readonly #methods = new Map<string, Method>();
  readonly #grpcJsSockets = new Set<Socket>();
  readonly #fastConnections = new Set<ServerConnection>();
  /** Called when the last of them has closed. */
  #onDrained: (() => void) | null = null;

  constructor(options: Omit<ServerOptions, 'interceptors'>, port: GrpcServerOptions) {
    const { limits, identity = null, connectionRejected = () => undefined, http1 } = port;
    const {
      acceptsForwarded = false,
      fastHttp2 = true,
      isShortOfMemory = () => true,
      explain = () => null,
      shapeOf = () => undefined,
      memory = new RequestMemory(),
      connectionMemory = new ConnectionMemory(),
    } = port;
    const { responseBytesMax, ...others } = limitsIn(options);
    const requests = { shapeOf, memory };
    const certified = new Map<string, CertificateNames>();
    const callers = checkedCallers((peer) => certified.get(peer), acceptsForwarded);
    super({
      ...options,
      interceptors: [
        limitedCalls(requests, others.messageBytesMax),
        callers,
        explainedErrors(explain),
      ],
    });
    this.memory = memory;
    this.messageBytesMax = others.messageBytesMax;
    this.#certified = certified;
    this.#bridge = http1 === undefined ? null : new HttpBridge(http1, limits);
    const refusals = new RejectionLog(connectionRejected);
    const services = { methods: this.#methods, responseBytesMax, explain, requests };
    const serve = fastHttp2
      ? this.#fastPath({ ...limits, ...others }, services, acceptsForwarded)
      : this.#grpcJsPath(limits);
    const events: ConnectionGateEvents = {
      entered: (socket) => {
        try {
          if (!this.#remember(socket)) return;
          const { remoteAddress = 'unknown' } = socket;
          const cut = (why: string): void => refusals.add(remoteAddress, why);
          serve(socket, { memory: connectionMemory, isShortOfMemory, cut });
        } catch (error) {
          requestErrors.add('grpc', 'a new connection', error);
          socket.destroy();
        }
      },
      connectionRejected: (address, why) => refusals.add(address, why),
      http1,
    };
    this.#gate = new ConnectionGate(limits, events, identity, port.clusterIdentity);
  }

  /** `addService` calls this for each method. */
  override register<Request, Response>(
    ...method: Parameters<typeof Server.prototype.register<Request, Response>>
  ): boolean {
    const [path, given, encode, deserialize, type] = method;
    const requestStream = type === 'bidi' || type === 'clientStream';
    const responseStream = type === 'bidi' || type === 'serverStream';
    const handle = guarded(path, given as Handler, responseStream);
    // Both paths answer the caller themselves.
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

  #fastPath(limits: ServerLimits, services: Services, acceptsForwarded: boolean): Serve {
    const sentAway = new SentAway();
    return (socket, port) => {
      sentAway.holdIfBack(socket);
      socket.read(PREFACE.length);
      const names = callerNames(socket);
      const connection = new ServerConnection(socket, limits, services, {
        ...port,
        checkCaller: (metadata) => checkCaller(metadata, names, acceptsForwarded),
        http: this.#httpOf(socket),
        sentAway: () => sentAway.add(socket),
      });
      this.#fastConnections.add(connection);
      socket.once('close', () => {
        this.#fastConnections.delete(connection);
        if (this.#fastConnections.size === 0) this.#onDrained?.();
      });
    };
  }

  #grpcJsPath(limits: SessionLimits): Serve {
    const injector = this.createConnectionInjector(ServerCredentials.createInsecure());
    const server = http2ServerOf(this);
    const takers = new WeakMap<object, TakeHttp | undefined>();
    guardNewStreams(server, takers);
    return (socket, port) => {
      const guard = (session: ServerHttp2Session) => {
        takers.set(session, this.#httpOf(socket));
        return new SessionGuard(session, socket, limits, port);
      };
      // grpc-js emits `session` before injectConnection returns.
      server.on('session', guard);
      injector.injectConnection(socket);
      server.off('session', guard);
      this.#grpcJsSockets.add(socket);
      socket.once('close', () => this.#grpcJsSockets.delete(socket));
    };
  }

  #httpOf(socket: Socket): TakeHttp | undefined {
    const bridge = this.#bridge;
    return bridge === null ? undefined : (exchange) => bridge.answer(exchange, socket);
  }

  /** Returns the node id in the caller's certificate. `peer` is the `getPeer()` of its call. */
  certifiedNode(peer: string): CertificateNames['nodeId'] {
    return this.#certified.get(peer)?.nodeId ?? null;
  }

  /** Number of open connections, including those without a session yet. */
  get connections(): number {
    return this.#gate.size;
  }

  /** Port 0 takes any free port. Resolves to the port; rejects with the system's error. */
  listen(host: string, port: number): Promise<number> {
    return this.#gate.listen(host, port);
  }

  /**
   * False: the caller has another connection from the same port, to another address of this host. Its calls could not be
   * told apart, so this one is closed.
   */
  #remember(socket: Socket): boolean {
    const names = callerNames(socket);
    if (names === undefined) return true;
    const peer = `${socket.remoteAddress}:${socket.remotePort}`;
    if (this.#certified.has(peer)) {
      socket.destroy();
      return false;
    }
    this.#certified.set(peer, names);
    socket.once('close', () => this.#certified.delete(peer));
    return true;
  }

  override tryShutdown(callback: (error?: Error) => void): void {
    this.#gate.close();
    this.#onDrained = () => super.tryShutdown(callback);
    if (this.#fastConnections.size === 0) this.#onDrained();
    for (const connection of this.#fastConnections) connection.drain();
  }

  override forceShutdown(): void {
    this.#gate.close();
    for (const connection of this.#fastConnections) connection.destroy('the server stops');
    super.forceShutdown();
    // grpc-js closes only its own half of each connection, and a frozen client never closes the other.
    for (const socket of this.#grpcJsSockets) setImmediate(() => socket.destroy());
  }
}

/**
 * grpc-js refuses an unknown method or content type without checking that the stream is still open. If the caller has reset
 * it in the same packet, that throws, and would end the process. So grpc-js gets only open streams. `takers`: for each
 * session, where its requests go that are not gRPC.
 */
function guardNewStreams(server: Http2Server, takers: WeakMap<object, TakeHttp | undefined>): void {
  const listeners = server.listeners('stream');
  server.removeAllListeners('stream');
  server.on('stream', (stream: ServerHttp2Stream, ...rest: unknown[]) => {
    stream.on('error', () => undefined);
    if (stream.closed || stream.destroyed) {
      stream.destroy();
      return;
    }
    try {
      const [headers, , raw] = rest as [IncomingHttpHeaders, number, string[]];
      const take = isGrpc(headers['content-type'])
        ? undefined
        : takers.get(stream.session ?? server);
      if (take !== undefined) take(exchangeOf(stream, raw));
      else for (const listener of listeners) Reflect.apply(listener, server, [stream, ...rest]);
    } catch (error) {
      requestErrors.add('grpc', 'a new stream', error);
      stream.destroy();
    }
  });
}

/** The fast path takes these limits from the options of grpc-js, so that both have the same. */
function limitsIn(options: ServerOptions) {
  const valueOf = (name: string): number => {
    const value: unknown = options[`grpc.${name}`];
    if (typeof value !== 'number')
      throw new TypeError(`the option grpc.${name} is missing; see SERVER_OPTIONS`);
    return value;
  };
  return {
    streamsMax: valueOf('max_concurrent_streams'),
    messageBytesMax: valueOf('max_receive_message_length'),
    responseBytesMax: valueOf('max_send_message_length'),
    keepaliveMs: valueOf('keepalive_time_ms'),
    keepaliveTimeoutMs: valueOf('keepalive_timeout_ms'),
  };
}

/**
 * Finds the HTTP/2 server behind an injector. grpc-js 1.14 offers its sessions only through this private field. If
 * another release lacks it, every process fails at its start.
 */
function http2ServerOf(server: Server): Http2Server {
  const { http2Servers } = server as unknown as { http2Servers?: Map<Http2Server, unknown> };
  const [found] = http2Servers?.keys() ?? [];
  if (found === undefined) {
    throw new Error(
      'this release of @grpc/grpc-js keeps its HTTP/2 servers elsewhere; see grpc-server.ts',
    );
  }
  return found;
}
