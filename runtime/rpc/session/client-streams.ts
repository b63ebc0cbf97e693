/**
 * Tracks a server's session streams (one long gRPC call per client or proxy, with all its requests), and applies
 * back-pressure. If a client does not read its replies, or has too many requests in flight, its stream is paused until it
 * has caught up. Other clients are not delayed.
 */
import {
  awaitsReply,
  RequestKind,
  type Caller,
  type NodeState,
  type Reply,
  type Request,
} from '../../../core/session/frames.js';
import { RejectionLog, type RejectionReport } from '../server/rejection-log.js';
import { hostOf } from '../caller.js';
import { encodeState } from './codec.js';
import { sanitizeCallers, type Sender } from './envelope.js';
import { serveSession, type SessionConnection, type SessionHandler } from './server.js';
import type { GrpcServer } from '../server/grpc-server.js';

/** A stream is paused when its unsent replies exceed this size, or this fraction of the clients' memory. */
const PENDING_BYTES_MAX = 8 * 1024 * 1024;
const PENDING_FRACTION_MAX = 1 / 4;
const RESUME_CHECK_INTERVAL_MS = 20;

/**
 * The events for the node or proxy. `connectionId` is positive and never reused. `address` is
 * the caller's IP address.
 */
export interface ClientEvents extends Pick<SessionHandler, 'versions' | 'welcome'> {
  /** Clients and proxies were refused: they speak another protocol, or look for another cluster. */
  refused(report: RejectionReport): void;
  opened?(connectionId: number, address: string): void;
  requests(connectionId: number, requests: Request[], isProxy: boolean, address: string): void;
  closed(connectionId: number): void;
  /** How far to trust a caller that claims to be a proxy. With TLS, the server has already verified that claim. */
  readonly proxies: Sender;
}

interface ClientStream {
  readonly connection: SessionConnection;
  readonly sender: Sender;
  /** The address and the certificate of the other end. */
  readonly caller: Caller;
  readonly requestsMax: number;
  /** The number of requests without a final reply. Watches do not count, because they have no end. */
  inFlight: number;
  readonly openWatchIds: Set<number>;
  isPaused: boolean;
}

export class ClientStreams {
  readonly #streams = new Map<number, ClientStream>();
  readonly #pendingBytesMax: number;

  constructor(server: GrpcServer, events: ClientEvents) {
    const { bytesMax } = server.requestLimits.memory;
    this.#pendingBytesMax = Math.min(PENDING_BYTES_MAX, bytesMax * PENDING_FRACTION_MAX);
    const rejectionLog = new RejectionLog((report) => events.refused(report));
    const handler: SessionHandler = {
      versions: events.versions,
      refused: (address, message) => rejectionLog.addOnce(address, message),
      welcome: () => events.welcome(),
      opened: (connection, caller) => {
        const { requestsMax } = events.welcome();
        const stream: ClientStream = {
          connection,
          requestsMax,
          inFlight: 0,
          isPaused: false,
          sender: connection.kind === 'proxy' ? events.proxies : 'client',
          caller,
          openWatchIds: new Set(),
        };
        this.#streams.set(connection.id, stream);
        events.opened?.(connection.id, hostOf(connection.address));
      },
      requests: (connection, requests) => {
        const stream = this.#streams.get(connection.id);
        if (stream === undefined) return;
        this.#countInFlight(stream, requests);
        const { sender, caller } = stream;
        sanitizeCallers(requests, sender, caller);
        events.requests(connection.id, requests, sender !== 'client', hostOf(connection.address));
        // This check comes last, because a client at its limit may still send a ping, which is answered at once.
        if (stream.inFlight > stream.requestsMax) this.#pause(stream);
      },
      closed: ({ id }) => {
        this.#streams.delete(id);
        events.closed(id);
      },
    };
    serveSession(server, handler);
  }

  get size(): number {
    return this.#streams.size;
  }

  /** Sends replies, or drops them if the stream has closed. */
  reply(connectionId: number, replies: readonly Reply[]): void {
    const stream = this.#streams.get(connectionId);
    if (stream === undefined) return;
    stream.connection.send(replies);
    // A reply without `more` is the last one for its request. It ends either a watch or a request that counts as in flight.
    for (const { id, more } of replies)
      if (!more && !stream.openWatchIds.delete(id)) stream.inFlight -= 1;
    if (stream.connection.pendingBytes > this.#pendingBytesMax) this.#pause(stream);
  }

  /** Returns the encoded bytes of replies that the client has not accepted yet. */
  unread(connectionId: number): number {
    return this.#streams.get(connectionId)?.connection.pendingBytes ?? 0;
  }

  publish(state: NodeState): void {
    const message = encodeState(state);
    for (const { connection } of this.#streams.values()) {
      if (connection.kind === 'proxy') connection.sendFirst(message);
    }
  }

  close(): void {
    for (const { connection } of this.#streams.values()) connection.end();
  }

  #countInFlight(stream: ClientStream, requests: readonly Request[]): void {
    for (const { id, kind } of requests) {
      if (kind === RequestKind.watch) stream.openWatchIds.add(id);
      else if (awaitsReply(kind)) stream.inFlight += 1;
    }
  }

  /** Stops reading from a stream until it is back at half of both limits. */
  #pause(stream: ClientStream): void {
    if (stream.isPaused) return;
    stream.isPaused = true;
    const { connection, requestsMax } = stream;
    connection.pause();
    const timer = setInterval(() => {
      const isOpen = this.#streams.has(connection.id);
      const isBehind =
        stream.inFlight > requestsMax / 2 || connection.pendingBytes > this.#pendingBytesMax / 2;
      if (isOpen && isBehind) return;
      clearInterval(timer);
      stream.isPaused = false;
      if (isOpen) connection.resume();
    }, RESUME_CHECK_INTERVAL_MS);
  }
}
