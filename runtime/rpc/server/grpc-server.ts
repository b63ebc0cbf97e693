/**
 * The gRPC server at the client port of a node or proxy. `ConnectionGate` accepts the connections, and our own HTTP/2
 * (`../http2/`) serves them. Services and handlers are written as for the server of grpc-js.
 */
import type { Server, ServiceDefinition, UntypedServiceImplementation } from '@grpc/grpc-js';
import type { RequestLimits } from '../limits/call-memory.js';
import { Admission } from '#core/admission/admission.js';
import { passThrough } from '../transport/raw-messages.js';
import { ClientMemory } from '#core/memory/client-memory.js';
import type { Explain, Method, Services } from '../http2/server-call.js';
import { ServerConnection, type ServerLimits } from '../http2/server-connection.js';
import { hostOf, sanitizeMetadata } from '../caller.js';
import { PREFACE } from './protocol-detection.js';
import { callerNames, type TlsIdentity } from '../../tls/index.js';
import type { Socket } from 'node:net';
import { ConnectionGate, type ConnectionGateEvents } from './connection-gate.js';
import type { ConnectionLimits } from '../limits/connection-limit.js';
import { ReconnectDelay } from './reconnect-delay.js';
import type { FloodLimits } from '../limits/http2-limits.js';
import type { PortOptions } from './port-options.js';
import type { RejectionListener } from './rejection-log.js';
import { admitHandler, guardHandler, type Handler } from './call-boundary.js';
import type { HttpHandler } from './http-exchange.js';
import { requestErrors } from '../request-errors.js';
import { countConnection } from '../limits/port-memory.js';
import { startPolling } from '../../lifecycle/polling.js';

export type GrpcServerLimits = ConnectionLimits & FloodLimits;

export interface GrpcServerOptions {
  readonly limits: GrpcServerLimits;
  /**
   * Replaces the errors for unary requests that are too large or malformed. By default the texts of grpc-js are kept.
   */
  readonly explain?: Explain;
  /**
   * Lets the server estimate the memory of a request before decoding it. By default only the request's length counts.
   */
  readonly shapeOf?: RequestLimits['shapeOf'];
  /** The setting MAX_REQUEST_BYTES. */
  readonly requestBytesMax?: number;
  /** The minimum size that a request counts as in the fair queue. The default is `REQUEST_BYTES_MIN`. */
  readonly requestBytesMin?: number | undefined;
  /** The memory pool for the callers of this port. By default the port creates its own pool. */
  readonly memory?: ClientMemory;
  /** The TLS identity of this server. Without an identity, connections are plaintext. */
  readonly identity?: TlsIdentity | null;
  /** The identity for callers that ask for CLUSTER_SERVER_NAME. The default is `identity`. */
  readonly clusterIdentity?: TlsIdentity | null;
  /** Whether nodes and proxies may forward calls to this port in the name of a client. The default is false. */
  readonly acceptsForwarded?: boolean;
  /** Serves HTTP/1.1 connections. Without this handler, they are rejected. */
  readonly http1?: (socket: Socket) => void;
  /** Serves HTTP/2 requests that are not gRPC, and must not throw. Without this handler, they are rejected. */
  readonly http2?: HttpHandler;
  /** Reports rejected and closed connections. */
  readonly connectionRejected?: RejectionListener;
}

/** The arguments of `register` in grpc-js. `type` is `unary`, `clientStream`, `serverStream` or `bidi`. */
type Registration<Request, Response> = Parameters<
  typeof Server.prototype.register<Request, Response>
>;

const OWN_POOL_BYTES = 160 * 1024 * 1024;
const MEMORY_TICK_MS = 1_000;
/** How long an abusive client has to read the reason, before its connection is closed. */
const CLOSE_DELAY_MS = 250;
/** The turns of the event loop between two rounds of the fair queue. */
const TURNS_BETWEEN_ROUNDS = 8;

export class GrpcServer {
  readonly requestLimits: RequestLimits;
  readonly messageBytesMax: number;
  readonly admission: Admission;
  readonly #limits: ServerLimits;
  readonly #services: Services;
  readonly #acceptsForwarded: boolean;
  readonly #methods = new Map<string, Method>();
  readonly #gate: ConnectionGate;
  readonly #http2: HttpHandler | undefined;
  readonly #connectionRejected: RejectionListener;
  readonly #reconnectDelay = new ReconnectDelay();
  readonly #stopMemoryTicks: () => void;
  readonly #connections = new Map<ServerConnection, Socket>();
  /** During a graceful shutdown, this is called when the last connection has closed. */
  #onDrained: (() => void) | null = null;

  constructor({ responseBytesMax, ...http2Limits }: PortOptions, options: GrpcServerOptions) {
    const {
      limits,
      http1,
      identity = null,
      connectionRejected = () => undefined,
      acceptsForwarded = false,
      explain = () => null,
      shapeOf = () => undefined,
      requestBytesMax = Infinity,
      memory = new ClientMemory(OWN_POOL_BYTES),
    } = options;
    const requests = { shapeOf, memory, stallTimeoutMs: limits.stallTimeoutMs };
    this.requestLimits = requests;
    this.messageBytesMax = http2Limits.messageBytesMax;
    this.admission = new Admission(requestBytesMax, yieldTurns, options.requestBytesMin);
    this.#limits = { ...limits, ...http2Limits };
    this.#services = { methods: this.#methods, responseBytesMax, explain, requests };
    this.#acceptsForwarded = acceptsForwarded;
    this.#http2 = options.http2;
    this.#connectionRejected = connectionRejected;
    this.#stopMemoryTicks = startPolling(MEMORY_TICK_MS, () => memory.tick());
    const events: ConnectionGateEvents = {
      admitted: (socket) => countConnection(memory, socket, identity !== null),
      accepted: (socket) => {
        try {
          this.#serve(socket);
        } catch (error) {
          requestErrors.add('grpc', 'a new connection', error);
          socket.destroy();
        }
      },
      connectionRejected,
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

  /** Serves a connection whose HTTP/2 preface, the fixed first bytes of a client, has arrived. */
  #serve(socket: Socket): void {
    this.#reconnectDelay.delayIfReturning(socket);
    // Discard the preface, which the gate has already checked.
    socket.read(PREFACE.length);
    const { remoteAddress = 'unknown' } = socket;
    const names = callerNames(socket);
    const connection = new ServerConnection(socket, this.#limits, this.#services, {
      memory: this.requestLimits.memory,
      reportAbuse: (reason) => this.#connectionRejected(remoteAddress, reason),
      sanitizeMetadata: (metadata) => sanitizeMetadata(metadata, names, this.#acceptsForwarded),
      http: this.#http2,
      sentAway: () => this.#reconnectDelay.add(socket),
    });
    this.#connections.set(connection, socket);
    socket.once('close', () => {
      this.#connections.delete(connection);
      if (this.#connections.size === 0) this.#onDrained?.();
    });
  }

  /** Closes the connection from `peer` (`host:port`), whose client has broken a rule. */
  closeConnection(peer: string, reason: string): void {
    for (const [connection, socket] of this.#connections) {
      if (connection.peer !== peer) continue;
      this.#connectionRejected(hostOf(peer), reason);
      socket.pause();
      setTimeout(() => socket.destroy(), CLOSE_DELAY_MS).unref();
    }
  }

  /** Registers each method of `service` that has a handler in `handlers`. */
  addService(service: ServiceDefinition, handlers: UntypedServiceImplementation): void {
    for (const [name, method] of Object.entries(service)) {
      // As in grpc-js, the handler of `Check` may also be called `check`.
      const handler = handlers[name] ?? handlers[method.originalName ?? name];
      if (handler === undefined) continue;
      const { path, responseSerialize, requestDeserialize } = method;
      const withOneResponse = method.requestStream ? 'clientStream' : 'unary';
      const withResponseStream = method.requestStream ? 'bidi' : 'serverStream';
      const type = method.responseStream ? withResponseStream : withOneResponse;
      this.register(path, handler.bind(handlers), responseSerialize, requestDeserialize, type);
    }
  }

  /** Adds a method. Its calls pass the admission, unless they are a stream of batches. */
  register<Request, Response>(...[path, handler, ...codec]: Registration<Request, Response>): void {
    const isRaw = (codec[1] as unknown) === passThrough;
    const admitted = isRaw ? handler : admitHandler(this.admission, handler as Handler);
    this.registerAdmitted(path, admitted, ...codec);
  }

  /** Like `register`, for a handler that applies the admission itself. */
  registerAdmitted<Request, Response>(...method: Registration<Request, Response>): void {
    const [path, handler, encode, deserialize, type] = method;
    const requestStream = type === 'bidi' || type === 'clientStream';
    const responseStream = type === 'bidi' || type === 'serverStream';
    const handle = guardHandler(path, handler as Handler, responseStream);
    // This only logs the error. `ServerCall` sends the error status to the client.
    const serialize = (response: Response): Buffer => {
      try {
        return encode(response);
      } catch (error) {
        requestErrors.add('grpc', path, error);
        throw error;
      }
    };
    this.#methods.set(path, {
      handle,
      serialize,
      deserialize,
      requestStream,
      responseStream,
    } as unknown as Method);
  }

  /** Number of open connections, including those still in their handshake. */
  get connections(): number {
    return this.#gate.size;
  }

  /** Resolves to the port number, or rejects with the system's error. Port 0 selects any free port. */
  listen(host: string, port: number): Promise<number> {
    return this.#gate.listen(host, port);
  }

  /** Accepts no more calls, and calls back when the open calls have ended. */
  tryShutdown(done: () => void): void {
    this.#gate.close();
    this.#stopMemoryTicks();
    this.#onDrained = done;
    if (this.#connections.size === 0) done();
    for (const connection of this.#connections.keys()) connection.drain();
  }

  forceShutdown(): void {
    this.#gate.close();
    this.#stopMemoryTicks();
    for (const connection of this.#connections.keys()) connection.destroy('the server stops');
  }
}

function yieldTurns(done: () => void, turns = TURNS_BETWEEN_ROUNDS): void {
  if (turns === 0) done();
  else setImmediate(yieldTurns, done, turns - 1);
}
