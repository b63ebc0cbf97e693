/**
 * Accepts connections before HTTP/2 begins. It limits their number, and checks that each one sends the HTTP/2 preface
 * in time. The listener of grpc-js does neither.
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
import { ConnectionLimit, type ConnectionLimits } from './connection-limit.js';
import { TlsGate, type TlsIdentity } from '../../tls/index.js';
import {
  goAwayBytes,
  http1Refusal,
  PREFACE,
  readFirstBytes,
  readFirstOfTls,
  type FirstBytes,
} from './first-bytes.js';

/** Resolves to the port; rejects with the system's error. */
export function listen(server: Server, options: ListenOptions): Promise<number> {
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

export interface ConnectionGateLimits extends ConnectionLimits {
  /** Time limit for the HTTP/2 preface, from the start of the connection. A TLS handshake gets the same time before. */
  readonly prefaceTimeoutMs: number;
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
/** When the kernel starts to probe a silent connection. Once there is a session, HTTP/2 keepalive does it. */
const PROBE_AFTER_MS = 10_000;

export class ConnectionGate {
  readonly #limits: ConnectionGateLimits;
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
    limits: ConnectionGateLimits,
    events: ConnectionGateEvents,
    identity: TlsIdentity | null = null,
    clusterIdentity: TlsIdentity | null = null,
  ) {
    this.#limits = limits;
    this.#events = events;
    const share = Math.ceil(limits.connectionsMax / CONNECTIONS_PER_REJECTED);
    this.#rejectedMax = Math.max(REJECTED_MIN, Math.min(REJECTED_MAX, share));
    this.#limit = new ConnectionLimit(limits);
    const handshake = {
      handshakeTimeoutMs: limits.prefaceTimeoutMs,
      takesHttp1: events.http1 !== undefined,
    };
    this.#gate = identity === null ? null : new TlsGate(identity, clusterIdentity, handshake);
    this.#server = createServer(
      { noDelay: true, keepAlive: true, keepAliveInitialDelay: PROBE_AFTER_MS },
      (socket) => this.#accept(socket),
    );
  }

  /** Number of open connections. */
  get size(): number {
    return this.#limit.size;
  }

  /** Port 0 takes any free port. */
  listen(host: string, port: number): Promise<number> {
    return listen(this.#server, { host, port });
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
    const refusal = this.#limit.enter(address);
    socket.once('close', () => {
      this.#outside.delete(socket);
      if (refusal === null) this.#limit.leave(address);
    });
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

  /** Collects bytes until they show the protocol, or until the time limit. */
  #awaitFirst(
    socket: Socket,
    address: string,
    readFirst: (bytes: Buffer) => FirstBytes,
    go: (seen: Buffer, kind: FirstBytes['kind']) => void,
  ): void {
    let seen: Buffer = Buffer.alloc(0);
    const { prefaceTimeoutMs } = this.#limits;
    let lastLook: NodeJS.Immediate | undefined;
    const over = (): void => {
      clearTimeout(timer);
      clearImmediate(lastLook);
      socket.off('data', read);
      socket.off('close', over);
    };
    const tooLate = (): void => {
      over();
      const why =
        `it sent ${seen.length} of the ${PREFACE.length} bytes with which HTTP/2 begins in ` +
        `${prefaceTimeoutMs} ms`;
      this.#turnAway(socket, address, why, goAwayBytes(constants.NGHTTP2_SETTINGS_TIMEOUT, why));
    };
    const timer = setTimeout(() => {
      // If this process was busy or paused, the bytes may have arrived in time. They are read before this callback.
      lastLook = setImmediate(tooLate);
    }, prefaceTimeoutMs);
    const read = (bytes: Buffer): void => {
      seen = seen.length === 0 ? bytes : Buffer.concat([seen, bytes]);
      const first = readFirst(seen);
      if (first.kind === 'incomplete') return;
      over();
      if (first.kind === 'foreign') this.#turnAway(socket, address, first.why, first.answer);
      else go(seen, first.kind);
    };
    socket.on('data', read);
    socket.once('close', over);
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
