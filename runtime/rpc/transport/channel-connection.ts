/**
 * A grpc-js channel with one connection, for `dialStream`. It adds four things that grpc-js does not offer:
 *
 * - Closing by force. grpc-js closes gracefully, so a socket to a frozen process would stay open and
 *   keep this process alive.
 * - The text of a GOAWAY frame, in which our servers explain why they reject a connection.
 * - The steps of the handshake and the progress of a long message in either direction, which show that the server is
 *   alive.
 * - A keepalive that does not time out merely because this process was paused, or has blocked its event loop.
 *
 * This depends on internals of grpc-js, whose version is pinned. `dial-stream.test.ts` fails if a new
 * release changes them.
 */
import type { ClientHttp2Session, ClientHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { Client, status, type ChannelCredentials } from '@grpc/grpc-js';
import { CHANNEL_OPTIONS, CLIENT_LIMITS, TRANSFER_BYTES_MIN } from './channel-options.js';
import type { HostNames } from './host-names.js';
import type { EndReason } from './message-stream.js';
import type { ClientTlsOptions } from './client-tls.js';
import { goAwayReason } from './stream-end.js';
import { channelParameters, SIGNAL_OPTION } from './open-client.js';
import { PacedWriter } from './paced-writer.js';

export interface ConnectionEvents {
  /** The handshake of TCP, TLS or HTTP/2 is complete. */
  handshakeAdvanced(): void;
  dataReceived(): void;
  /** The server has read another part of a slow upload. */
  uploadAdvanced(): void;
  /** The established connection has closed, or no longer answers. This may be called more than once. */
  closed(reason: EndReason): void;
}

const CLOSED: EndReason = { code: status.UNAVAILABLE, details: 'the connection was closed' };
const KEEPALIVE_TICK_MS = 1_000;

export class ChannelConnection {
  readonly client: Client;
  readonly #events: ConnectionEvents;
  readonly #abort = new AbortController();
  /**
   * The first socket that completed the HTTP/2 handshake. grpc-js may try several addresses of a host at the same time.
   */
  #socket: Socket | null = null;
  #failure: EndReason | null = null;
  #silentMs = 0;

  constructor(
    address: string,
    tls: ClientTlsOptions,
    hostNames: HostNames | undefined,
    events: ConnectionEvents,
  ) {
    this.#events = events;
    const [target, credentials, options] = channelParameters(address, tls, hostNames, {
      ...CHANNEL_OPTIONS,
      // This turns the keepalive of grpc-js off, because `#keepAlive` replaces it.
      'grpc.keepalive_time_ms': -1,
      [SIGNAL_OPTION]: this.#abort.signal,
    });
    this.client = new Client(target, this.#wrapCredentials(credentials), options);
  }

  /** Why the server or the network has ended the connection, or null if that is not known. */
  get failure(): EndReason | null {
    return this.#failure;
  }

  /**
   * Returns equivalent credentials that report each socket to this object. Only credentials see the
   * sockets of a channel.
   */
  #wrapCredentials(credentials: ChannelCredentials): ChannelCredentials {
    const wrapper = Object.create(credentials) as ChannelCredentials;
    wrapper._createSecureConnector = (...parameters) => {
      const connector = credentials._createSecureConnector(...parameters);
      const waitForReady = connector.waitForReady.bind(connector);
      // After a failed attempt, grpc-js dials once more although its channel is closed.
      // Nothing would close that socket.
      connector.waitForReady = () => waitForReady().then(() => this.#abort.signal.throwIfAborted());
      const connect = connector.connect.bind(connector);
      connector.connect = async (tcpSocket) => {
        // The abort in `destroy` causes an error event, also on a socket that grpc-js has abandoned.
        tcpSocket.on('error', () => undefined);
        this.#events.handshakeAdvanced();
        const result = await connect(tcpSocket);
        if (result.secure) this.#events.handshakeAdvanced();
        // grpc-js creates the HTTP/2 connection as soon as this promise has resolved.
        process.nextTick(() => this.#awaitHandshake(result.socket));
        return result;
      };
      return connector;
    };
    return wrapper;
  }

  /**
   * Closes the channel. Its sockets close at the end of this turn, when `node:http2` is no longer reading from them.
   */
  destroy(): void {
    this.client.close();
    setImmediate(() => {
      this.#socket?.destroy();
      this.#abort.abort();
    });
  }

  #awaitHandshake(socket: Socket): void {
    const session = findSession(this.client, socket);
    // grpc-js removes all listeners of the connection at this event, so our listeners are added afterwards.
    session?.once('remoteSettings', () => {
      if (this.#socket === null) this.#observe(socket, session);
    });
  }

  #observe(socket: Socket, session: ClientHttp2Session): void {
    this.#socket = socket;
    this.#events.handshakeAdvanced();
    session.on('goaway', (code: number, _lastStream: number, text?: Buffer) => {
      if (text !== undefined) this.#failure ??= goAwayReason(code, text);
    });
    const request = session.request.bind(session);
    session.request = (...parameters) => this.#observeStream(request(...parameters), session);
    // The delay lets grpc-js deliver the messages and the status that arrived before.
    const reportClose = () => setImmediate(() => this.#events.closed(this.#failure ?? CLOSED));
    socket.once('end', reportClose).once('close', reportClose);
    this.#keepAlive(socket, session);
  }

  #observeStream(stream: ClientHttp2Stream, session: ClientHttp2Session): ClientHttp2Stream {
    const writer = new PacedWriter({
      write: stream.write.bind(stream),
      ping: (done) => this.#ping(session, done),
      advanced: () => this.#events.uploadAdvanced(),
      now: () => performance.now(),
      lineMs: () => performance.nodeTiming.idleTime,
    });
    return Object.assign(stream, { write: writer.write }).on('data', () => {
      // After a graceful GOAWAY the stream continues, but Node sends no more PINGs.
      // Then data is the only sign of life.
      if (session.closed) this.#silentMs = 0;
      this.#events.dataReceived();
    });
  }

  #ping(session: ClientHttp2Session, done?: (isAnswered: boolean) => void): void {
    if (session.destroyed) return;
    session.ping((error) => {
      if (error === null) this.#silentMs = 0;
      done?.(error === null);
    });
  }

  /**
   * Sends PINGs to detect a server that has vanished. A download counts as an answer, because the answer waits behind
   * it. The timeout counts timer ticks, so a long pause of this process counts as only one tick.
   */
  #keepAlive(socket: Socket, session: ClientHttp2Session): void {
    const { keepaliveMs, keepaliveTimeoutMs } = CLIENT_LIMITS;
    let bytesRead = 0;
    const timer = setInterval(() => {
      const isDownloading = socket.bytesRead - bytesRead >= TRANSFER_BYTES_MIN;
      ({ bytesRead } = socket);
      // The PING is still sent, because the server takes a client that sends nothing for dead.
      if (isDownloading && this.#silentMs >= keepaliveMs) this.#silentMs = 0;
      this.#silentMs += KEEPALIVE_TICK_MS;
      if (this.#silentMs >= keepaliveMs + keepaliveTimeoutMs) {
        const details = `no answer to a PING came within ${keepaliveTimeoutMs} ms`;
        this.#events.closed(session.closed ? CLOSED : { code: status.UNAVAILABLE, details });
      } else if (this.#silentMs === keepaliveMs) this.#ping(session);
    }, KEEPALIVE_TICK_MS).unref();
    socket.once('close', () => clearInterval(timer));
  }
}

/**
 * The private fields that lead from a channel of grpc-js to its HTTP/2 connections that are still in their handshake.
 */
interface ChannelInternals {
  internalChannel: { subchannelPool: { pool: Record<string, PoolEntry[]> } };
}

interface PoolEntry {
  subchannel: { connector: { session: ClientHttp2Session | null } };
}

function findSession(client: Client, socket: Socket): ClientHttp2Session | undefined {
  const { internalChannel } = client.getChannel() as unknown as ChannelInternals;
  return Object.values(internalChannel.subchannelPool.pool)
    .flat()
    .flatMap(({ subchannel }) => subchannel.connector.session ?? [])
    .find((session) => !session.destroyed && session.socket.remoteAddress === socket.remoteAddress);
}
