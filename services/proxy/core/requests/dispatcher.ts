/**
 * Carries each request through the router, from its arrival to its one result.
 *
 * A request goes to the node that write routing or read balancing picks. If they pick none, it waits in the election
 * queue. It returns to the queue if its node fails, or rejects it as "not the leader". It ends with the reply of a
 * node, or with a timeout. Times are milliseconds on the router's clock.
 */
import {
  hidesEarlierAttempt,
  Outcome,
  RequestKind,
  countedRequestBytes,
  effectiveTimeoutMs,
  type Reply,
  type Request,
} from '../../../../core/session/frames.js';
import { CREDIT_MAX } from '../../../../core/session/outgoing-calls.js';
import type { ElectionQueue } from '../election-queue.js';
import type { Health, TrackedNode } from '../health.js';
import type { ReadBalancing } from '../read-balancing.js';
import type { RouterRules } from '../rules.js';
import type { Report, RetryReason, RouterConfig, RouterWork } from '../types.js';
import type { WriteRouting } from '../write-routing.js';
import type { ClientCalls } from './client-calls.js';
import * as replies from './error-replies.js';
import { exceedsLossLimit, mustWaitForMajority } from './lost-attempts.js';
import { PendingRequest, copyWithId, type ClientLink } from './pending-request.js';
import { classifyRequest, type RequestType } from './request-type.js';

/** A timeout may be late by this time, so that one sweep over all requests finds many of them. */
const SWEEP_INTERVAL_MS_MIN = 10;
/** A read request is copied if its receive buffer is larger than this, the size of one chunk from a socket. */
const PINNED_BYTES_MAX = 64 * 1024;

export interface Duties {
  readonly writes: WriteRouting;
  readonly reads: ReadBalancing;
  readonly health: Health;
  readonly queue: ElectionQueue;
}

export class Dispatcher {
  /** The counts since the start, for the metrics. */
  readonly counters = { resends: 0, timedOut: 0 };
  readonly #config: RouterConfig;
  readonly #rules: RouterRules;
  readonly #duties: Duties;
  readonly #clients: ClientCalls;
  readonly #work: RouterWork;
  readonly #report: Report;
  #sweepAt = Infinity;
  #arrivalCount = 0;

  constructor(
    config: RouterConfig,
    rules: RouterRules,
    duties: Duties,
    clients: ClientCalls,
    work: RouterWork,
    report: Report,
  ) {
    this.#config = config;
    this.#rules = rules;
    this.#duties = duties;
    this.#clients = clients;
    this.#work = work;
    this.#report = report;
  }

  /** When `processWaiting` must look for requests that have timed out. */
  get sweepAt(): number {
    return this.#sweepAt;
  }

  receiveRequests(connection: number, requests: readonly Request[], now: number): void {
    const client = this.#clients.links.get(connection);
    if (client === undefined) return;
    for (const request of requests) {
      this.#work.received += 1;
      this.#work.bytes += request.payload.length;
      const { id, kind } = request;
      const type = classifyRequest(kind);
      if (type !== null) this.#acceptOrReject(client, request, type, now);
      else if (kind === RequestKind.grant) this.#grantCredit(client, request, now);
      else if (kind === RequestKind.cancel) this.#cancel(client, id, now);
      else if (kind !== RequestKind.ping)
        this.#clients.reply(connection, replies.unknownKind(id, kind));
      else this.#clients.reply(connection, replies.pong(id, this.#duties.health.isCutOff));
    }
  }

  receiveReply(node: TrackedNode, reply: Reply, now: number): void {
    this.#work.received += 1;
    this.#work.bytes += reply.payload.length;
    const { calls } = node.requests;
    const pending = calls.open.get(reply.id);
    if (pending === undefined) {
      // The attempt was abandoned, but its late reply shows that the node works.
      node.recordReply('write', now);
      node.recordReply('read', now);
      // An abandoned watch would never end by itself.
      if (reply.more) calls.cancel(reply.id);
      else calls.onLateResult(reply.id);
      return;
    }
    node.recordReply(pending.type === 'write' ? 'write' : 'read', now);
    if (reply.more) this.#receiveStreamMessage(node, pending, reply, now);
    else this.#receiveResult(node, pending, reply, now);
  }

  /** Drops the client's waiting requests, and cancels its streams. Replies to its other requests are ignored. */
  closeClient(connection: number): void {
    const client = this.#clients.close(connection);
    if (client === undefined) return;
    this.#duties.queue.removeUnless((pending) => pending.client !== client);
    // A stream that has not begun is cancelled when its first message arrives.
    for (const { isServed, node, id } of client.reads.values()) {
      if (isServed) node?.calls.cancel(id);
    }
  }

  /** Withdraws the selected requests, and returns their number. Each is requeued if a retry is safe, or else fails. */
  takeBack(
    node: TrackedNode,
    reason: RetryReason,
    now: number,
    isSelected: (pending: PendingRequest) => boolean,
  ): number {
    let requests = 0;
    for (const [, pending] of node.requests.calls.open) {
      if (!isSelected(pending)) continue;
      node.requests.withdraw(pending);
      if (!pending.isAwaited) continue;
      requests += 1;
      // The node may have applied the request without answering it.
      pending.mayHaveHappened = true;
      if (this.#mayRetry(pending)) this.#enqueue(pending, now);
      else this.#clients.settle(pending, replies.connectionLost(pending, node.id), now);
    }
    if (requests > 0) this.#report({ type: 'taken-back', node: node.id, requests, reason });
    return requests;
  }

  /**
   * Ends the requests that can wait no longer, and sends those that a node takes now. The router calls this after every
   * event. Returns true if the limit for one event has left work undone.
   */
  processWaiting(now: number): boolean {
    const hasMoreToReject = this.#clients.isStopping && this.#rejectUnsent(now);
    if (now >= this.#sweepAt) this.#sweepTimeouts(now);
    return hasMoreToReject || (this.#duties.queue.length > 0 && this.#drainQueue(now));
  }

  #acceptOrReject(client: ClientLink, request: Request, type: RequestType, now: number): void {
    const refusal = this.#clients.checkLimits(client, request, now);
    if (refusal !== null) {
      this.#clients.reject(client, request, type, refusal);
      return;
    }
    const { queue } = this.#duties;
    const bytes = countedRequestBytes(request);
    // A new request must not overtake those that wait.
    const mustWait =
      queue.has(type) || (type === 'write' && !this.#clients.fairShare.allows(client, bytes, now));
    const node = mustWait ? null : this.#pickNode(type);
    if (node === null && !queue.hasRoom(bytes)) {
      this.#clients.reject(
        client,
        request,
        type,
        replies.overloadedQueue(request.id, this.#config),
      );
      return;
    }
    this.#arrivalCount += 1;
    const deadline =
      type === 'watch'
        ? Infinity
        : now + effectiveTimeoutMs(request, this.#config.requestTimeoutMs);
    // A request that may stay long is copied, so that it does not keep its receive buffer in memory.
    const stored = node === null || wouldPinBuffer(request, type) ? copyRequest(request) : request;
    const pending = new PendingRequest(client, stored, type, this.#arrivalCount, now, deadline);
    this.#clients.accept(pending);
    if (node === null) this.#enqueue(pending, now);
    else this.#send(pending, node, now);
  }

  #pickNode(type: RequestType): TrackedNode | null {
    return type === 'write' ? this.#duties.writes.pickNode() : this.#duties.reads.pickNode(type);
  }

  #send(pending: PendingRequest, node: TrackedNode, now: number): void {
    this.#setExpiry(pending, pending.deadline);
    if (pending.attempts > 0) this.counters.resends += 1;
    this.#work.sent += 1;
    this.#work.bytes += pending.bytes;
    node.requests.add(pending, now, this.#rules.nextAttemptId);
  }

  #enqueue(pending: PendingRequest, now: number): void {
    this.#setExpiry(pending, this.#duties.queue.add(pending, now));
  }

  #drainQueue(now: number): boolean {
    const { health, reads, queue } = this.#duties;
    // In a long outage, a watch with a minimum revision (above 0) may begin at any node, without a leader.
    const isOutage = health.isCutOff && reads.candidates('read').length === 0;
    const isReady = ({ client, type, bytes, losses, request }: PendingRequest): boolean => {
      if (type === 'watch' && isOutage && request.minRevision <= 0) return false;
      if (losses !== null && mustWaitForMajority(losses, health.nodes)) return false;
      return type !== 'write' || this.#clients.fairShare.allows(client, bytes, now);
    };
    return queue.drain(isReady, (pending) => {
      pending.skipsLeader = pending.isWatch && isOutage;
      const node = this.#pickNode(pending.skipsLeader ? 'stale' : pending.type);
      if (node === null) return false;
      if (exceedsLossLimit(pending))
        this.#clients.settle(pending, replies.nodesFailed(pending), now);
      else this.#send(pending, node, now);
      return true;
    });
  }

  /** Passes on *credit*: the client's permission to send more messages of a watch or a long range. */
  #grantCredit(client: ClientLink, { id, credit }: Request, now: number): void {
    const pending = client.reads.get(id);
    if (pending === undefined) return;
    // The node was waiting for the client, so its timeout starts only now.
    if (pending.credit <= 0 && !pending.isWatch) pending.waitingSince = now;
    pending.credit = Math.min(CREDIT_MAX, pending.credit + credit);
    pending.node?.calls.grant(pending.id, credit, this.#rules.mayGrantCredit);
  }

  /** Ends a watch, or a long range that has begun. Other requests can't be cancelled. */
  #cancel(client: ClientLink, requestId: number, now: number): void {
    const pending = client.reads.get(requestId);
    if (pending === undefined || !(pending.begun || pending.isWatch)) return;
    this.#clients.settle(pending, replies.cancelled(requestId), now);
    if (pending.node === null) this.#duties.queue.removeUnless((other) => other !== pending);
    else if (pending.isServed) pending.node.withdraw(pending);
  }

  #receiveStreamMessage(
    { requests }: TrackedNode,
    pending: PendingRequest,
    reply: Reply,
    now: number,
  ): void {
    requests.recordStreamMessage(pending, now);
    if (!pending.isAwaited) {
      requests.withdraw(pending);
      return;
    }
    requests.calls.received(pending, reply);
    this.#clients.forwardMessage(pending, reply);
    if (pending.isWatch && !this.#clients.reservePosition(pending)) {
      requests.withdraw(pending);
      this.#clients.settle(pending, replies.tooManyLongWatches(pending.request.id), now);
    }
  }

  #receiveResult(node: TrackedNode, pending: PendingRequest, reply: Reply, now: number): void {
    node.requests.complete(pending);
    if (!pending.isAwaited) return;
    const isOk = reply.outcome === Outcome.ok;
    if (isOk && pending.type === 'read' && !pending.isServed) {
      node.timeout.recordReadLatency(now - pending.sentAt);
    }
    if (!isOk && replies.isRetriable(reply, this.#duties.health.hasSuccessorFor(node))) {
      // The node gets no new requests until it reports its state again.
      node.isSuspected = true;
      if (reply.outcome === Outcome.unknown) pending.mayHaveHappened = true;
      if (now < pending.deadline && this.#mayRetry(pending)) {
        this.#enqueue(pending, now);
        return;
      }
    }
    if (pending.type === 'write') node.writes += 1;
    else node.reads += 1;
    const result = copyWithId(reply, pending.request.id);
    if (!isOk && this.#isOutcomeUnknown(pending, reply)) result.outcome = Outcome.unknown;
    this.#clients.settle(pending, result, now);
  }

  #mayRetry({ request, mayHaveHappened }: PendingRequest): boolean {
    return !mayHaveHappened || this.#rules.mayRetry(request.kind, request.session);
  }

  /** A node's error describes only the last attempt. An earlier attempt may have been applied. */
  #isOutcomeUnknown({ request, mayHaveHappened }: PendingRequest, reply: Reply): boolean {
    if (reply.outcome === Outcome.notDone) {
      return this.#rules.isUnknownAfterNotDone(request.kind, mayHaveHappened);
    }
    if (hidesEarlierAttempt(request, reply)) return mayHaveHappened;
    const expired = reply.code === 'session-expired' && reply.outcome === Outcome.refused;
    return expired && this.#rules.isUnknownAfterExpiry(mayHaveHappened);
  }

  /** Fails the requests that were never sent, because the proxy is stopping. Returns true if more may be left. */
  #rejectUnsent(now: number): boolean {
    const limit = this.#config.queueRequestsAtOnce;
    let count = 0;
    const unsent = this.#duties.queue.removeUnless(
      ({ attempts }) => attempts > 0 || count++ >= limit,
    );
    for (const pending of unsent) {
      this.#clients.settle(pending, replies.stopping(pending.request.id), now);
    }
    return unsent.length === limit;
  }

  #setExpiry(pending: PendingRequest, time: number): void {
    pending.expiresAt = time;
    if (time < this.#sweepAt) this.#sweepAt = time;
  }

  /** Fails the requests that have timed out, up to the limit for one event. */
  #sweepTimeouts(now: number): void {
    let nextExpiry = Infinity;
    let count = 0;
    const shouldStay = ({ expiresAt }: PendingRequest): boolean => {
      if (expiresAt <= now && count++ < this.#config.queueRequestsAtOnce) return false;
      if (expiresAt < nextExpiry) nextExpiry = expiresAt;
      return true;
    };
    for (const pending of this.#duties.queue.removeUnless(shouldStay)) this.#timeOut(pending, now);
    for (const { requests } of this.#duties.health.nodes) {
      for (const [, pending] of requests.calls.open) {
        if (shouldStay(pending)) continue;
        this.#timeOut(pending, now);
        requests.withdraw(pending);
      }
    }
    this.#sweepAt = Math.max(nextExpiry, now + SWEEP_INTERVAL_MS_MIN);
  }

  #timeOut(pending: PendingRequest, now: number): void {
    if (pending.client.open) this.counters.timedOut += 1;
    const hasLeader = this.#duties.writes.writer !== null;
    this.#clients.settle(pending, replies.timedOut(pending, hasLeader, this.#config), now);
  }
}

/**
 * A payload is a view into the buffer that it arrived in, and keeps all of that buffer in memory. This matters for a
 * watch, which has no end, and for a read, which a slow client can keep open for minutes.
 */
function wouldPinBuffer({ payload }: Request, type: RequestType): boolean {
  return type === 'watch' || (type !== 'write' && payload.buffer.byteLength > PINNED_BYTES_MAX);
}

function copyRequest(request: Request): Request {
  return {
    ...request,
    payload: new Uint8Array(request.payload),
    position: request.position?.slice(),
  };
}
