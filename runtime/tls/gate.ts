/** The server side of TLS: takes a raw socket, and returns a decrypted one after it has checked the certificate. */
import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { TlsIdentity } from './identity.js';

export interface GateEvents {
  /** The caller has a valid certificate. */
  passed(socket: TLSSocket, certificate: X509Certificate): void;
  /** The certificate was rejected. The encrypted connection is still open, so that the error can be sent. */
  refused(socket: TLSSocket, why: string): void;
  /** The handshake failed. The connection is closed. */
  failed(why: string): void;
}

export interface TlsGateOptions {
  /** Time limit from the connection to the end of the handshake. */
  readonly handshakeTimeoutMs: number;
  /** This port also answers HTTP/1.1. Clients that offer both protocols get HTTP/2. */
  readonly takesHttp1: boolean;
}

export class TlsGate {
  readonly #server: Server;
  readonly #unfollow: () => void;
  readonly #handshakes = new Map<string, GateEvents>();

  constructor(identity: TlsIdentity, { handshakeTimeoutMs, takesHttp1 }: TlsGateOptions) {
    this.#server = createServer({
      ...identity.serverOptions,
      // The certificate is checked below, so that a rejected caller gets the reason.
      rejectUnauthorized: false,
      ALPNProtocols: takesHttp1 ? ['h2', 'http/1.1'] : ['h2'],
      handshakeTimeout: handshakeTimeoutMs,
    });
    this.#unfollow = identity.follow(() => {
      this.#server.setSecureContext(identity.serverOptions);
    });
    this.#server.on('secureConnection', (socket) => {
      const events = this.#take(socket);
      if (events === undefined) socket.destroy();
      else checkCertificate(socket, events, takesHttp1);
    });
    this.#server.on('tlsClientError', (error, socket) => {
      this.#take(socket)?.failed(`the TLS handshake failed (${error.message})`);
    });
  }

  /** Starts the handshake. From now on, only this class may read the socket. */
  enter(socket: Socket, events: GateEvents): void {
    const key = keyOf(socket);
    this.#handshakes.set(key, events);
    socket.once('close', () => {
      if (this.#handshakes.get(key) !== events) return;
      this.#handshakes.delete(key);
      events.failed('the client disconnected during the TLS handshake');
    });
    this.#server.emit('connection', socket);
  }

  close(): void {
    this.#unfollow();
    this.#handshakes.clear();
  }

  #take(socket: Socket): GateEvents | undefined {
    const key = keyOf(socket);
    const events = this.#handshakes.get(key);
    this.#handshakes.delete(key);
    return events;
  }
}

/** Both addresses and ports of a connection, which are unique while it is open. */
function keyOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress}:${remotePort} ${localAddress}:${localPort}`;
}

function checkCertificate(socket: TLSSocket, events: GateEvents, takesHttp1: boolean): void {
  socket.on('error', () => undefined);
  const certificate = socket.getPeerX509Certificate();
  const why = certificateProblem(socket, certificate, takesHttp1);
  if (why !== null || certificate === undefined) events.refused(socket, why ?? NO_CERTIFICATE);
  else events.passed(socket, certificate);
}

const NO_CERTIFICATE =
  'the client has no certificate; set TLS_DIR for it, to a folder made by `relevo certs`';

function certificateProblem(
  socket: TLSSocket,
  certificate: X509Certificate | undefined,
  takesHttp1: boolean,
): string | null {
  if (certificate === undefined) return NO_CERTIFICATE;
  if (!socket.authorized) return because(String(socket.authorizationError), certificate);
  if (takesHttp1 || socket.alpnProtocol === 'h2') return null;
  return 'the client does not offer HTTP/2 (h2 in ALPN), which gRPC needs; use a gRPC client';
}

/** Explains OpenSSL's error code. */
function because(code: string, { validFrom, validTo }: X509Certificate): string {
  switch (code) {
    case 'CERT_HAS_EXPIRED':
      return `the certificate of the client expired on ${validTo}; renew it with \`relevo certs DIR\``;
    case 'CERT_NOT_YET_VALID':
      return `the certificate of the client is not valid before ${validFrom}; check the clocks of both hosts`;
    case 'INVALID_PURPOSE':
      return 'the client uses a certificate for servers; use the client certificate that `relevo certs` made';
    default:
      return `this port does not trust the authority of the client's certificate (${code}); use a certificate of this cluster`;
  }
}
