/**
 * The port at which a node receives the messages of other nodes. It is an ordinary grpc-js server behind a
 * `ConnectionGate`. As in etcd, the port checks certificates, and limits the number of connections and the size of a
 * message.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { Server, ServerCredentials, type ServerOptions } from '@grpc/grpc-js';
import { Stopwatch } from '#core/failure-detector/stopwatch.js';
import { TIMER_MS_MAX } from '../../timers/timers.js';
import { callerNames, type CertificateNames, type TlsIdentity } from '../../tls/index.js';
import { findSlot, type ConnectionLimits } from '../limits/connection-limit.js';
import { peerOf } from '../limits/port-memory.js';
import { ConnectionGate } from '../server/connection-gate.js';
import { SERVER_OPTIONS } from '../server/port-options.js';
import type { RejectionListener } from '../server/rejection-log.js';
import { SERVER_MESSAGE_BYTES_MAX, WINDOW_BYTES } from '../transport/channel-options.js';

/** Each peer needs one connection, and more only while it replaces a broken connection. */
export const PEER_PORT_LIMITS: ConnectionLimits = { connectionsMax: 128 };

const GRPC_OPTIONS: ServerOptions = {
  // A peer needs one stream, and a second one while it replaces the first.
  'grpc.max_concurrent_streams': 4,
  'grpc.max_receive_message_length': SERVER_MESSAGE_BYTES_MAX,
  'grpc.keepalive_time_ms': SERVER_OPTIONS.keepaliveMs,
  // The answer to a PING may wait behind a long message. So `#pollProgress` decides when a connection is dead.
  'grpc.keepalive_timeout_ms': TIMER_MS_MAX,
};
const SILENCE_MS_MAX = SERVER_OPTIONS.keepaliveMs + SERVER_OPTIONS.keepaliveTimeoutMs;

/** Node reports each new stream of an HTTP/2 server on this diagnostics channel, since its releases 22.17 and 24.1. */
const NEW_STREAM_CHANNEL = 'http2.server.stream.created';

const PROGRESS_POLL_MS = 25;
/** Fewer bytes between two polls may be only PINGs and other control frames. */
const PROGRESS_BYTES_MIN = 128;

interface PeerConnection {
  readonly socket: Socket;
  /** The bytes that the socket had read at the last poll, or at the end of the last message. */
  knownBytes: number;
  /** Measures the time without a byte. It is null while bytes arrive. */
  silence: Stopwatch | null;
  onProgress?: () => void;
}

export interface PeerPortOptions {
  readonly limits: ConnectionLimits;
  /** The TLS identity of this node. Without an identity, connections are plaintext. */
  readonly identity?: TlsIdentity | null;
  /** Reports rejected connections. */
  readonly connectionRejected?: RejectionListener;
}

/** The methods of this class identify a connection by `peer`, the `host:port` that `getPeer()` of a call returns. */
export class PeerPort {
  readonly grpc = new Server(GRPC_OPTIONS);
  /** The gate has already handled TLS, so grpc-js needs no credentials. */
  readonly #injector = this.grpc.createConnectionInjector(ServerCredentials.createInsecure());
  readonly #gate: ConnectionGate;
  readonly #hasTls: boolean;
  readonly #connections = new Map<string, PeerConnection>();
  readonly #progressTimer = setInterval(() => this.#pollProgress(), PROGRESS_POLL_MS).unref();

  constructor({ limits, identity = null, connectionRejected = () => undefined }: PeerPortOptions) {
    const events = {
      accepted: (socket: Socket) => this.#serve(socket),
      connectionRejected,
    };
    this.#gate = new ConnectionGate(limits, events, /* queue */ null, identity);
    this.#hasTls = identity !== null;
    subscribe(NEW_STREAM_CHANNEL, this.#widenWindow);
  }

  /** Resolves to the port number, or rejects with the system's error. Port 0 selects any free port. */
  listen(host: string, port: number): Promise<number> {
    return this.#gate.listen(host, port);
  }

  #serve(socket: Socket): void {
    const peer = peerOf(socket);
    // One remote `host:port` can connect to two addresses of this host. The calls of these two connections could not be
    // distinguished.
    if (this.#connections.has(peer)) {
      socket.destroy();
      return;
    }
    this.#connections.set(peer, { socket, knownBytes: 0, silence: null });
    socket.once('close', () => this.#connections.delete(peer));
    this.#injector.injectConnection(socket);
  }

  /** grpc-js has an option for the flow-control window only in its client. So this sets the window through Node. */
  readonly #widenWindow = (message: unknown): void => {
    const { session } = (message as { stream: ServerHttp2Stream }).stream;
    if (session === undefined || session.destroyed) return;
    if (!this.#connections.has(peerOf(session.socket))) return;
    session.settings({ initialWindowSize: WINDOW_BYTES });
    session.setLocalWindowSize(WINDOW_BYTES);
  };

  /**
   * Returns the node id in the caller's certificate: `any` for a node's certificate without an id, or on a port
   * without TLS, and null if the caller is not a node.
   */
  certifiedNode(peer: string): CertificateNames['nodeId'] {
    if (!this.#hasTls) return 'any';
    const socket = this.#connections.get(peer)?.socket;
    return socket === undefined ? null : (callerNames(socket)?.nodeId ?? null);
  }

  /**
   * Call it when a peer was accepted. A full port then closes other connections first, and `onProgress`
   * reports the bytes of an incomplete message.
   */
  markPeer(peer: string, onProgress: () => void): void {
    const connection = this.#connections.get(peer);
    if (connection === undefined) return;
    findSlot(connection.socket)?.setIdle(false);
    connection.onProgress = onProgress;
  }

  /** Call it for each whole message. Its bytes must not be reported later, because the peer may be frozen by then. */
  markMessage(peer: string): void {
    const connection = this.#connections.get(peer);
    if (connection === undefined) return;
    connection.knownBytes = connection.socket.bytesRead;
    connection.silence = null;
  }

  /**
   * grpc-js reports only whole messages. So this method polls the sockets, to notice a long message while it arrives.
   * It also closes a connection that has been silent for too long.
   */
  #pollProgress(): void {
    const now = performance.now();
    for (const connection of this.#connections.values()) {
      const { bytesRead } = connection.socket;
      if (bytesRead - connection.knownBytes >= PROGRESS_BYTES_MIN) connection.onProgress?.();
      if (bytesRead > connection.knownBytes) connection.silence = null;
      connection.knownBytes = bytesRead;

      const silence = (connection.silence ??= new Stopwatch(now));
      silence.step(now);
      if (silence.hasReached(SILENCE_MS_MAX)) connection.socket.destroy();
    }
  }

  forceShutdown(): void {
    unsubscribe(NEW_STREAM_CHANNEL, this.#widenWindow);
    clearInterval(this.#progressTimer);
    this.#gate.close();
    this.grpc.forceShutdown();
    // grpc-js closes only its own half of each connection, and a frozen peer never closes the other half.
    for (const { socket } of this.#connections.values()) setImmediate(() => socket.destroy());
  }
}
