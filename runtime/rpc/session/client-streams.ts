/**
 * The session streams of the clients and proxies that are connected to this process. If a client does not take its
 * replies, or has more requests in flight than it may, no more requests are read from it until it has caught up. Others
 * are not delayed.
 */
import type { Server } from '@grpc/grpc-js';
import {
  awaitsReply,
  RequestKind,
  type Caller,
  type NodeState,
  type Reply,
  type Request,
} from '../../../core/session/frames.js';
import { RejectionLog, type RejectionReport } from '../server/rejection-log.js';
import { hostOf } from '../login.js';
import { encodeState } from './codec.js';
import { sealEnvelopes, type Sender } from './envelope.js';
import {
  serveSession,
  type ServeLimits,
  type SessionConnection,
  type SessionHandler,
} from './server.js';

/** The limit for the unread bytes of replies. */
const UNREAD_BYTES_MAX = 8 * 1024 * 1024;
const LOOK_AGAIN_MS = 20;

/** `connection`: the id of a stream. Ids are positive and never used twice. */
export interface ClientEvents extends Pick<SessionHandler, 'versions' | 'welcome'> {
  /** Clients and proxies were refused: they speak another protocol, or look for another cluster. */
  refused(report: RejectionReport): void;
  /** `address`: without the port. */
  opened?(connection: number, address: string): void;
  requests(connection: number, requests: Request[], isProxy: boolean, address: string): void;
  closed(connection: number): void;
  /** What a sender counts as that greets as a proxy. With TLS, the greeting of a client's certificate was refused before. */
  readonly proxies: Sender;
}

interface ClientStream {
  readonly connection: SessionConnection;
  readonly sender: Sender;
  /** The address and the certificate of the other end. */
  readonly caller: Caller;
  readonly requestsMax: number;
  /** Requests without a final reply, except watches, which have no end. */
  inFlight: number;
  /** The ids of its open watches. */
  readonly watches: Set<number>;
  isPaused: boolean;
}

export class ClientStreams {
  readonly #streams = new Map<number, ClientStream>();

  constructor(server: Server, events: ClientEvents, limits: Partial<ServeLimits> = {}) {
    const refusals = new RejectionLog((report) => events.refused(report));
    const handler: SessionHandler = {
      versions: events.versions,
      refused: (address, message) => refusals.addOnce(address, message),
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
          watches: new Set(),
        };
        this.#streams.set(connection.id, stream);
        events.opened?.(connection.id, hostOf(connection.address));
      },
      requests: (connection, requests) => {
        const stream = this.#streams.get(connection.id);
        if (stream === undefined) return;
        this.#count(stream, requests);
        const { sender, caller } = stream;
        sealEnvelopes(requests, sender, caller);
        events.requests(connection.id, requests, sender !== 'client', hostOf(connection.address));
        // Afterwards, because a client at its limit may still send a ping, which is answered at once.
        if (stream.inFlight > stream.requestsMax) this.#pause(stream);
      },
      closed: ({ id }) => {
        this.#streams.delete(id);
        events.closed(id);
      },
    };
    serveSession(server, handler, limits);
  }

  get size(): number {
    return this.#streams.size;
  }

  /** Replies to a stream that has closed are dropped. */
  reply(connection: number, replies: readonly Reply[]): void {
    const stream = this.#streams.get(connection);
    if (stream === undefined) return;
    stream.connection.send(replies);
    for (const { id, more } of replies)
      if (!more && !stream.watches.delete(id)) stream.inFlight -= 1;
    if (stream.connection.pendingBytes > UNREAD_BYTES_MAX) this.#pause(stream);
  }

  /** Encoded bytes of replies that the client has not accepted yet. */
  unread(connection: number): number {
    return this.#streams.get(connection)?.connection.pendingBytes ?? 0;
  }

  /** Sends the state of this node to all proxies. */
  publish(state: NodeState): void {
    const message = encodeState(state);
    for (const { connection } of this.#streams.values()) {
      if (connection.kind === 'proxy') connection.sendFirst(message);
    }
  }

  close(): void {
    for (const { connection } of this.#streams.values()) connection.end();
  }

  #count(stream: ClientStream, requests: readonly Request[]): void {
    for (const { id, kind } of requests) {
      if (kind === RequestKind.watch) stream.watches.add(id);
      else if (awaitsReply(kind)) stream.inFlight += 1;
    }
  }

  #pause(stream: ClientStream): void {
    if (stream.isPaused) return;
    stream.isPaused = true;
    const { connection, requestsMax } = stream;
    connection.pause();
    const timer = setInterval(() => {
      const isOpen = this.#streams.has(connection.id);
      const isBehind =
        stream.inFlight > requestsMax / 2 || connection.pendingBytes > UNREAD_BYTES_MAX / 2;
      if (isOpen && isBehind) return;
      clearInterval(timer);
      stream.isPaused = false;
      if (isOpen) connection.resume();
    }, LOOK_AGAIN_MS);
  }
}
