/**
 * Accepts the connections of a gRPC port before HTTP/2 begins. It limits their number, runs the TLS handshake,
 * and detects which protocol each one speaks. The listener of grpc-js can neither limit connections nor
 * explain a rejection.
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
import { SHARE_BYTES, type FairQueue } from '#core/admission/fair-queue.js';
import {
  admit,
  ConnectionLimit,
  type ConnectionLimits,
  rejectedMaxFor,
} from '../limits/connection-limit.js';
import { TlsGate, type TlsIdentity } from '../../tls/index.js';
import {
  goAwayBytes,
  http1Refusal,
  detectHttp,
  detectTls,
  type Detection,
} from './protocol-detection.js';
import { keepAlive } from './tcp-keepalive.js';

/** Starts listening, with TCP keepalive. Resolves to the port number, or rejects with the system's error. */
export function listen(server: Server, options: ListenOptions): Promise<number> {
  server.on('connection', keepAlive);
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(options, () => {
      server.off('error', reject);
      // A failed accept, for example with too many open files, loses only that connection.
      server.on('error', () => undefined);
      resolve((server.address() as AddressInfo).port);
    });
  });
}

export interface ConnectionGateEvents {
  /** A new connection has got a slot, and its handshake begins. */
  admitted?(socket: Socket): void;
  /** Hands over a connection whose HTTP/2 preface has arrived. The socket will deliver the preface again. */
  accepted(socket: Socket): void;
  /** Hands over an HTTP/1.1 connection in the same way. Without this callback, such connections are rejected. */
  readonly http1?: ((socket: Socket) => void) | undefined;
  connectionRejected(address: string, reason: string): void;
}

/** How long a rejected connection stays open (lingers), so that the client can read the error. */
const LINGER_MS = 1_000;
/** How many connections may wait to be accepted. Node's default is 511. The kernel caps the value at `somaxconn`. */
const BACKLOG = 65_535;
/** Node and gRPC in Go have the same timeout for a TLS handshake. */
const HANDSHAKE_TIMEOUT_MS = 120_000;
/** An address may begin four TLS handshakes in each round of the fair queue. */
const HANDSHAKE_BYTES = SHARE_BYTES / 4;

export class ConnectionGate {
  readonly #events: ConnectionGateEvents;
  readonly #queue: FairQueue | null;
  readonly #limit: ConnectionLimit;
  readonly #server: Server;
  readonly #tlsGate: TlsGate | null;
  /** Connections that were not handed over yet, or were rejected. */
  readonly #ownedSockets = new Set<Socket>();
  #lingeringCount = 0;
  readonly #lingeringMax: number;

  /**
   * With an `identity` the port accepts only TLS, and otherwise only plaintext. The port presents `clusterIdentity` to
   * nodes and proxies. TLS handshakes wait for their turn in `queue`, unless `queue` is null.
   */
  constructor(
    limits: ConnectionLimits,
    events: ConnectionGateEvents,
    queue: FairQueue | null,
    identity: TlsIdentity | null = null,
    clusterIdentity: TlsIdentity | null = null,
  ) {
    this.#events = events;
    this.#queue = queue;
    this.#lingeringMax = rejectedMaxFor(limits.connectionsMax);
    this.#limit = new ConnectionLimit(limits);
    const handshake = {
      handshakeTimeoutMs: HANDSHAKE_TIMEOUT_MS,
      takesHttp1: events.http1 !== undefined,
    };
    this.#tlsGate = identity === null ? null : new TlsGate(identity, clusterIdentity, handshake);
    this.#server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  }

  get size(): number {
    return this.#limit.size;
  }

  /** Resolves to the port number. Port 0 selects any free port. */
  listen(host: string, port: number): Promise<number> {
    return listen(this.#server, { host, port, backlog: BACKLOG });
  }

  /** Stops listening. The owner of the connections that were handed over must close them. */
  close(): void {
    if (this.#server.listening) this.#server.close();
    this.#tlsGate?.close();
    for (const socket of this.#ownedSockets) socket.destroy();
  }

  #accept(socket: Socket): void {
    const address = socket.remoteAddress ?? 'unknown';
    socket.on('error', () => undefined);
    this.#ownedSockets.add(socket);
    const rejectionReason = admit(this.#limit, socket);
    socket.once('close', () => this.#ownedSockets.delete(socket));
    if (rejectionReason !== null) {
      const answer = goAwayBytes(constants.NGHTTP2_ENHANCE_YOUR_CALM, rejectionReason);
      this.#reject(socket, address, rejectionReason, answer);
      return;
    }
    this.#events.admitted?.(socket);
    if (this.#tlsGate === null) this.#awaitPreface(socket, address);
    else this.#awaitTls(socket, address, this.#tlsGate);
  }

  #awaitTls(socket: Socket, address: string, gate: TlsGate): void {
    this.#awaitProtocol(socket, address, detectTls, (received) => {
      socket.pause();
      socket.unshift(received);
      const ticket = this.#queue?.enter('logins', address, 'handshakes', HANDSHAKE_BYTES);
      const begin = (): void => {
        ticket?.leave();
        if (!socket.destroyed) this.#shakeHands(socket, address, gate, received);
      };
      if (ticket?.isWaiting === true) ticket.onTurn = begin;
      else begin();
    });
  }

  #shakeHands(socket: Socket, address: string, gate: TlsGate, received: Buffer): void {
    gate.enter(socket, received, {
      passed: (secure) => this.#awaitPreface(secure, address, socket),
      refused: (secure, reason) => {
        const answer =
          secure.alpnProtocol === 'h2'
            ? goAwayBytes(constants.NGHTTP2_INADEQUATE_SECURITY, reason)
            : http1Refusal(reason);
        this.#reject(secure, address, reason, answer);
      },
      failed: (reason) => {
        this.#events.connectionRejected(address, reason);
        socket.destroy();
      },
    });
  }

  /**
   * Waits for the start of HTTP/2 or HTTP/1.1, and hands the connection over. With TLS, `tcpSocket` is
   * the underlying socket.
   */
  #awaitPreface(socket: Socket, address: string, tcpSocket = socket): void {
    const { http1 } = this.#events;
    const detect = (bytes: Buffer): Detection => detectHttp(bytes, http1 !== undefined);
    this.#awaitProtocol(socket, address, detect, (received, kind) => {
      // Put the bytes back, so that the HTTP server reads the connection from its start.
      socket.pause();
      socket.unshift(received);
      // The set contains only TCP sockets. So for HTTP/1.1 over TLS this deletes nothing, and `close` still destroys
      // the connection, which has no graceful shutdown.
      this.#ownedSockets.delete(kind === 'http1' ? socket : tcpSocket);
      if (kind === 'http1') http1?.(socket);
      else this.#events.accepted(socket);
    });
  }

  #awaitProtocol(
    socket: Socket,
    address: string,
    detect: (bytes: Buffer) => Detection,
    onDetected: (received: Buffer, kind: Detection['kind']) => void,
  ): void {
    let received: Buffer = Buffer.alloc(0);
    const read = (bytes: Buffer): void => {
      received = received.length === 0 ? bytes : Buffer.concat([received, bytes]);
      const detection = detect(received);
      if (detection.kind === 'incomplete') return;
      socket.off('data', read);
      if (detection.kind === 'unsupported')
        this.#reject(socket, address, detection.reason, detection.answer);
      else onDetected(received, detection.kind);
    };
    socket.on('data', read);
  }

  /**
   * Sends `answer`, which is an error in the client's protocol, and closes the connection. If too many rejected
   * connections are still open, closes at once without an answer.
   */
  #reject(socket: Socket, address: string, reason: string, answer: Buffer): void {
    this.#events.connectionRejected(address, reason);
    if (this.#lingeringCount >= this.#lingeringMax) {
      if (socket instanceof TLSSocket) socket.destroy();
      else socket.resetAndDestroy();
      return;
    }
    this.#lingeringCount += 1;
    // Keep reading: closing a socket that has unread bytes resets it, and the error would be lost.
    socket.resume();
    socket.end(answer);
    const timer = setTimeout(() => socket.destroy(), LINGER_MS);
    socket.once('close', () => {
      clearTimeout(timer);
      this.#lingeringCount -= 1;
    });
  }
}
