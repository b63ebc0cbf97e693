/**
 * The calls of the clients: it keeps each client to its limits, passes messages on, and gives each call exactly one
 * result. Replies of one event go to each client in one batch.
 */
import {
  countedBytesOfWatch,
  LONG_WATCHES_BYTES_MAX,
  receivedBytesMax,
} from '../../../../core/api/sizes.js';
import {
  Outcome,
  RequestKind,
  sizeOf,
  type Reply,
  type Request,
} from '../../../../core/session/frames.js';
import { OpenSessions } from '../../../../core/session/open-sessions.js';
import {
  overloadedConnection,
  stopping,
  tooLarge,
  tooManyLongWatches,
  tooManySessions,
  tooManyWatches,
} from './error-replies.js';
import { FairShare } from './fair-share.js';
import { ClientLink, isOwed, readdressed, type PendingRequest } from './pending-request.js';
import type { RequestType } from './request-type.js';
import type { RequestLog } from '../../../../core/diagnostics/request-log.js';
import {
  countOutcome,
  countSettled,
  noMetrics,
  type RequestMetrics,
} from '../metrics/request-metrics.js';
import type { RequestReport, RouterConfig, RouterPorts, RouterWork } from '../types.js';

/** Requests that take longer are logged, even if they succeed. */
export const SLOW_MS = 1_000;

export class ClientCalls {
  readonly links = new Map<number, ClientLink>();
  readonly shares = new FairShare();
  metrics: RequestMetrics = noMetrics();
  /** Requests that were refused because of a limit. */
  overloaded = 0;
  /** The open watches of all clients. */
  watches = 0;
  /** The proxy is stopping and refuses new requests. */
  stopped = false;
  /** Of the watches with long keys. */
  #longWatchBytes = 0;
  readonly #sessions = new OpenSessions();
  readonly #config: RouterConfig;
  readonly #ports: RouterPorts;
  readonly #log: RequestLog<RequestReport>;
  readonly #work: RouterWork;
  #replies = new Map<number, Reply[]>();
  /** The connection of the last reply, and its batch. Most replies of an event go to the same connection. */
  #connection: number | null = null;
  #batch: Reply[] = [];

  constructor(
    config: RouterConfig,
    ports: RouterPorts,
    log: RequestLog<RequestReport>,
    work: RouterWork,
  ) {
    this.#config = config;
    this.#ports = ports;
    this.#log = log;
    this.#work = work;
  }

  open(connection: number, address?: string): void {
    this.links.set(connection, new ClientLink(connection, address));
  }

  /**
   * Removes a connection. Its calls get no replies from now on. Returns undefined if there is no such connection.
   */
  close(connection: number): ClientLink | undefined {
    const client = this.links.get(connection);
    if (client === undefined) return undefined;
    this.links.delete(connection);
    this.watches -= client.watches;
    this.#longWatchBytes -= client.longWatchBytes;
    this.shares.closed(client);
    client.open = false;
    return client;
  }

  /** The error for a request that is refused on arrival; null: it is within the limits. */
  checkLimits(client: ClientLink, request: Request, now: number): Reply | null {
    const config = this.#config;
    const { id, payload, position } = request;
    // The node knows the exact limit of a write. As in etcd, a read may be larger.
    const bytesMax =
      request.kind === RequestKind.write
        ? config.requestBytesMax
        : receivedBytesMax(config.requestBytesMax);
    if (payload.length > bytesMax || (position?.length ?? 0) > bytesMax) {
      return tooLarge(request, config);
    }
    if (this.stopped) return stopping(id);
    if (request.kind === RequestKind.watch) {
      const fits = this.#longWatchBytes < LONG_WATCHES_BYTES_MAX || longBytesOf(request) === 0;
      if (fits && this.watches < config.watchesMax) return null;
      this.overloaded += 1;
      return fits ? tooManyWatches(id, this.watches, config) : tooManyLongWatches(id);
    }
    if (
      client.requests >= config.requestsPerConnection ||
      (client.requests > 0 && client.bytes + sizeOf(request) > config.bytesPerConnection)
    ) {
      this.overloaded += 1;
      return overloadedConnection(id, config);
    }
    const { sessionsPerConnection } = config;
    const excess = this.#sessions.refusal(client.sessions, request, sessionsPerConnection, now);
    return excess === null ? null : tooManySessions(id, excess);
  }

  /** Counts a call that was accepted, until it is settled. */
  accept(pending: PendingRequest): void {
    const { client, request, type } = pending;
    if (pending.isWatch) this.#countWatch(pending, 1);
    else {
      client.requests += 1;
      client.bytes += pending.bytes;
    }
    if (pending.isPromptWrite) this.shares.accepted(client);
    else if (type !== 'write') client.reads.set(request.id, pending);
  }

  #countWatch(pending: PendingRequest, change: 1 | -1): void {
    pending.client.watches += change;
    this.watches += change;
    this.#countLong(pending, change > 0 ? longBytesOf(pending.request) : 0);
  }

  #countLong(pending: PendingRequest, bytes: number): void {
    const growth = bytes - pending.longBytes;
    pending.longBytes = bytes;
    pending.client.longWatchBytes += growth;
    this.#longWatchBytes += growth;
  }

  /**
   * After `pass`. A position may have a long key, and stays here while the client allows no further message. False: there is no
   * room for it, so the watch must end.
   */
  keepsPosition(watch: PendingRequest): boolean {
    const bytes = isOwed(watch) ? 0 : countedBytesOfWatch(watch.position?.length ?? 0);
    this.#countLong(watch, longBytesOf(watch.request) + bytes);
    return bytes === 0 || this.#longWatchBytes - bytes < LONG_WATCHES_BYTES_MAX;
  }

  /** Answers a request that was refused on arrival. */
  turnAway(client: ClientLink, request: Request, type: RequestType, reply: Reply): void {
    countOutcome(this.metrics[type], reply.outcome);
    this.#logIfFailed(request, type, reply, 0);
    // It may have been a request to open a session.
    this.#sessions.answered(client.sessions, reply);
    this.reply(client.connection, reply);
  }

  /** Passes on a message of a long answer. */
  pass(pending: PendingRequest, message: Reply): void {
    pending.credit -= 1;
    const { client, request } = pending;
    if (client.open) this.reply(client.connection, readdressed(message, request.id));
  }

  /** The result of the call. `reply` has the client's id. */
  settle(pending: PendingRequest, reply: Reply, now: number): void {
    const { client, request, type } = pending;
    if (!client.open || pending.isSettled) return;
    pending.isSettled = true;
    const ms = now - pending.arrived;
    if (pending.isWatch) this.#countWatch(pending, -1);
    else {
      client.requests -= 1;
      client.bytes -= pending.bytes;
    }
    if (type === 'write') {
      if (pending.isPromptWrite) this.shares.answered(client, now);
      if (request.kind !== RequestKind.write) this.#sessions.answered(client.sessions, reply);
    } else client.reads.delete(request.id);
    if (pending.isWatch) this.#reportEndOfWatch(request, reply);
    else {
      countSettled(this.metrics[type], reply.outcome, ms);
      this.#logIfFailed(request, type, reply, ms);
    }
    this.reply(client.connection, reply);
  }

  /** How long a watch was open says nothing about the cluster, and a cancellation is its usual end. */
  #reportEndOfWatch(request: Request, reply: Reply): void {
    const isCancelled = reply.code === 'cancelled';
    countOutcome(this.metrics.watch, isCancelled ? Outcome.ok : reply.outcome);
    if (!isCancelled) this.#logIfFailed(request, 'watch', reply, 0);
  }

  /** Logs the request if it failed or was slow. A refused read is an error of the client, not of the cluster. */
  #logIfFailed(request: Request, requestType: RequestType, reply: Reply, ms: number): void {
    const { outcome, code, servedBy: node } = reply;
    if (
      outcome === Outcome.ok
        ? ms <= SLOW_MS
        : outcome === Outcome.refused && requestType !== 'write'
    )
      return;
    const { session, sequence } = request;
    this.#log.add({ type: 'request', requestType, session, sequence, outcome, code, node, ms });
  }

  reply(connection: number, reply: Reply): void {
    this.#work.sent += 1;
    this.#work.bytes += reply.payload.length;
    if (connection !== this.#connection) {
      let batch = this.#replies.get(connection);
      if (batch === undefined) this.#replies.set(connection, (batch = []));
      this.#connection = connection;
      this.#batch = batch;
    }
    this.#batch.push(reply);
  }

  flush(): void {
    if (this.#replies.size === 0) return;
    const batches = this.#replies;
    // Not `clear()`: the old table would refer to the new one, which delays garbage collection (see id-map.ts).
    this.#replies = new Map();
    this.#connection = null;
    this.#batch = [];
    for (const [connection, replies] of batches) this.#ports.toClient(connection, replies);
  }
}

function longBytesOf({ payload, position }: Request): number {
  return countedBytesOfWatch(payload.length + (position?.length ?? 0));
}
