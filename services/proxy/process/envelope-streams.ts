/**
 * Connects the envelope streams of Relevo's own clients to the router. If the back end has filters, each stream gets
 * one, and its requests and replies pass through that filter.
 */
import { asAdmitted, type Admitted } from '#core/admission/admission.js';
import { randomUUID } from 'node:crypto';
import type { Reply, Request, Welcome } from '#core/envelope/frames.js';
import { ClientStreams, logRejections, type GrpcServer } from '#runtime/rpc/envelope/index.js';
import type { Log } from '#runtime/telemetry/index.js';
import type { RouterClient, RouterEvent } from '../types.js';
import type { BackendServices, StreamFilter } from './backend.js';

interface EnvelopeStreamPorts {
  /** Returns the first message for a new stream. */
  readonly welcome: () => Omit<Welcome, 'protocol' | 'release'>;
  readonly toRouter: (event: RouterEvent) => void;
  readonly filterStream: BackendServices['filterStream'];
  readonly log: Log;
}

interface OpenStream {
  /** The router knows the stream by this object. */
  readonly connection: RouterClient;
  readonly filter: StreamFilter | undefined;
}

export class EnvelopeStreams {
  readonly #ports: EnvelopeStreamPorts;
  readonly #clients: ClientStreams;
  readonly #streams = new Map<number, OpenStream>();
  /** A filter keeps the sessions of its client in this process. Without filters, the nodes keep the sessions. */
  readonly #hasFilters: boolean;

  /** Adds the service `Envelopes` to the server. */
  constructor(server: GrpcServer, ports: EnvelopeStreamPorts) {
    this.#ports = ports;
    this.#hasFilters = ports.filterStream !== undefined;
    const own = { incarnation: randomUUID(), ...(this.#hasFilters && { hasLocalSessions: true }) };
    this.#clients = new ClientStreams(server, {
      welcome: () => ({ ...ports.welcome(), ...own }),
      refused: logRejections(ports.log, 'client-refused'),
      opened: (id, address) => this.#onOpened(id, address),
      requests: (id, requests) => this.#onRequests(id, requests),
      closed: (id) => this.#onClosed(id),
      // No proxy stands in front of another proxy, so a caller that claims to be a proxy counts as a client.
      proxies: 'client',
    });
  }

  /** Whether a connected client has its sessions in this process. */
  get hasLocalSessions(): boolean {
    return this.#hasFilters && this.#streams.size > 0;
  }

  /** Passes the router's replies on, or drops them if the stream has closed. */
  reply(id: number, replies: readonly Reply[]): void {
    const filter = this.#streams.get(id)?.filter;
    if (filter !== undefined) filter.fromRouter(replies);
    else this.#clients.reply(id, replies);
  }

  updateWelcome(): void {
    this.#clients.updateWelcome();
  }

  /** Ends all streams. */
  close(): void {
    this.#clients.close();
  }

  #onOpened(id: number, address: string): void {
    const { toRouter, filterStream } = this.#ports;
    const connection: RouterClient = { kind: 'stream', id };
    toRouter({ type: 'client-opened', connection, address });

    const filter = filterStream?.({
      address,
      connection: `stream ${id}`,
      toRouter: (request) =>
        toRouter({ type: 'client-requests', connection, requests: asAdmitted([request]) }),
      toClient: (reply) => this.#clients.reply(id, [reply]),
      unreadBytes: () => this.#clients.unread(id),
    });
    this.#streams.set(id, { connection, filter });
  }

  #onRequests(id: number, requests: Admitted<readonly Request[]>): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;

    const { connection, filter } = stream;
    if (filter !== undefined) filter.fromClient(requests);
    else this.#ports.toRouter({ type: 'client-requests', connection, requests });
  }

  #onClosed(id: number): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;

    stream.filter?.close();
    this.#streams.delete(id);
    this.#ports.toRouter({ type: 'client-closed', connection: stream.connection });
  }
}
