/**
 * Accepts connections before HTTP/2 begins. It limits their number, and finds out which protocol each one speaks. The listener
 * of grpc-js does neither.
 */
import { constants } from 'node:http2';
import {
  createServer,
  type AddressInfo,
  type ListenOptions,
  type Server,
  type Socket,
} from 'node:net';
import { TLSSocket } from 'node:tls';
import { admit, ConnectionLimit, type ConnectionLimits } from '../limits/connection-limit.js';
import { TlsGate, type TlsIdentity } from '../../tls/index.js';
import {
  goAwayBytes,
  http1Refusal,
  readFirstBytes,
  readFirstOfTls,
  type FirstBytes,
} from './first-bytes.js';
import { keepAlive } from './tcp-keepalive.js';

/** Opens each port of a node or a proxy. Resolves to the port; rejects with the system's error. */
export function listen(server: Server, options: ListenOptions): Promise<number> {
  server.on('connection', keepAlive);
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(options, () => {
      server.off('error', reject);
      // For example, too many open files: only that connection is lost.
      server.on('error', () => undefined);
      resolve((server.address() as AddressInfo).port);
    });
  });
}

export interface ConnectionGateEvents {
  /** The preface has arrived; the socket will deliver it again. With TLS, `callerNames` knows the caller. */
  entered(socket: Socket): void;
  /** The same for a request in HTTP/1.1. Without it, such connections are rejected. */
  readonly http1?: ((socket: Socket) => void) | undefined;
  connectionRejected(address: string, why: string): void;
}

/** How long a rejected peer may take to read the error, ms. */
const REJECTED_OPEN_MS = 1_000;
/**
 * How many rejected connections may stay open to read their error at the same time: one for every 8 allowed
 * connections, within these bounds. Others are reset, so that rejected connections do not use up the file descriptors.
 */
const REJECTED_MIN = 4;
const REJECTED_MAX = 64;
const CONNECTIONS_PER_REJECTED = 8;
/** Connections that wait to be accepted. Node's default is 511. The kernel lowers it to its own limit, which Go uses too. */
const BACKLOG = 65_535;
/** The default of Node, and of gRPC in Go. */
const HANDSHAKE_MS_MAX = 120_000;

export class ConnectionGate {
  readonly #events: ConnectionGateEvents;
  readonly #limit: ConnectionLimit;
  readonly #server: Server;
  readonly #gate: TlsGate | null;
  /** Connections that were not handed over yet, or were rejected. */
  readonly #outside = new Set<Socket>();
  #rejected = 0;
  readonly #rejectedMax: number;

  /** `identity`: accept only TLS, by its rules. Null: accept plaintext connections. `clusterIdentity`: see TlsGate. */
  constructor(
    limits: ConnectionLimits,
    events: ConnectionGateEvents,
    identity: TlsIdentity | null = null,
    clusterIdentity: TlsIdentity | null = null,
  ) {
    this.#events = events;
    const share = Math.ceil(limits.connectionsMax / CONNECTIONS_PER_REJECTED);
    this.#rejectedMax = Math.max(REJECTED_MIN, Math.min(REJECTED_MAX, share));
    this.#limit = new ConnectionLimit(limits);
    const handshake = {
      handshakeTimeoutMs: HANDSHAKE_MS_MAX,
      takesHttp1: events.http1 !== undefined,
    };
    this.#gate = identity === null ? null : new TlsGate(identity, clusterIdentity, handshake);
    this.#server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  }

  /** Number of open connections. */
  get size(): number {
    return this.#limit.size;
  }

  /** Port 0 takes any free port. */
  listen(host: string, port: number): Promise<number> {
    return listen(this.#server, { host, port, backlog: BACKLOG });
  }

  /** Stops listening. The owner of the connections that were handed over must close them. */
  close(): void {
    if (this.#server.listening) this.#server.close();
    this.#gate?.close();
    for (const socket of this.#outside) socket.destroy();
  }

  #accept(socket: Socket): void {
    const address = socket.remoteAddress ?? 'unknown';
    socket.on('error', () => undefined);
    this.#outside.add(socket);
    const refusal = admit(this.#limit, socket);
    socket.once('close', () => this.#outside.delete(socket));
    if (refusal !== null) {
      const answer = goAwayBytes(constants.NGHTTP2_ENHANCE_YOUR_CALM, refusal);
      this.#turnAway(socket, address, refusal, answer);
    } else if (this.#gate === null) this.#awaitPreface(socket, address);
    else this.#awaitTls(socket, address, this.#gate);
  }

  #awaitTls(socket: Socket, address: string, gate: TlsGate): void {
    this.#awaitFirst(socket, address, readFirstOfTls, (seen) => {
      socket.pause();
      socket.unshift(seen);
      gate.enter(socket, seen, {
        passed: (secure) => this.#awaitPreface(secure, address, socket),
        refused: (secure, why) => {
          const answer =
            secure.alpnProtocol === 'h2'
              ? goAwayBytes(constants.NGHTTP2_INADEQUATE_SECURITY, why)
              : http1Refusal(why);
          this.#turnAway(secure, address, why, answer);
        },
        failed: (why) => {
          this.#events.connectionRejected(address, why);
          socket.destroy();
        },
      });
    });
  }

  /** `tcp`: the socket under a TLS socket. */
  #awaitPreface(socket: Socket, address: string, tcp = socket): void {
    const { http1 } = this.#events;
    const readFirst = (bytes: Buffer): FirstBytes => readFirstBytes(bytes, http1 !== undefined);
    this.#awaitFirst(socket, address, readFirst, (seen, kind) => {
      // From now on the HTTP/2 session reads the socket directly, in native code.
      socket.pause();
      socket.unshift(seen);
      // HTTP/1.1 with TLS has no graceful shutdown: `close` ends it.
      this.#outside.delete(kind === 'http1' ? socket : tcp);
      if (kind === 'http1') http1?.(socket);
      else this.#events.entered(socket);
    });
  }

  /** Collects bytes until they show the protocol. */
  #awaitFirst(
    socket: Socket,
    address: string,
    readFirst: (bytes: Buffer) => FirstBytes,
    go: (seen: Buffer, kind: FirstBytes['kind']) => void,
  ): void {
    let seen: Buffer = Buffer.alloc(0);
    const read = (bytes: Buffer): void => {
      seen = seen.length === 0 ? bytes : Buffer.concat([seen, bytes]);
      const first = readFirst(seen);
      if (first.kind === 'incomplete') return;
      socket.off('data', read);
      if (first.kind === 'foreign') this.#turnAway(socket, address, first.why, first.answer);
      else go(seen, first.kind);
    };
    socket.on('data', read);
  }

  #turnAway(socket: Socket, address: string, why: string, answer: Buffer): void {
    this.#events.connectionRejected(address, why);
    if (this.#rejected >= this.#rejectedMax) {
      if (socket instanceof TLSSocket) socket.destroy();
      else socket.resetAndDestroy();
      return;
    }
    this.#rejected += 1;
    // Keep reading: closing a socket that has unread bytes resets it, and the error would be lost.
    socket.resume();
    socket.end(answer);
    const timer = setTimeout(() => socket.destroy(), REJECTED_OPEN_MS);
    socket.once('close', () => {
      clearTimeout(timer);
      this.#rejected -= 1;
    });
  }
}
