/**
 * The session streams of the clients and proxies that are connected to this process. If a client does not take its
 * replies, or has more requests in flight than it may, no more requests are read from it until it has caught up. Others
 * are not delayed.
 */
import type { Server } from '@grpc/grpc-js';
import {
  awaitsReply,
  RequestKind,
  type NodeState,
  type Reply,
  type Request,
} from '../../../core/call/frames.js';
import { Operation } from '../../../proto/generated/relevo/v1/kv.js';
import { RejectionLog, type RejectionReport } from '../transport/rejection-log.js';
import { hostOf } from '../login.js';
import { encodeState } from './codec.js';
import { senderFields, withSender } from './sender.js';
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
  /** If it returns true, each request of a client says who sends it (kv.proto, Operation.origin and certificate). */
  hasUsers(): boolean;
}

interface ClientStream {
  readonly connection: SessionConnection;
  /** The fields of an Operation that say who sends it. */
  readonly sender: Uint8Array;
  readonly requestsMax: number;
  /** Requests without a final reply, except watches, which have no end. */
  inFlight: number;
  /** The ids of its open watches. */
  readonly watches: Set<number>;
  isPaused: boolean;
}

export class ClientStreams {
  readonly #streams = new Map<number, ClientStream>();

  constructor(server: Server, events: ClientEvents, limits: Partial<ServeLimits>) {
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
          sender: Operation.encode(senderFields(caller)).finish(),
          watches: new Set(),
        };
        this.#streams.set(connection.id, stream);
        events.opened?.(connection.id, hostOf(connection.address));
      },
      requests: (connection, requests) => {
        this.#count(connection.id, requests);
        const { id, kind, address } = connection;
        if (kind !== 'proxy') this.#sign(id, requests, events.hasUsers());
        events.requests(id, requests, kind === 'proxy', hostOf(address));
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

  /** `all`: also requests that name no sender. */
  #sign(connection: number, requests: readonly Request[], all: boolean): void {
    const sender = this.#streams.get(connection)?.sender;
    if (sender === undefined) return;
    for (const request of requests) {
      if (request.payload.length > 0) request.payload = withSender(request.payload, sender, all);
    }
  }

  #count(connection: number, requests: readonly Request[]): void {
    const stream = this.#streams.get(connection);
    if (stream === undefined) return;
    for (const { id, kind } of requests) {
      if (kind === RequestKind.watch) stream.watches.add(id);
      else if (awaitsReply(kind)) stream.inFlight += 1;
    }
    if (stream.inFlight > stream.requestsMax) this.#pause(stream);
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
