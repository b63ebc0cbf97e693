/**
 * Carries each request through the router, from its arrival to its one result.
 *
 * A request goes to the node that write routing or read balancing picks. If they pick no node, the request waits in the
 * election queue. It returns to the queue if its node fails, or rejects it as "not the leader". It ends with the reply
 * of a node (node-replies.ts), or with a timeout (request-timeouts.ts). Times are milliseconds on the router's clock.
 *
 * `phaseOf` says where a request is. A request is *settled* when its client has the result, or has left. Its attempt
 * may then still be open at a node, and the dispatcher drops the reply.
 */
import { failure, Outcome, RequestKind, type Reply, type Request } from '#core/envelope/frames.js';
import { mayWaitLong, effectiveTimeoutMs } from '#core/envelope/timeouts.js';
import { CREDIT_MAX } from '#core/envelope/outgoing-calls.js';
import type { RouterParts } from '../router-parts.js';
import type { TrackedNode } from '../health.js';
import type { RouterRules } from '../rules.js';
import type { RouterClient, Report, RetryReason, RouterConfig, RouterWork } from '../types.js';
import type { ClientCalls } from './client-calls.js';
import * as replies from './error-replies.js';
import { exceedsLossLimit, mustWaitForMajority } from './lost-attempts.js';
import { LostWrites } from './lost-writes.js';
import { MonotonicReads } from './monotonic-reads.js';
import { mayRetry, NodeReplies } from './node-replies.js';
import { ParallelReads, type HeldReply } from './parallel-reads.js';
import { ClientLink, PendingRequest } from './pending-request.js';
import { RequestTimeouts } from './request-timeouts.js';
import { classifyRequest, isIdempotent, type RequestType } from './request-type.js';

/** A read request is copied if its receive buffer is larger than this, the size of one chunk from a socket. */
const PINNED_BYTES_MAX = 64 * 1024;

type Phase =
  /** The request is in the election queue, or its reply waits for the leader (parallel-reads.ts). */
  | 'in-proxy'
  /** A node has the request, and has sent nothing in this attempt. */
  | 'sent'
  /** The node has sent the first message of a watch or a long range. */
  | 'streaming';

function phaseOf({ node, isServed }: PendingRequest): Phase {
  if (node === null) return 'in-proxy';
  return isServed ? 'streaming' : 'sent';
}

export class Dispatcher {
  /** The counts since the start, for the metrics. */
  readonly counters = { resends: 0, timedOut: 0, parallelReads: 0, readIndexReads: 0 };
  /** The error text for requests while the proxy serves neither of two clusters, or else null. */
  twoClustersRefusal: string | null = null;
  readonly lostWrites: LostWrites;
  readonly monotonicReads: MonotonicReads;
  readonly parallelReads: ParallelReads;
  readonly #config: RouterConfig;
  readonly #rules: RouterRules;
  readonly #parts: RouterParts;
  readonly #clients: ClientCalls;
  readonly #work: RouterWork;
  readonly #report: Report;
  readonly #sessionLink = new ClientLink({ kind: 'proxy-session' });
  readonly #replies: NodeReplies;
  readonly #timeouts: RequestTimeouts;
  #arrivalCount = 0;

  constructor(
    config: RouterConfig,
    rules: RouterRules,
    parts: RouterParts,
    clients: ClientCalls,
    work: RouterWork,
    report: Report,
  ) {
    this.lostWrites = new LostWrites(rules, report);
    this.monotonicReads = new MonotonicReads(rules, parts);
    this.parallelReads = new ParallelReads(config, rules, parts.writes);
    const { counters, lostWrites, monotonicReads } = this;
    this.#replies = new NodeReplies({
      rules,
      health: parts.health,
      clients,
      counters,
      lostWrites,
      monotonicReads,
    });
    this.#timeouts = new RequestTimeouts(config, parts, clients, counters);
    this.#config = config;
    this.#rules = rules;
    this.#parts = parts;
    this.#clients = clients;
    this.#work = work;
    this.#report = report;
  }

  /** When `processWaiting` must look for requests that have timed out, or keep the proxy's session alive. */
  get deadline(): number {
    return Math.min(
      this.#timeouts.deadline,
      this.#clients.proxySession.keepAliveAt,
      this.monotonicReads.deadline,
      this.parallelReads.deadline,
    );
  }

  receiveRequests(connection: RouterClient, requests: readonly Request[], now: number): void {
    const client = this.#clients.links.get(connection);
    if (client === undefined) return;

    for (const request of requests) {
      this.#work.received += 1;
      this.#work.bytes += request.payload.length;

      const { id, kind } = request;
      const type = classifyRequest(kind);
      if (type !== null) this.#acceptOrReject(this.#createPending(client, request, type, now), now);
      else if (kind === RequestKind.grant) this.#grantCredit(client, request, now);
      else if (kind === RequestKind.cancel) this.#cancel(client, id, now);
      else this.#clients.reply(connection, this.#answerPing(id));
    }
  }

  /** A client may turn to the nodes if this proxy is stopping or cut off, but not if it refuses the cluster. */
  #answerPing(id: number): Reply {
    const { refusal } = this.lostWrites;
    if (refusal !== null) return failure(id, Outcome.refused, 'writes-lost', refusal);
    if (this.twoClustersRefusal !== null) return replies.twoClusters(id, this.twoClustersRefusal);
    if (this.#clients.refuses !== 'nobody') return replies.stopping(id);
    return replies.pong(id, this.#parts.health.isCutOff);
  }

  receiveReply(node: TrackedNode, reply: Reply, now: number): void {
    this.#work.received += 1;
    this.#work.bytes += reply.payload.length;

    const { calls } = node.requests;
    const pending = calls.open.get(reply.id);
    if (pending === undefined) {
      if (this.parallelReads.receivePong(node, reply, now)) return;
      // The attempt was abandoned, but its late reply shows that the node works.
      node.recordReply('write', now);
      node.recordReply('read', now);
      // An abandoned watch would never end by itself.
      if (reply.more) calls.cancel(reply.id);
      else calls.onLateResult(reply.id);
      return;
    }

    node.recordReply(pending.type === 'write' ? 'write' : 'read', now);
    const { isHeld } = pending;
    if (!reply.more) node.requests.complete(pending);
    // Only one reply of an attempt is held. A second one, such as the first change of a watch, would overtake it.
    if (isHeld) this.#repeatWithReadIndex(node, pending, now);
    else if (reply.evidence === undefined) this.#passOn(node, pending, reply, now);
    else this.parallelReads.hold({ follower: node, pending, reply }, now);
  }

  closeClient(connection: RouterClient): void {
    for (const pending of this.#clients.close(connection)) this.#abandon(pending);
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
      if (pending.isSettled) continue;

      requests += 1;
      // The node may have applied the request without answering it.
      pending.mayHaveHappened = true;
      if (mayRetry(pending, this.#rules)) this.#enqueue(pending, now);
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
    for (const held of this.parallelReads.takeDecided(now)) this.#endParallelRead(held, now);
    if (this.lostWrites.refusal !== null) this.#refuseOpenRequests(now);

    const isStopping = this.#clients.refuses === 'everybody';
    const isRefusing = isStopping || this.twoClustersRefusal !== null;
    const hasMoreToReject = isRefusing && this.#rejectUnsent(now);

    for (const pending of this.monotonicReads.takeBackInOutage(now)) this.#enqueue(pending, now);
    if (now >= this.#timeouts.deadline) this.#timeouts.sweep(now);

    const due = this.#clients.proxySession.takeDueRequest(isStopping, now);
    if (due !== null) this.#enqueue(this.#createPending(this.#sessionLink, due, 'write', now), now);

    return hasMoreToReject || (this.#parts.queue.length > 0 && this.#drainQueue(now));
  }

  checkInvariants(now: number): void {
    const { queue, health } = this.#parts;
    const sent = health.nodes.map(({ requests }) => requests.calls.open.values());
    const swept = queue.requests.concat(...sent);
    const unsettled = swept
      .concat(this.parallelReads.heldRequests)
      .filter(({ isSettled }) => !isSettled);
    this.#clients.checkInvariants(unsettled.filter(({ client }) => client !== this.#sessionLink));
    this.#clients.proxySession.checkInvariants(unsettled);
    this.monotonicReads.checkInvariants(unsettled);
    this.parallelReads.checkInvariants();
    this.#timeouts.checkInvariants(swept, this.#arrivalCount, now);
  }

  #acceptOrReject(pending: PendingRequest, now: number): void {
    // A new request must not overtake those that wait.
    const node = this.#parts.queue.hasEarlier(pending) ? null : this.#pickNode(pending);
    const refusal = this.#findRefusal(pending, node === null, now);
    if (refusal !== null) {
      this.#clients.reject(pending, refusal, now);
      return;
    }

    if (wouldPinBuffer(pending, node === null)) pending.detach();
    this.#clients.accept(pending);
    const status = node === null ? 'must-wait' : this.#numberAndSend(pending, node, now);
    if (status === 'must-wait') this.#enqueue(pending, now);
  }

  #findRefusal(pending: PendingRequest, mustWait: boolean, now: number): Reply | null {
    const { kind, session } = pending.request;
    const loss = this.#findLossRefusal(pending);
    if (loss !== null) return loss;
    // In production, each request may wait in the queue. An exercise replaces this rule.
    if (mustWait && !this.#rules.mayQueue(kind, session))
      return replies.timedOut(pending, /* hasLeader */ false, this.#parts.health, this.#config);
    const refusal = this.#clients.checkLimits(pending, now);
    return refusal ?? (pending.isWatch ? this.#clients.reserveWatch(pending) : null);
  }

  #findLossRefusal(pending: PendingRequest): Reply | null {
    const { refusal } = this.lostWrites;
    if (refusal === null || !this.lostWrites.refuses(pending.request)) return null;
    return replies.writesLost(pending, refusal);
  }

  /** Ends the watches, the reads and the queue. A write in flight gets the reply of its node, which has its outcome. */
  #refuseOpenRequests(now: number): void {
    const { queue, health } = this.#parts;
    const sent = health.nodes.flatMap(({ requests }) => requests.calls.open.values());
    for (const pending of [...queue.requests, ...sent.filter(({ type }) => type !== 'write')]) {
      const refusal = pending.isSettled ? null : this.#findLossRefusal(pending);
      if (refusal === null) continue;
      this.#clients.settle(pending, refusal, now);
      this.#abandon(pending);
    }
  }

  #createPending(
    client: ClientLink,
    request: Request,
    type: RequestType,
    now: number,
  ): PendingRequest {
    const timeoutMs =
      type === 'watch' ? Infinity : effectiveTimeoutMs(request, this.#config.requestTimeoutMs);
    const order = ++this.#arrivalCount;
    const deadline = now + timeoutMs;
    const { newestRevision } = this.monotonicReads;
    return new PendingRequest(client, request, type, order, now, deadline, newestRevision);
  }

  /** Returns the node for a request, or null if it must wait. */
  #pickNode(pending: PendingRequest): TrackedNode | null {
    const { type, skipsLeader, tooOldAt } = pending;
    const { writes, reads } = this.#parts;
    if (tooOldAt !== null) {
      // Even without READ_FROM_LEADER, because after a loss only the leader and one follower may be left.
      const nodes = [...reads.candidates('read'), writes.writer];
      return nodes.find((node) => node?.id !== tooOldAt && node?.hasRoom === true) ?? null;
    }
    const node =
      type === 'write' ? writes.pickNode() : reads.pickNode(skipsLeader ? 'stale' : type);
    return node?.requests.hasRoomFor(pending) === true ? node : null;
  }

  /** A write without a request id first needs a number in the proxy's session, which may not be open yet. */
  #numberAndSend(
    pending: PendingRequest,
    node: TrackedNode,
    now: number,
  ): 'sent' | 'failed' | 'must-wait' {
    const step = this.#clients.proxySession.number(pending, now);
    if (step.next === 'send') {
      this.#send(pending, node, now);
      return 'sent';
    }
    if (step.next === 'fail') {
      this.#clients.settle(pending, step.reply, now);
      return 'failed';
    }

    if (step.next === 'open') {
      const opening = this.#createPending(this.#sessionLink, step.request, 'write', now);
      this.#send(opening, node, now);
    }
    return 'must-wait';
  }

  #send(pending: PendingRequest, node: TrackedNode, now: number): void {
    this.#timeouts.setExpiry(pending, pending.deadline);
    if (pending.attempts > 0) this.counters.resends += 1;
    this.#work.sent += 1;
    this.#work.bytes += pending.bytes;

    pending.committedRevision = this.lostWrites.committedRevisionAt(node);
    pending.ping = this.parallelReads.pingFor(pending, node, now);
    node.requests.add(pending, now, this.#rules.nextAttemptId);
  }

  #enqueue(pending: PendingRequest, now: number): void {
    this.#timeouts.setExpiry(pending, this.#parts.queue.add(pending, now));
  }

  /** Sends the queued requests that a node takes now. Returns true if it has stopped at the limit for one event. */
  #drainQueue(now: number): boolean {
    const { health, reads, queue } = this.#parts;
    // In a long outage, a watch with a minimum revision (above 0) may begin at any node, without a leader.
    const isOutage = health.isCutOff && reads.candidates('read').length === 0;

    // The callback returns whether the request leaves the queue.
    return queue.drain((pending) => {
      const { losses, request } = pending;
      pending.skipsLeader = pending.isWatch && isOutage;
      if (pending.skipsLeader && request.minRevision <= 0) return false;
      if (losses !== null && mustWaitForMajority(losses, health.nodes)) return false;
      const node = this.#pickNode(pending);
      if (node === null) return false;

      if (exceedsLossLimit(pending)) {
        this.#clients.settle(pending, replies.nodesFailed(pending), now);
        return true;
      }
      return this.#numberAndSend(pending, node, now) !== 'must-wait';
    });
  }

  /** Passes on *credit*: the client's permission to send more messages of a watch or a long range. */
  #grantCredit(client: ClientLink, { id, credit }: Request, now: number): void {
    const pending = client.calls.get(id);
    if (pending === undefined) return;
    // The node was waiting for the client, so its timeout starts only now.
    if (pending.credit <= 0 && !pending.isWatch) pending.waitingSince = now;
    pending.credit = Math.min(CREDIT_MAX, pending.credit + credit);
    pending.node?.calls.grant(pending.id, credit);
  }

  #cancel(client: ClientLink, requestId: number, now: number): void {
    const pending = client.calls.get(requestId);
    if (pending === undefined) return;
    // A write in flight gets the reply of its node, which tells the client whether it has happened.
    if (phaseOf(pending) !== 'in-proxy' && !isIdempotent(pending.request)) return;

    this.#clients.settle(pending, replies.cancelled(pending), now);
    this.#abandon(pending);
  }

  /** Frees the place of a request that is no longer wanted. */
  #abandon(pending: PendingRequest): void {
    const phase = phaseOf(pending);
    if (phase === 'in-proxy') {
      this.#parts.queue.remove(pending);
    } else if (phase === 'streaming' || mayWaitLong(pending.request)) {
      pending.node?.withdraw(pending);
    } else if (pending.type === 'read') {
      // The read has left the fair queue. Without a cancellation, its client could fill the node's window with long
      // ranges that wait at the node.
      pending.node?.calls.cancel(pending.id);
    }
    // Any other request keeps its place at the node until its result or its first message arrives.
  }

  #passOn(node: TrackedNode, pending: PendingRequest, reply: Reply, now: number): void {
    if (this.#replies.passOn(node, pending, reply, now) === 'retry') this.#enqueue(pending, now);
  }

  #endParallelRead(held: HeldReply, now: number): void {
    const { follower, pending, reply } = held;
    if (this.parallelReads.isConfirmed(held))
      this.#passOn(follower, pending, { ...reply, linearizable: true }, now);
    else this.#repeatWithReadIndex(follower, pending, now);
  }

  /** The same follower gets the read or the watch again, so that the followers still answer in turn. */
  #repeatWithReadIndex(follower: TrackedNode, pending: PendingRequest, now: number): void {
    pending.node?.withdraw(pending);
    if (pending.isSettled) return;
    if (follower.hasRoom && this.#parts.reads.candidates('read').includes(follower))
      this.#send(pending, follower, now);
    else this.#enqueue(pending, now);
  }

  /** Fails the requests that were never sent, because the proxy stops or refuses. Returns true if more may be left. */
  #rejectUnsent(now: number): boolean {
    const limit = this.#config.queueRequestsAtOnce;
    let unsentCount = 0;
    const rejected = this.#parts.queue.removeUnless(({ attempts }) => {
      const wasSent = attempts > 0;
      if (!wasSent) unsentCount += 1;
      const isLeftForNextEvent = unsentCount > limit;
      return wasSent || isLeftForNextEvent;
    });

    const refusal = this.twoClustersRefusal;
    for (const pending of rejected) {
      const { id } = pending.request;
      const reply = refusal === null ? replies.stopping(id) : replies.twoClusters(id, refusal);
      this.#clients.settle(pending, reply, now);
    }
    return rejected.length === limit;
  }
}

/**
 * A payload is a view into the buffer that it arrived in, and keeps all of that buffer in memory. This matters for a
 * request that may stay long: a request in the queue, a watch, a login, or a read of a slow client.
 */
function wouldPinBuffer({ request, client, isWatch }: PendingRequest, mustWait: boolean): boolean {
  // The call of the API keeps the original buffer anyway.
  if (client.connection.kind === 'api') return false;
  if (mustWait || isWatch) return true;
  return isIdempotent(request) && request.payload.buffer.byteLength > PINNED_BYTES_MAX;
}
