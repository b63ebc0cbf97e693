/**
 * Performs the server side of the TLS handshake for the gRPC ports. It takes a raw socket, verifies the caller's
 * certificate, and hands back the decrypted socket. A refused caller stays connected long enough to receive the reason.
 */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { TlsIdentity } from './identity.js';
import type { CertificateNames } from './trust.js';

/**
 * Nodes and proxies send this server name (SNI) to a node's port for clients. This name selects the certificates of the
 * cluster.
 */
export const CLUSTER_SERVER_NAME = 'cluster.relevo.invalid';

const NO_HTTP_2 =
  'the client does not offer HTTP/2 (h2 in ALPN), which gRPC needs; use a gRPC client';

const CALLERS = new WeakMap<Duplex, CertificateNames>();

/** Returns the verified identity of the caller of a connection, or undefined if the connection has no TLS. */
export function callerNames(socket: Duplex): CertificateNames | undefined {
  return CALLERS.get(socket);
}

export interface GateEvents {
  /** The caller is accepted, and `callerNames` returns its identity. */
  passed(socket: TLSSocket): void;
  /** The certificate was rejected. The encrypted connection is still open, so that the error can be sent. */
  refused(socket: TLSSocket, reason: string): void;
  /** The handshake failed. The connection is closed. */
  failed(reason: string): void;
}

export interface TlsGateOptions {
  readonly handshakeTimeoutMs: number;
  /** True if this port also answers HTTP/1.1. Clients that offer both protocols get HTTP/2. */
  readonly takesHttp1: boolean;
}

export class TlsGate {
  readonly #server: Server;
  /** Nodes and proxies get a separate server, so that no step of a handshake can change which CAs are trusted. */
  readonly #clusterServer: Server;
  readonly #unsubscribes: (() => void)[] = [];
  readonly #handshakes = new Map<string, GateEvents>();

  /**
   * Callers that request CLUSTER_SERVER_NAME get `clusterIdentity`, unless it is null.
   * All other callers get `identity`.
   */
  constructor(identity: TlsIdentity, clusterIdentity: TlsIdentity | null, options: TlsGateOptions) {
    this.#server = this.#createServer(identity, options);
    this.#clusterServer =
      clusterIdentity === null ? this.#server : this.#createServer(clusterIdentity, options);
  }

  /**
   * Takes over the socket, and starts the handshake. `hello` is the start of the ClientHello,
   * which the socket delivers again.
   */
  enter(socket: Socket, hello: Buffer, events: GateEvents): void {
    const key = connectionKey(socket);
    this.#handshakes.set(key, events);
    socket.once('close', () => {
      if (this.#handshakes.get(key) !== events) return;
      this.#handshakes.delete(key);
      events.failed('the client disconnected during the TLS handshake');
    });
    // A byte search replaces parsing the SNI. A false match gives no access, because each server
    // verifies the certificate.
    const server = hello.includes(CLUSTER_SERVER_NAME) ? this.#clusterServer : this.#server;
    server.emit('connection', socket);
  }

  close(): void {
    for (const unsubscribe of this.#unsubscribes) unsubscribe();
    this.#handshakes.clear();
  }

  #createServer(identity: TlsIdentity, { handshakeTimeoutMs, takesHttp1 }: TlsGateOptions): Server {
    const server = createServer({
      ...identity.serverOptions,
      ALPNProtocols: takesHttp1 ? ['h2', 'http/1.1'] : ['h2'],
      handshakeTimeout: handshakeTimeoutMs,
    });
    this.#unsubscribes.push(
      identity.subscribe(() => server.setSecureContext(identity.serverOptions)),
    );
    server.on('secureConnection', (socket) => {
      const events = this.#endHandshake(socket);
      if (events === undefined) socket.destroy();
      else checkCaller(socket, identity, events, takesHttp1);
    });
    server.on('tlsClientError', (error, socket) => {
      this.#endHandshake(socket)?.failed(`the TLS handshake failed (${error.message})`);
    });
    return server;
  }

  #endHandshake(socket: Socket): GateEvents | undefined {
    const key = connectionKey(socket);
    const events = this.#handshakes.get(key);
    this.#handshakes.delete(key);
    return events;
  }
}

/** Identifies a connection by its addresses, because the TCP socket and its TLS socket are different objects. */
function connectionKey({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress}:${remotePort} ${localAddress}:${localPort}`;
}

function checkCaller(
  socket: TLSSocket,
  identity: TlsIdentity,
  events: GateEvents,
  takesHttp1: boolean,
): void {
  socket.on('error', () => undefined);
  const namesOrError = identity.admit(socket);
  if (typeof namesOrError === 'string') events.refused(socket, namesOrError);
  else if (!takesHttp1 && socket.alpnProtocol !== 'h2') events.refused(socket, NO_HTTP_2);
  else {
    CALLERS.set(socket, namesOrError);
    events.passed(socket);
  }
}
