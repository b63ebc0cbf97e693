/**
 * The proxy's router: picks a node for each request, sends requests again if their node fails, and answers a client
 * itself if no node can. It is a deterministic state machine without I/O: it gets events and the time, and calls its
 * ports. README.md is its contract.
 */
import {
  hidesEarlierAttempt,
  Outcome,
  RequestKind,
  sizeOf,
  timeoutOf,
  type NodeState,
  type Reply,
  type Request,
} from '../../../core/session/frames.js';
import { CREDIT_MAX } from '../../../core/session/outgoing-calls.js';
import {
  cancelled,
  shouldRedispatch,
  overloadedQueue,
  pong,
  stopping,
  suspected,
  timedOut,
  unknownKind,
  tooManyLongWatches,
} from './requests/error-replies.js';
import { ClientCalls } from './requests/client-calls.js';
import { FailoverMeter } from './metrics/failover-meter.js';
import { hasLostTooOften, mustWait } from './requests/lost-attempts.js';
import type { NodeConnection } from './requests/in-flight.js';
import { NodePool } from './node-pool.js';
import { PendingRequest, readdressed, type ClientLink } from './requests/pending-request.js';
import { REQUEST_TYPES, typeOf, type RequestType } from './requests/request-type.js';
import { Redispatcher } from './requests/retries.js';
import { RequestLog } from '../../../core/diagnostics/request-log.js';
import { RequestQueue } from './election-queue.js';
import { ROUTER_RULES, type RouterRules } from './rules.js';
import type {
  RequestReport,
  RouterConfig,
  RouterEvent,
  RouterPorts,
  RouterReport,
  RouterView,
  RouterWork,
} from './types.js';

export { ROUTER_RULES, type RouterRules } from './rules.js';
export { ROUTER_DEFAULTS, type RouterConfig, type RouterReport } from './types.js';

/** Timeouts may come late by this time, so that one sweep finds many of them. */
const SWEEP_MS = 10;
/** What one read of a socket returns. */
const PINNED_BYTES_MAX = 64 * 1024;

export class Router {
  readonly #config: RouterConfig;
  readonly #ports: RouterPorts;
  readonly #rules: RouterRules;
  readonly #nodePool: NodePool;
  readonly #clients: ClientCalls;
  readonly #queue: RequestQueue;
  readonly #redispatcher: Redispatcher;
  readonly #log: RequestLog<RequestReport>;
  readonly #failovers = new FailoverMeter(
    () => this.#queue.has('write') || this.#nodePool.nodes.some((node) => node.writesInFlight > 0),
  );
  /** No request expires before this time. */
  #earliest = Infinity;
  #lastOrder = 0;
  #resends = 0;
  #timedOut = 0;
  /** The last event reached its limit before the queue was empty; the next tick is due immediately and continues. */
  #hasMore = false;
  /** What the last event did, for tests. */
  readonly work: RouterWork = { received: 0, sent: 0, bytes: 0 };

  constructor(config: RouterConfig, ports: RouterPorts, rules: RouterRules = ROUTER_RULES) {
    this.#config = config;
    this.#ports = ports;
    this.#rules = rules;
    const report = (what: RouterReport): void => ports.report(what);
    this.#nodePool = new NodePool(config, rules, report);
    this.#log = new RequestLog(report);
    this.#clients = new ClientCalls(config, ports, this.#log, this.work);
    this.#queue = new RequestQueue(config);
    this.#redispatcher = new Redispatcher({
      config,
      rules,
      report,
      nodePool: this.#nodePool,
      clients: this.#clients,
      wait: (pending, now) => this.#wait(pending, now),
    });
  }

  /** `now`: the time in milliseconds, from any monotonic clock. */
  handle(event: RouterEvent, now: number): void {
    this.work.received = 0;
    this.work.sent = 0;
    this.work.bytes = 0;
    const hadMore = this.#hasMore;
    this.#hasMore = false;
    if (now >= this.#nodePool.routes.until) this.#reroute(now);
    switch (event.type) {
      case 'tick':
        // While the queue is emptied, ticks follow each other immediately. Checking the nodes at each of these ticks
        // would take back requests that the nodes have only just received.
        if (!hadMore || now >= this.#nodePool.deadline()) this.#reroute(now);
        break;
      case 'client-opened':
        this.#clients.open(event.connection, event.address);
        break;
      case 'client-closed':
        this.#closeClient(event.connection);
        break;
      case 'client-requests':
        this.#admitAll(event.connection, event.requests, now);
        break;
      case 'nodes':
        for (const node of this.#nodePool.nodes) {
          if (!event.nodes.includes(node.id)) this.#loseNode(node, now);
        }
        this.#nodePool.setNodes(event.nodes);
        this.#reroute(now);
        break;
      case 'node-connected':
      case 'node-lost':
      case 'node-state':
      case 'node-receiving':
      case 'node-replies':
        this.#nodeEvent(event, now);
        break;
      case 'stop':
        this.#clients.stopped = true;
        break;
    }
    if (this.#clients.stopped) this.#turnOut(now);
    if (now >= this.#earliest) this.#expire(now);
    if (this.#queue.length > 0) this.#sendWaiting(now);
    if (now >= this.#log.windowEnd) this.#log.nextWindow(now);
    this.#clients.flush();
    this.#flushNodes();
  }

  #nodeEvent(event: Extract<RouterEvent, { readonly node: number }>, now: number): void {
    const node = this.#nodePool.node(event.node);
    if (node === undefined) return;
    switch (event.type) {
      case 'node-connected':
        this.#loseNode(node, now);
        node.connect(event.welcome, now);
        this.#reroute(now);
        return;
      case 'node-lost':
        this.#loseNode(node, now);
        this.#reroute(now);
        return;
      case 'node-state':
        this.#hear(node, event.state, now);
        return;
      case 'node-receiving':
        node.receiving(now);
        this.#takeReplies(node, [], now);
        return;
      case 'node-replies':
        this.#takeReplies(node, event.replies, now);
    }
  }

  /** When the next `tick` is due at the latest; Infinity: not before the next event. */
  deadline(): number {
    return this.#hasMore ? -Infinity : Math.min(this.#earliest, this.#nodePool.deadline());
  }

  /** The same as in `view`, without computing the rest. */
  get nodes(): RouterView['nodes'] {
    return this.#nodePool.nodes;
  }

  view(): RouterView {
    const { nodes, routes } = this.#nodePool;
    return {
      nodes,
      leader: routes.writer?.id ?? 0,
      readers: routes.readers.map((node) => node.id),
      clients: this.#clients.links.size,
      queued: this.#queue.length,
      queuedBytes: this.#queue.bytes,
      watches: this.#clients.watches,
      inFlight: nodes.reduce((sum, node) => sum + node.inFlight, 0),
      served: this.#clients.metrics,
      resends: this.#resends,
      overloaded: this.#clients.overloaded,
      timedOut: this.#timedOut,
      failovers: this.#failovers.count,
      lastFailover: this.#failovers.last,
    };
  }

  /** Drops the client's waiting requests, and ends its long answers. Replies to its other requests are ignored. */
  #closeClient(connection: number): void {
    const client = this.#clients.close(connection);
    if (client === undefined) return;
    this.#queue.removeUnless((pending) => pending.client !== client);
    // Others are cancelled as soon as the node begins them.
    for (const { isServed, node, id } of client.reads.values())
      if (isServed) node?.calls.cancel(id);
  }

  #admitAll(connection: number, requests: readonly Request[], now: number): void {
    const client = this.#clients.links.get(connection);
    if (client === undefined) return;
    for (const request of requests) {
      this.work.received += 1;
      this.work.bytes += request.payload.length;
      const type = typeOf(request.kind);
      if (type !== null) this.#admit(client, request, type, now);
      else if (request.kind === RequestKind.grant) this.#grant(client, request, now);
      else if (request.kind === RequestKind.cancel) this.#cancel(client, request.id, now);
      else if (request.kind === RequestKind.ping)
        this.#clients.reply(connection, pong(request.id, this.#nodePool.isCutOff));
      else this.#clients.reply(connection, unknownKind(request.id, request.kind));
    }
  }

  /** The client takes more messages of a long answer. */
  #grant(client: ClientLink, { id, credit }: Request, now: number): void {
    const pending = client.reads.get(id);
    if (pending === undefined) return;
    if (pending.credit <= 0 && !pending.isWatch) pending.askedAt = now;
    pending.credit = Math.min(CREDIT_MAX, pending.credit + credit);
    pending.node?.calls.grant(pending.id, credit, this.#rules.grantsOnlyIfServed);
  }

  /** The client does not want the rest of a long answer, or ends a watch. */
  #cancel(client: ClientLink, requestId: number, now: number): void {
    const pending = client.reads.get(requestId);
    if (pending === undefined || !(pending.begun || pending.isWatch)) return;
    this.#clients.settle(pending, cancelled(requestId), now);
    if (pending.node === null) this.#queue.removeUnless((other) => other !== pending);
    else if (pending.isServed) pending.node.end(pending);
  }

  #admit(client: ClientLink, request: Request, type: RequestType, now: number): void {
    const refusal = this.#clients.checkLimits(client, request, now);
    if (refusal !== null) {
      this.#clients.turnAway(client, request, type, refusal);
      return;
    }
    const bytes = sizeOf(request);
    const waits =
      (this.#queue.length > 0 && this.#queue.has(type)) ||
      (type === 'write' && !this.#clients.shares.allows(client, bytes, now));
    const node = waits ? null : this.#nodePool.pick(type);
    if (node === null && !this.#queue.hasRoom(bytes)) {
      this.#clients.overloaded += 1;
      this.#clients.turnAway(client, request, type, overloadedQueue(request.id, this.#config));
      return;
    }
    this.#lastOrder += 1;
    const deadline =
      type === 'watch' ? Infinity : now + timeoutOf(request, this.#config.requestTimeoutMs);
    const kept = node === null || pinsMessage(request, type) ? ownCopy(request) : request;
    const pending = new PendingRequest(client, kept, type, this.#lastOrder, now, deadline);
    this.#clients.accept(pending);
    if (node === null) this.#wait(pending, now);
    else this.#send(pending, node, now);
  }

  #send(pending: PendingRequest, node: NodeConnection, now: number): void {
    this.#expireAt(pending, pending.deadline);
    if (pending.attempts > 0) this.#resends += 1;
    this.work.sent += 1;
    this.work.bytes += pending.bytes;
    node.send(pending, now, this.#rules.nextSending);
  }

  #wait(pending: PendingRequest, now: number): void {
    this.#queue.add(pending);
    const queuedUntil = pending.isWatch ? Infinity : now + this.#config.queueTimeoutMs;
    this.#expireAt(pending, Math.min(pending.deadline, queuedUntil));
  }

  #expireAt(pending: PendingRequest, time: number): void {
    pending.expires = time;
    if (time < this.#earliest) this.#earliest = time;
  }

  /** Sends waiting requests until no node takes more, or until the limit for one event is reached. */
  #sendWaiting(now: number): void {
    const { queueRequestsAtOnce, queueBytesAtOnce } = this.#config;
    const isInOutage = this.#nodePool.isCutOff && this.#nodePool.routes.readers.length === 0;
    const mayGo = ({ client, type, bytes, losses, request }: PendingRequest): boolean =>
      (type !== 'watch' || !isInOutage || request.minRevision > 0) &&
      (losses === null || !mustWait(losses, this.#nodePool.nodes)) &&
      (type !== 'write' || this.#clients.shares.allows(client, bytes, now));
    let requests = 0;
    let bytes = 0;
    for (const type of REQUEST_TYPES) {
      const skipsLeader = type === 'watch' && isInOutage;
      for (let next = this.#queue.next(type, mayGo); next !== null;) {
        this.#hasMore ||= requests >= queueRequestsAtOnce || bytes >= queueBytesAtOnce;
        const node = this.#hasMore ? null : this.#nodePool.pick(skipsLeader ? 'stale' : type);
        if (node === null) break;
        this.#queue.take(next);
        requests += 1;
        bytes += next.bytes;
        next.skipsLeader = skipsLeader;
        if (hasLostTooOften(next)) this.#clients.settle(next, suspected(next), now);
        else this.#send(next, node, now);
        next = this.#queue.next(type, mayGo);
      }
    }
  }

  #flushNodes(): void {
    for (const node of this.#nodePool.nodes) {
      if (node.calls.batch.length === 0) continue;
      const batch = node.calls.takeBatch();
      if (node.connected) this.#ports.toNode(node.id, batch);
    }
  }

  #hear(node: NodeConnection, state: NodeState, now: number): void {
    if (!node.connected) return;
    node.hear(state, now);
    this.#failovers.heard(node.id, state, node.writesOwedSince, now);
    this.#reroute(now);
  }

  #takeReplies(node: NodeConnection, replies: readonly Reply[], now: number): void {
    if (!node.connected) return;
    node.heard = now;
    node.silence.heard(false, now);
    const { fresh, doubted, leavesReads, leavesWrites, writes } = node;
    for (const reply of replies) this.#takeReply(node, reply, now);
    if (node.writes !== writes) this.#failovers.wrote(node.id, now);
    const answersAgain = leavesReads !== node.leavesReads || leavesWrites !== node.leavesWrites;
    if (!fresh || node.doubted !== doubted || answersAgain) this.#reroute(now);
  }

  #takeReply(node: NodeConnection, reply: Reply, now: number): void {
    this.work.received += 1;
    this.work.bytes += reply.payload.length;
    const pending = node.calls.open.get(reply.id);
    if (pending === undefined) {
      // The answer is late, but it shows that the node answers requests.
      node.answered(true, now);
      node.answered(false, now);
      // It began this answer after another node had taken it over. A watch would never end.
      if (reply.more) node.calls.cancel(reply.id);
      else node.calls.late(reply.id);
      return;
    }
    node.answered(pending.type === 'write', now);
    if (reply.more) {
      node.serves(pending, now);
      if (pending.isSettled || !pending.client.open) {
        node.end(pending);
        return;
      }
      node.calls.received(pending, reply);
      this.#clients.pass(pending, reply);
      if (pending.isWatch && !this.#clients.keepsPosition(pending)) {
        node.end(pending);
        this.#clients.settle(pending, tooManyLongWatches(pending.request.id), now);
      }
      return;
    }
    node.end(pending, true);
    if (!pending.client.open || pending.isSettled) return;
    const done = reply.outcome === Outcome.ok;
    if (done && pending.type === 'read' && !pending.isServed)
      node.silence.readTook(now - pending.sentAt);
    if (!done && shouldRedispatch(reply, this.#nodePool.hasOthers(node))) {
      node.doubted = true;
      if (reply.outcome === Outcome.unknown) pending.mayHaveHappened = true;
      if (now < pending.deadline && this.#redispatcher.mayGoAgain(pending)) {
        this.#wait(pending, now);
        return;
      }
    }
    if (pending.type === 'write') node.writes += 1;
    else node.reads += 1;
    const passed = readdressed(reply, pending.request.id);
    if (!done && this.#isUnknownAfterAll(pending, reply)) passed.outcome = Outcome.unknown;
    this.#clients.settle(pending, passed, now);
  }

  /**
   * Whether the client must get "unknown" instead of the node's outcome. The node's answer is only about the last
   * attempt; an earlier one may have been carried out.
   */
  #isUnknownAfterAll({ request, mayHaveHappened }: PendingRequest, reply: Reply): boolean {
    if (reply.outcome === Outcome.notDone) {
      return this.#rules.notDoneLeavesResentUnknown(request.kind, mayHaveHappened);
    }
    if (hidesEarlierAttempt(request, reply)) return mayHaveHappened;
    const expired = reply.code === 'session-expired' && reply.outcome === Outcome.refused;
    return expired && this.#rules.expiryLeavesResentUnknown(mayHaveHappened);
  }

  #loseNode(node: NodeConnection, now: number): void {
    if (!node.connected) return;
    this.#failovers.lost(node.id, now);
    this.#redispatcher.fromLost(node, node.disconnect(), now);
  }

  #reroute(now: number): void {
    this.#nodePool.reroute(now);
    this.#nodePool.judgeWriter(now);
    for (const node of this.#nodePool.nodes) {
      if (node.connected && node.calls.open.size > 0) this.#redispatcher.fromDoubtful(node, now);
    }
  }

  /** The proxy is stopping: answers requests that were never sent, up to the limit for one event. */
  #turnOut(now: number): void {
    const most = this.#config.queueRequestsAtOnce;
    let taken = 0;
    const unsent = this.#queue.removeUnless(({ attempts }) => attempts > 0 || taken++ >= most);
    for (const pending of unsent) {
      this.#clients.settle(pending, stopping(pending.request.id), now);
    }
    this.#hasMore = unsent.length === most;
  }

  /** Answers the requests whose time is over, up to the limit for one event. */
  #expire(now: number): void {
    let earliest = Infinity;
    let expired = 0;
    const isLive = ({ expires }: PendingRequest): boolean => {
      if (expires <= now && expired++ < this.#config.queueRequestsAtOnce) return false;
      if (expires < earliest) earliest = expires;
      return true;
    };
    for (const pending of this.#queue.removeUnless(isLive)) this.#giveUp(pending, now);
    for (const node of this.#nodePool.nodes) {
      for (const [, pending] of node.calls.open) {
        if (isLive(pending)) continue;
        this.#giveUp(pending, now);
        node.end(pending);
      }
    }
    this.#earliest = Math.max(earliest, now + SWEEP_MS);
  }

  #giveUp(pending: PendingRequest, now: number): void {
    if (pending.client.open) this.#timedOut += 1;
    const hasLeader = this.#nodePool.routes.writer !== null;
    this.#clients.settle(pending, timedOut(pending, hasLeader, this.#config), now);
  }
}

/**
 * A payload is a view into the whole message that it arrived in. A request that waits or lasts gets a copy, so that the
 * message can be freed.
 */
function ownCopy(request: Request): Request {
  return {
    ...request,
    payload: new Uint8Array(request.payload),
    position: request.position?.slice(),
  };
}

/** A watch has no end, and a client can make a read wait for minutes. */
function pinsMessage({ payload }: Request, type: RequestType): boolean {
  return type === 'watch' || (type !== 'write' && payload.buffer.byteLength > PINNED_BYTES_MAX);
}
