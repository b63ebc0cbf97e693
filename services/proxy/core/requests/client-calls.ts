/**
 * Tracks the router's client connections and their calls. It enforces the limits of each connection, gives each call
 * exactly one result, and counts and logs the results. The replies of one event go to each client in one batch.
 */
import {
  countedBytesOfWatch,
  LONG_WATCHES_BYTES_MAX,
  receivedBytesMax,
} from '../../../../core/api/sizes.js';
import {
  Outcome,
  RequestKind,
  countedRequestBytes,
  type Reply,
  type Request,
} from '../../../../core/session/frames.js';
import { OpenSessions } from '../../../../core/session/open-sessions.js';
import * as replies from './error-replies.js';
import { FairShare } from './fair-share.js';
import { ClientLink, hasCredit, copyWithId, type PendingRequest } from './pending-request.js';
import type { RequestType } from './request-type.js';
import { RequestLog } from '../../../../core/diagnostics/request-log.js';
import { countOutcome, countSettled, emptyMetrics } from '../metrics/request-metrics.js';
import type { RequestReport, RouterConfig, RouterPorts, RouterWork } from '../types.js';

/** Requests that take longer are logged, even if they succeed. */
const SLOW_REQUEST_MS = 1_000;

export class ClientCalls {
  /** The open connections by their id. */
  readonly links = new Map<number, ClientLink>();
  readonly fairShare = new FairShare();
  readonly metrics = emptyMetrics();
  /** How many requests were rejected as `overloaded`. */
  overloaded = 0;
  /** How many watches all clients have open. */
  watches = 0;
  /** The proxy is stopping and refuses new requests. */
  isStopping = false;
  /** The memory of all watches with long keys. It has a limit of its own, because a watch has no end. */
  #longWatchBytes = 0;
  readonly #sessions = new OpenSessions();
  readonly #config: RouterConfig;
  readonly #ports: RouterPorts;
  readonly #log: RequestLog<RequestReport>;
  readonly #work: RouterWork;
  #batchByConnection = new Map<number, Reply[]>();
  /** The connection of the last reply, and its batch. Most replies of an event go to the same connection. */
  #lastConnection: number | null = null;
  #lastBatch: Reply[] = [];

  constructor(config: RouterConfig, ports: RouterPorts, work: RouterWork) {
    this.#config = config;
    this.#ports = ports;
    this.#log = new RequestLog((report) => ports.report(report));
    this.#work = work;
  }

  open(connection: number, address?: string): void {
    this.links.set(connection, new ClientLink(connection, address));
  }

  /** Removes a connection. Its calls get no replies from now on. Returns undefined if there is no such connection. */
  close(connection: number): ClientLink | undefined {
    const client = this.links.get(connection);
    if (client === undefined) return undefined;
    this.links.delete(connection);
    this.watches -= client.watches;
    this.#longWatchBytes -= client.longWatchBytes;
    this.fairShare.removeClient(client);
    client.open = false;
    return client;
  }

  /** Returns an error reply if a new request exceeds a limit, or else null. It also counts a request for a session. */
  checkLimits(client: ClientLink, request: Request, now: number): Reply | null {
    const config = this.#config;
    const { id, payload, position } = request;
    // This is only a rough check for writes: the node applies the exact limit. As in etcd, reads may be larger.
    const bytesMax =
      request.kind === RequestKind.write
        ? config.requestBytesMax
        : receivedBytesMax(config.requestBytesMax);
    if (payload.length > bytesMax || (position?.length ?? 0) > bytesMax) {
      return replies.tooLarge(request, config);
    }
    if (this.isStopping) return replies.stopping(id);
    if (request.kind === RequestKind.watch) {
      const hasWatchMemory =
        this.#longWatchBytes < LONG_WATCHES_BYTES_MAX || measureLongWatch(request) === 0;
      if (hasWatchMemory && this.watches < config.watchesMax) return null;
      return hasWatchMemory
        ? replies.tooManyWatches(id, this.watches, config)
        : replies.tooManyLongWatches(id);
    }
    if (
      client.requests >= config.requestsPerConnection ||
      (client.requests > 0 &&
        client.bytes + countedRequestBytes(request) > config.bytesPerConnection)
    ) {
      return replies.overloadedConnection(id, config);
    }
    const { sessionsPerConnection } = config;
    const refusalText = this.#sessions.trackOrRefuse(
      client.sessions,
      request,
      sessionsPerConnection,
      now,
    );
    return refusalText === null ? null : replies.tooManySessions(id, refusalText);
  }

  /** Counts a call that was accepted, until it is settled. */
  accept(pending: PendingRequest): void {
    const { client, request, type } = pending;
    this.#updateUsage(pending, 1);
    if (pending.isNonLoginWrite) this.fairShare.addWrite(client);
    else if (type !== 'write') client.reads.set(request.id, pending);
  }

  #updateUsage(pending: PendingRequest, change: 1 | -1): void {
    if (pending.isWatch) {
      pending.client.watches += change;
      this.watches += change;
      this.#setLongKeyBytes(pending, change > 0 ? measureLongWatch(pending.request) : 0);
    } else {
      pending.client.requests += change;
      pending.client.bytes += change * pending.bytes;
    }
  }

  #setLongKeyBytes(pending: PendingRequest, bytes: number): void {
    const growth = bytes - pending.longKeyBytes;
    pending.longKeyBytes = bytes;
    pending.client.longWatchBytes += growth;
    this.#longWatchBytes += growth;
  }

  /**
   * Counts the memory of a watch's *position*, from which another node would resume it. A position may contain a long
   * key, and stays in the proxy while the client takes no messages. Returns false if there is no room. The watch must
   * then end.
   */
  reservePosition(watch: PendingRequest): boolean {
    const bytes = hasCredit(watch) ? 0 : countedBytesOfWatch(watch.position?.length ?? 0);
    this.#setLongKeyBytes(watch, measureLongWatch(watch.request) + bytes);
    return bytes === 0 || this.#longWatchBytes - bytes < LONG_WATCHES_BYTES_MAX;
  }

  /** Answers a new request with an error, without accepting it. */
  reject(client: ClientLink, request: Request, type: RequestType, reply: Reply): void {
    if (reply.code === 'overloaded') this.overloaded += 1;
    countOutcome(this.metrics[type], reply.outcome);
    this.#logIfFailedOrSlow(request, type, reply, 0);
    // If the request was to open a session, this frees its place in the limit.
    this.#sessions.trackReply(client.sessions, reply);
    this.reply(client.connection, reply);
  }

  /** Forwards one message of a watch or a long range, and lowers its credit: how many more the client accepts. */
  forwardMessage(pending: PendingRequest, message: Reply): void {
    pending.credit -= 1;
    const { client, request } = pending;
    if (client.open) this.reply(client.connection, copyWithId(message, request.id));
  }

  /** Gives a call its result, unless it already has one. `reply` must have the id that the client chose. */
  settle(pending: PendingRequest, reply: Reply, now: number): void {
    const { client, request, type } = pending;
    if (!pending.isAwaited) return;
    pending.isSettled = true;
    const ms = now - pending.arrivedAt;
    this.#updateUsage(pending, -1);
    if (type === 'write') {
      if (pending.isNonLoginWrite) this.fairShare.finishWrite(client, now);
      // The type `write` also covers the requests that open and close sessions.
      if (request.kind !== RequestKind.write) this.#sessions.trackReply(client.sessions, reply);
    } else client.reads.delete(request.id);
    if (pending.isWatch) this.#recordWatchEnd(request, reply);
    else {
      countSettled(this.metrics[type], reply.outcome, ms);
      this.#logIfFailedOrSlow(request, type, reply, ms);
    }
    this.reply(client.connection, reply);
  }

  /** Counts the end of a watch without a latency. A cancellation is the normal end, so it counts as success. */
  #recordWatchEnd(request: Request, reply: Reply): void {
    const isCancelled = reply.code === 'cancelled';
    countOutcome(this.metrics.watch, isCancelled ? Outcome.ok : reply.outcome);
    if (!isCancelled) this.#logIfFailedOrSlow(request, 'watch', reply, 0);
  }

  /** Logs the request if it failed or was slow. A refused read is an error of the client, not of the cluster. */
  #logIfFailedOrSlow(request: Request, requestType: RequestType, reply: Reply, ms: number): void {
    const { outcome, code, servedBy: node } = reply;
    if (outcome === Outcome.ok && ms <= SLOW_REQUEST_MS) return;
    if (outcome === Outcome.refused && requestType !== 'write') return;
    const { session, sequence } = request;
    this.#log.add({ type: 'request', requestType, session, sequence, outcome, code, node, ms });
  }

  reply(connection: number, reply: Reply): void {
    this.#work.sent += 1;
    this.#work.bytes += reply.payload.length;
    if (connection !== this.#lastConnection) {
      let batch = this.#batchByConnection.get(connection);
      if (batch === undefined) this.#batchByConnection.set(connection, (batch = []));
      this.#lastConnection = connection;
      this.#lastBatch = batch;
    }
    this.#lastBatch.push(reply);
  }

  /** Sends the batches. The router calls this at the end of each event. */
  flush(now: number): void {
    if (now >= this.#log.windowEnd) this.#log.nextWindow(now);
    if (this.#batchByConnection.size === 0) return;
    const batches = this.#batchByConnection;
    // With `clear()`, V8's old table would refer to the new one and delay garbage collection (see id-map.ts).
    this.#batchByConnection = new Map();
    this.#lastConnection = null;
    this.#lastBatch = [];
    for (const [connection, batch] of batches) this.#ports.toClient(connection, batch);
  }
}

/** Returns what a watch counts toward `LONG_WATCHES_BYTES_MAX`. A watch with short keys counts 0. */
function measureLongWatch({ payload, position }: Request): number {
  return countedBytesOfWatch(payload.length + (position?.length ?? 0));
}
