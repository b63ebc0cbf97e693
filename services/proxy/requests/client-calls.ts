/**
 * Tracks the router's client connections and their calls. It limits their sessions, reserves memory for watches,
 * gives each call exactly one result, and counts and logs the results.
 * The replies of one event go to each client in one batch.
 */
import { ClientMemory } from '#core/memory/client-memory.js';
import { Outcome, RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import { OpenSessions } from '#core/admission/open-sessions.js';
import { check, checkEqual, checkSameMembers, sumOf } from '#core/invariants/checks.js';
import * as replies from './error-replies.js';
import { ClientLink, hasCredit, copyWithId, type PendingRequest } from './pending-request.js';
import { ProxySession } from './proxy-session.js';
import type { RequestEvents } from '../events/request-events.js';
import { countOutcome, countSettled, emptyMetrics } from '../metrics/request-metrics.js';
import type {
  RouterClient,
  RouterConfig,
  RouterNodeView,
  RouterPorts,
  RouterWork,
} from '../types.js';

/** The estimated memory of a watch covers a position of this size. */
const SHORT_POSITION_BYTES = 1024;
/** The API keeps the keys of a watch decoded and encoded, and the back end for etcd has a copy. */
const WATCH_KEY_COPIES = 3;

export class ClientCalls {
  /** The open connections by their id. */
  readonly links = new Map<RouterClient, ClientLink>();
  readonly proxySession = new ProxySession();
  readonly metrics = emptyMetrics();
  /** How many requests were rejected as `overloaded`. */
  overloaded = 0;
  /** How many watches all clients have open. */
  watches = 0;
  /** Whose new requests are refused, because the proxy stops (../shutdown.ts). */
  refuses: 'nobody' | 'streams' | 'everybody' = 'nobody';
  readonly #memory: ClientMemory;
  readonly #sessions = new OpenSessions();
  readonly #config: RouterConfig;
  readonly #ports: RouterPorts;
  readonly #events: RequestEvents;
  readonly #work: RouterWork;
  #batchByConnection = new Map<RouterClient, Reply[]>();
  /** The connection of the last reply, and its batch. Most replies of an event go to the same connection. */
  #lastConnection: RouterClient | null = null;
  #lastBatch: Reply[] = [];

  constructor(config: RouterConfig, ports: RouterPorts, work: RouterWork, events: RequestEvents) {
    this.#memory = ports.memory ?? new ClientMemory(Infinity);
    this.#config = config;
    this.#ports = ports;
    this.#events = events;
    this.#work = work;
  }

  open(connection: RouterClient, address?: string): void {
    this.links.set(connection, new ClientLink(connection, address));
  }

  /** Removes a connection, ends its calls without replies, and returns those calls. */
  close(connection: RouterClient): PendingRequest[] {
    const calls = this.links.get(connection)?.calls.values() ?? [];
    this.links.delete(connection);
    for (const pending of calls) this.#release(pending);
    return calls;
  }

  /** Returns an error reply if a new request exceeds a limit, or else null. It also counts a request for a session. */
  checkLimits({ client, request, sessions }: PendingRequest, now: number): Reply | null {
    const config = this.#config;
    const { id, kind, payload } = request;
    // As in etcd, the limit for writes is lower than the limit of the admission check.
    // The node applies the exact limit.
    if (kind === RequestKind.write && payload.length > config.requestBytesMax)
      return replies.tooLarge(request, config);
    if (this.refuses !== 'nobody' && this.#isRefused(client)) return replies.stopping(id);
    const sessionsMax = config.sessionsPerConnection;
    const refusalText = this.#sessions.trackOrRefuse(sessions, request, sessionsMax, now);
    return refusalText === null ? null : replies.tooManySessions(id, refusalText);
  }

  #isRefused({ connection }: ClientLink): boolean {
    return this.refuses === 'everybody' || connection.kind === 'stream';
  }

  /** Counts the calls without a result, except watches, of one kind of client. It visits each of their calls. */
  countCalls(kind: RouterClient['kind']): number {
    const links = [...this.links.values()].filter(({ connection }) => connection.kind === kind);
    return sumOf(links, ({ calls }) => calls.values().filter(({ isWatch }) => !isWatch).length);
  }

  /** Reserves the memory for a new watch. Returns an error reply if its client has used up its share, or else null. */
  reserveWatch(watch: PendingRequest): Reply | null {
    const { client, request } = watch;
    const { address = client.address } = request.caller ?? {};
    watch.memory = this.#memory.open({ address }, 'watches');
    return this.#resizeMemory(watch, 0);
  }

  /**
   * Counts a watch's *position*, from which another node would resume it. A position may contain a long key, and stays
   * in the proxy while the client takes no messages. Returns the error that ends the watch if there is no room.
   */
  reservePosition(watch: PendingRequest): Reply | null {
    const bytes = hasCredit(watch) ? 0 : (watch.position?.length ?? 0);
    return this.#resizeMemory(watch, bytes > SHORT_POSITION_BYTES ? bytes : 0);
  }

  /** `unsettled` are the clients' requests, as the queue, the nodes and the parallel reads have them. */
  checkInvariants(unsettled: readonly PendingRequest[]): void {
    const links = [...this.links.values()];
    for (const link of links) link.checkInvariants();
    this.#sessions.checkInvariants(links.map(({ sessions }) => sessions));

    const calls = links.flatMap((link) => link.calls.values());
    checkSameMembers('each open call of the router is in exactly one place', unsettled, calls);
    checkEqual('replies leave in the event that made them', this.#batchByConnection.size, 0);

    const watches = calls.filter(({ isWatch }) => isWatch);
    const bytes = sumOf(watches, ({ memory }) => memory?.bytes ?? 0);
    checkEqual('the router counts its watches', this.watches, watches.length);
    checkEqual('only open watches hold memory', this.#memory.bytesOf('watches'), bytes);
    check('each watch holds memory', bytes >= watches.length * this.#config.watchBytes);
  }

  #resizeMemory({ memory, bytes, request }: PendingRequest, positionBytes: number): Reply | null {
    const total = this.#config.watchBytes + WATCH_KEY_COPIES * bytes + positionBytes;
    if (memory?.tryGrow(total) === false)
      return replies.noMemory(request.id, this.#memory.shortageText);
    memory?.resize(total);
    return null;
  }

  /** Counts a call that was accepted, until it is settled. */
  accept(pending: PendingRequest): void {
    pending.client.calls.set(pending.request.id, pending);
    if (pending.isWatch) this.watches += 1;
  }

  /** This is the only place that frees what a call holds, whether it has ended or its client has left. */
  #release(pending: PendingRequest): void {
    pending.isSettled = true;
    pending.client.calls.delete(pending.request.id);
    if (pending.isWatch) this.watches -= 1;
    pending.memory?.release();
  }

  /** Answers a new request with an error, without accepting it. */
  reject({ client, request, type, sessions }: PendingRequest, reply: Reply, now: number): void {
    if (reply.code === 'overloaded') this.overloaded += 1;
    countOutcome(this.metrics[type], reply.outcome);
    this.#events.onFailed(request, reply, 0, now);
    // If the request was to open a session, this frees its place in the limit.
    this.#sessions.trackReply(sessions, reply);
    this.reply(client.connection, reply);
  }

  /**
   * Forwards one message of a watch or a long range, and lowers its credit: how many more messages the client accepts.
   */
  forwardMessage(pending: PendingRequest, message: Reply, now: number): void {
    if (pending.isWatch && message.number === 0) this.#events.onServed(pending, message, now);
    pending.credit -= 1;
    const { client, request } = pending;
    this.reply(client.connection, copyWithId(message, request.id));
  }

  /**
   * Gives a call its result, unless it already has one. `reply` must have the id that the client chose. `from` is the
   * node that sent the reply.
   */
  settle(pending: PendingRequest, reply: Reply, now: number, from?: RouterNodeView): void {
    const { client, request, type } = pending;
    if (pending.isSettled) return;
    this.#release(pending);
    const ms = now - pending.arrivedAt;
    if (request.kind === RequestKind.openSession)
      this.#sessions.trackReply(pending.sessions, reply);
    if (pending.isWatch) this.#recordWatchEnd(request, reply, ms, now);
    else {
      countSettled(this.metrics[type], reply, ms);
      if (reply.outcome === Outcome.ok) this.#events.onServed(pending, reply, now, from);
      // The caller has chosen to cancel. A timeout has its own code, and comes before the caller's deadline.
      else if (reply.code !== 'cancelled') this.#events.onFailed(request, reply, ms, now);
    }
    if (request.inProxySession === true) this.proxySession.recordResult(pending, reply);
    if (client.connection.kind !== 'proxy-session') this.reply(client.connection, reply);
  }

  /** Counts the end of a watch without a latency. A cancellation is the normal end, so it counts as success. */
  #recordWatchEnd(request: Request, reply: Reply, ms: number, now: number): void {
    const outcome = reply.code === 'cancelled' ? Outcome.ok : reply.outcome;
    countOutcome(this.metrics.watch, outcome);
    if (outcome !== Outcome.ok) this.#events.onFailed(request, reply, ms, now);
  }

  reply(connection: RouterClient, reply: Reply): void {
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
  flush(): void {
    if (this.#batchByConnection.size === 0) return;
    const batches = this.#batchByConnection;
    // With `clear()`, V8's old table would refer to the new table and delay garbage collection (see id-map.ts).
    this.#batchByConnection = new Map();
    this.#lastConnection = null;
    this.#lastBatch = [];
    for (const [connection, batch] of batches) this.#ports.toClient(connection, batch);
  }
}
