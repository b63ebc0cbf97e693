/**
 * The client's session: a deterministic state machine between the callers in a program and a peer, which is one of
 * several proxies (or nodes). `library/calls.ts` and the simulator drive it.
 *
 * At the first write it opens a session in the replicated state (Raft dissertation, section 6.3). It numbers the
 * writes, and after a failover it retries unanswered writes under the same number, by which the nodes deduplicate them.
 * So an acknowledged write happens exactly once, and any other write at most once. Long answers resume after their last
 * message. `failover.ts` decides when to leave a peer, and `fallback.ts` when to go on without a proxy.
 *
 * A call is *settled* when it has its final result, and *in flight* while it has an `attemptId`. It has four states:
 *
 * | state    | settled | in flight | kept in               | next state                                       |
 * | -------- | ------- | --------- | --------------------- | ------------------------------------------------ |
 * | queued   | no      | no        | `#calls`, `#queue`    | sent; done if it fails or is cancelled before    |
 * | sent     | no      | yes       | `#calls`, `#outgoing` | done; queued for a retry; given up               |
 * | given up | yes     | yes       | `#outgoing`           | done, at its late result or the connection's end |
 * | done     | yes     | no        |                       |                                                  |
 */
import { NO_SESSION } from '#core/api/sessions.js';
import { Outcome, RequestKind, type Reply, type Welcome } from '#core/envelope/frames.js';
import { needsLogin } from '#core/envelope/refusals.js';
import { OutgoingCalls } from '#core/envelope/outgoing-calls.js';
import { check, checkEqual, checkSameMembers } from '#core/invariants/checks.js';
import { byArrival, PendingCall } from './pending-call.js';
import { Addresses } from './addresses.js';
import { Dialer, NO_ANSWER } from './dialer.js';
import { Failover, PING_ID } from './failover.js';
import { Fallback } from './fallback.js';
import { LostWrites } from './lost-writes.js';
import {
  backoffMs,
  shouldRetry,
  shouldRetryWatch,
  shouldWaitForRoom,
  outcomeWithoutReply,
  provesQuorum,
  describeOpenFailure,
} from './retry-policy.js';
import { SESSION_RULES, type SessionRules } from './session-rules.js';
import {
  type LinkEvent,
  type NewCall,
  type SessionConfig,
  type SessionEvent,
  type SessionPorts,
} from './session-types.js';
import { isRenewal, SendQueue } from './send-queue.js';
import {
  classifyFailure,
  MESSAGE_MISSING,
  Settlements,
  type UnsettledCalls,
} from './settlements.js';
import { WriteSession } from './write-session.js';

/** The shortest interval between two scans for expired calls. A timeout may be late by this much. */
const EXPIRY_SCAN_MS_MIN = 5;
/** How long the server may take to close the session when all calls are done. */
const CLOSE_TIMEOUT_MS = 1_000;
/** How long a change to the spare link waits for the answers to writes that can't be retried. */
const CHANGE_DELAY_MS_MAX = 500;

export { SESSION_RULES, type SessionRules } from './session-rules.js';
export { ONCE, SESSION_DEFAULTS, type Settlement } from './session-types.js';

type Phase =
  | { readonly kind: 'open' }
  /** The client refuses new calls, and waits until all earlier calls are settled. */
  | { readonly kind: 'draining' }
  /** The client has asked the server to close the session, and waits for the answer until `deadline`. */
  | { readonly kind: 'closing'; readonly deadline: number }
  | { readonly kind: 'closed' };

export class ClientSession {
  readonly #config: SessionConfig;
  readonly #ports: SessionPorts;
  readonly #rules: SessionRules;
  readonly #addresses: Addresses;
  readonly #dialer: Dialer;
  readonly #failover: Failover;
  /** It is null if the client must stay with its endpoints. */
  readonly #fallback: Fallback | null;
  /** The calls in flight. A settled call stays there until its answer arrives, because it still uses the limits. */
  readonly #outgoing = new OutgoingCalls<PendingCall>();
  readonly #writeSession: WriteSession;
  readonly #lostWrites = new LostWrites();
  readonly #queue: SendQueue;
  /** The calls that are not settled (that have no final result yet), by the caller's id. */
  readonly #calls: UnsettledCalls;
  readonly #settlements: Settlements;
  /** No call times out before this. */
  #earliestDeadline = Infinity;
  #lastEventAt = 0;
  #phase: Phase = { kind: 'open' };

  constructor(config: SessionConfig, ports: SessionPorts, rules: SessionRules = SESSION_RULES) {
    this.#config = config;
    this.#ports = ports;
    this.#rules = rules;
    const addresses = new Addresses(config, ports.spare !== undefined);
    const dialer = new Dialer(config, ports, addresses);
    const writeSession = new WriteSession(config.windowMax, config.sessionTimeoutMs, rules);
    this.#settlements = new Settlements({ outgoing: this.#outgoing, writeSession, dialer, ports });
    this.#calls = this.#settlements.unsettled;
    const failover = new Failover(config, addresses, dialer, this.#outgoing, this.#calls);
    this.#addresses = addresses;
    this.#dialer = dialer;
    this.#failover = failover;
    this.#fallback = ports.spare
      ? new Fallback(ports.spare, addresses, dialer, failover, config.seed)
      : null;
    this.#writeSession = writeSession;
    this.#queue = new SendQueue(config, this.#outgoing, this.#writeSession, this.#lostWrites);
  }

  /** Handles one event. `now` is the time in milliseconds, from any monotonic clock. */
  handle(event: SessionEvent, now: number): void {
    if (this.#phase.kind === 'closed' && event.type !== 'calls') return;
    this.#failover.beforeEvent(now - this.#lastEventAt, now);
    this.#lastEventAt = now;

    this.#dispatch(event, now);

    this.#failOverIfDue(now);
    if (now >= this.#earliestDeadline) this.#expireCalls(now);
    if (now >= this.#failover.replyDeadline()) this.#onReplyTimeout(now);
    this.#advanceConnection(now);
    this.#settlements.deliver();
  }

  #dispatch(event: SessionEvent, now: number): void {
    switch (event.type) {
      case 'tick':
        this.#checkPeer(now);
        break;
      case 'woke':
        this.#resetAfterIdle(now);
        break;
      case 'connect':
        if (this.#dialer.phase === 'idle') this.#dialer.dial(now);
        break;
      case 'calls':
        for (const call of event.calls) this.#addCall(call, now);
        break;
      case 'taken':
        for (const callId of event.callIds) this.#onMessageTaken(callId);
        break;
      case 'ask-progress':
        this.#askForProgress(event.callId);
        break;
      case 'cancel':
        this.#cancel(event.callId);
        break;
      case 'connected':
        this.#onGreeted(event.welcome, now);
        break;
      case 'updated':
        this.#learn(event.welcome);
        break;
      case 'lost':
        this.#onLinkEnded(event.reason, event.rejected, now);
        break;
      case 'spare':
        this.#onSpareEvent(event.event, now);
        break;
      case 'replies':
        this.#receiveReplies(event.replies, now);
        break;
      case 'receiving':
        this.#failover.onReceiving(now);
        break;
      case 'close':
        if (this.#phase.kind === 'open') this.#phase = { kind: 'draining' };
        // Closing waits for all pending calls, but a watch would never end.
        this.#endWatches();
        break;
      case 'end-watches':
        this.#endWatches();
        break;
      case 'abort':
        this.#abort();
        break;
    }
  }

  /** The state of the connection, as a sentence for an error message. */
  get connectionStatus(): string {
    return this.#dialer.status;
  }

  /** The endpoints, the nodes that the client knows, and why they have failed. */
  get addresses(): Pick<Addresses, 'endpoints' | 'nodes' | 'describeFailures'> {
    return this.#addresses;
  }

  /** Whether the client is connected to a node instead of its endpoints. */
  get isAtLastResort(): boolean {
    return this.#dialer.isAtLastResort;
  }

  /** Returns when the next `tick` is due at the latest, or Infinity if none is needed before the next event. */
  deadline(): number {
    if (this.#phase.kind === 'closed') return Infinity;
    return Math.min(
      this.#earliestDeadline,
      this.#connectionDueAt(),
      this.#fallback?.dueAt ?? Infinity,
      this.#failover.pingAt(),
      this.#failover.replyDeadline(),
      this.#phase.kind === 'closing' ? this.#phase.deadline : Infinity,
    );
  }

  /** Whether a connection is open, or is being dialled. */
  get hasConnection(): boolean {
    return this.#dialer.phase === 'up' || this.#dialer.phase === 'dialing';
  }

  get hasEverConnected(): boolean {
    return this.#dialer.hasEverConnected;
  }

  checkInvariants(): void {
    const calls = this.#calls.values();
    const inFlight = this.#outgoing.open.values();
    this.#outgoing.checkInvariants();
    this.#queue.checkInvariants();
    if (this.#phase.kind !== 'closed') this.#writeSession.checkInvariants(calls, inFlight);

    const sent = inFlight.filter(({ purpose, isSettled }) => purpose === 'call' && !isSettled);
    const placed = sent.concat(this.#queue.pendingCalls);
    checkSameMembers('each unsettled call is either queued or in flight', placed, calls);
    this.#settlements.checkInvariants();
    for (const [id, call] of this.#outgoing.open)
      checkEqual('a call knows its attempt', call.attemptId, id);
    for (const call of sent) if (!call.isWrite) call.checkCredit();

    const isUnused = inFlight.length === 0 && this.#failover.pending === null;
    check('calls and failovers end with their connection', this.#dialer.phase === 'up' || isUnused);
    if (this.#phase.kind !== 'open')
      checkEqual(
        'a client drains until its last call ends',
        this.#phase.kind === 'draining',
        calls.length > 0,
      );

    if (this.#earliestDeadline <= this.#lastEventAt + EXPIRY_SCAN_MS_MIN) return;
    for (const { deadline } of calls)
      check('a client scans its calls when one expires', this.#earliestDeadline <= deadline);
  }

  checkAtRest(): void {
    this.#outgoing.checkAtRest();
    checkEqual('no call waits in the client', this.#queue.pendingCalls.length, 0);
    check(
      'the server has ended each settled call',
      !this.#outgoing.open.some((call) => call.isSettled),
    );
  }

  /** Returns when to continue dialling, to fail over, or to send. */
  #connectionDueAt(): number {
    if (this.#dialer.phase === 'pausing' && this.#fallback?.isGreetingNode) return Infinity;
    if (this.#dialer.phase !== 'up') return this.#dialer.dueAt;
    const found = this.#fallback?.found;
    if (found) return found.foundAt + CHANGE_DELAY_MS_MAX;
    if (this.#failover.pending !== null) return this.#failover.pending.dueAt;
    return this.#queue.nextSendAt(this.#lastEventAt, this.#phase.kind === 'open');
  }

  #addCall(request: NewCall, now: number): void {
    const isWatch = request.kind === RequestKind.watch;
    const timeoutMs = request.timeoutMs > 0 ? request.timeoutMs : this.#config.timeoutMs;
    const deadline = isWatch ? Infinity : now + timeoutMs;
    const call = new PendingCall('call', this.#queue.nextOrder(), request, deadline);

    if (this.#phase.kind !== 'open') {
      this.#settlements.fail(
        call,
        outcomeWithoutReply(call),
        'closed',
        'this client is closed; connect again',
      );
    } else if (this.#calls.size >= this.#config.callsMax && !isRenewal(call)) {
      const text = `${this.#calls.size} calls are pending, the limit; await some first`;
      this.#settlements.fail(call, outcomeWithoutReply(call), 'overloaded', text);
    } else {
      this.#settlements.add(call);
      this.#queue.add(call);
      this.#failover.limitDelayFor(call, now);
      if (deadline < this.#earliestDeadline) this.#earliestDeadline = deadline;
    }
  }

  #askForProgress(callId: number): void {
    const attemptId = this.#calls.get(callId)?.attemptId ?? null;
    // Granting 0 messages requests a progress message. A watch that is not in flight gets a message when it starts.
    if (attemptId !== null) this.#outgoing.grant(attemptId, 0);
  }

  #cancel(callId: number): void {
    const call = this.#calls.get(callId);
    if (call === undefined) return;

    this.#settlements.giveUp(call, 'cancelled', 'the call was cancelled');
    const wasQueued = call.attemptId === null;
    if (wasQueued) this.#queue.onCancelled(call);
  }

  #endWatches(): void {
    for (const call of this.#calls.values()) {
      if (call.isWatch) this.#settlements.giveUp(call, 'closed', 'the client was closed');
    }
  }

  #onMessageTaken(callId: number): void {
    const call = this.#calls.get(callId);
    if (call === undefined) return;
    call.onMessageTaken();
    this.#grantCredit(call);
  }

  /** Grants credit, the number of further messages that the peer may send, once the caller has consumed enough. */
  #grantCredit(call: PendingCall): void {
    if (call.attemptId === null) return;
    const credit = call.replenishCredit();
    if (credit > 0) this.#outgoing.grant(call.attemptId, credit);
  }

  #learn(welcome: Welcome): void {
    this.#lostWrites.learn(welcome);
    if (this.#dialer.isAtLastResort) this.#addresses.learnFromNode(welcome);
    else this.#addresses.learn(this.#dialer.address, welcome);
  }

  #onGreeted(welcome: Welcome, now: number): void {
    this.#learn(welcome);
    const isEndpoint = this.#addresses.endpoints.includes(this.#dialer.address);
    if (isEndpoint || this.#dialer.isAtLastResort) this.#onConnected(welcome, now);
    else this.#disconnect('it is a node, and so only the last resort', now);
  }

  #onConnected(welcome: Welcome, now: number): void {
    if (!this.#dialer.isAtLastResort) {
      this.#fallback?.onEndpointConnected();
      this.#addresses.forgetFailures();
    }
    this.#failover.onConnected(now);
    this.#dialer.onConnected(welcome);
    this.#outgoing.connected(welcome);
    this.#writeSession.setIdleTimeout(welcome.sessionTimeoutMs);
    // All postponed calls are tried immediately.
    this.#queue.requeueDue(Infinity);
  }

  #onLinkEnded(reason: string, rejected: boolean, now: number): void {
    const { endpoints } = this.#addresses;
    const hasEndpointRejected = rejected && endpoints.includes(this.#dialer.address);
    this.#onLost(reason, now, /* pauseMs */ 0, this.#failover.isBoundToPeer());
    if (!hasEndpointRejected) return;
    this.#addresses.onRejected();
    if (endpoints.length === 1) this.#onRejected(reason);
  }

  #onSpareEvent(event: LinkEvent, now: number): void {
    this.#fallback?.handle(event, now);
    const objection = this.#fallback?.objection ?? null;
    if (objection !== null) this.#disconnect(objection, now);
  }

  /** Changes to the peer that the search has found. Until then, the session sends no more calls. */
  #advanceFallback(fallback: Fallback, needsConnection: boolean, now: number): void {
    const maySearch = this.#dialer.phase !== 'idle' && !this.#lostWrites.isFound;
    fallback.advance(needsConnection && maySearch, now);
    const { found } = fallback;
    if (found === null) return;
    const mayWait = now < found.foundAt + CHANGE_DELAY_MS_MAX;
    if (mayWait && this.#outgoing.open.some((call) => call.isUnsafeToRetry)) return;

    this.#dialer.disconnect();
    this.#takeBackCalls(`the client has moved to ${found.address}`);
    fallback.promote(found, now);
    this.#dialer.adopt(found.address);
    this.#onGreeted(found.welcome, now);
  }

  #onLost(reason: string, now: number, pauseMs: number, prefersSamePeer: boolean): void {
    this.#dialer.onLost(reason, now, pauseMs, prefersSamePeer);
    this.#takeBackCalls(reason);
  }

  /** Queues the calls in flight again, because their connection has ended. */
  #takeBackCalls(reason: string): void {
    this.#failover.onLost();
    const retries: PendingCall[] = [];
    for (const call of this.#outgoing.takeAll().sort(byArrival)) {
      call.endAttempt(Outcome.unknown);
      if (call.purpose !== 'call') this.#writeSession.drop(call);
      else if (call.isSettled) continue;
      else if (call.isUnsafeToRetry)
        this.#settlements.fail(call, 'unknown', 'connection-lost', reason);
      else if (!call.isWrite) retries.push(call);
      // This is always true in production. Tests break the rule to prove that they detect duplicate writes.
      else if (this.#rules.keepsNumberWhenResent()) retries.push(call);
      else this.#queue.renumber(call);
    }
    this.#queue.resend(retries);
  }

  /** Fails all calls, because the only endpoint has rejected this client. The next call connects again. */
  #onRejected(reason: string): void {
    for (const call of this.#calls.values()) {
      this.#settlements.fail(
        call,
        call.mayBeApplied ? 'unknown' : 'refused',
        'wrong-cluster',
        reason,
      );
    }
    this.#dialer.becomeIdle();
  }

  #abort(): void {
    if (this.#phase.kind === 'closed') return;
    this.#phase = { kind: 'draining' };
    for (const call of this.#calls.values())
      this.#settlements.giveUp(call, 'closed', 'the client was closed');
    this.#finishClosing();
  }

  #receiveReplies(replies: readonly Reply[], now: number): void {
    let hasCallReply = false;
    let hasQuorum = false;
    for (const reply of replies) {
      if (reply.outcome !== Outcome.ok) this.#failover.onFailure(reply);
      if (reply.id === PING_ID) {
        this.#failover.onPong(reply, now);
        continue;
      }
      hasCallReply = true;
      const call = this.#outgoing.open.get(reply.id);
      if (call === undefined) continue;
      if (this.#leaveIfWritesAreLost(call, reply, now)) return;
      hasQuorum ||= provesQuorum(call, reply);
      this.#receiveReply(call, reply, now);
    }

    if (hasCallReply) this.#failover.onCallReplies(hasQuorum, now);
  }

  #leaveIfWritesAreLost(call: PendingCall, reply: Reply, now: number): boolean {
    if (reply.outcome !== Outcome.ok) return false;
    const loss = this.#lostWrites.record(call, reply, this.#dialer.isAtLastResort);
    if (loss === null) return false;
    if (this.#lostWrites.isFound && !call.isSettled)
      this.#settlements.fail(call, 'refused', 'writes-lost', loss);
    this.#disconnect(loss, now);
    return true;
  }

  #receiveReply(call: PendingCall, reply: Reply, now: number): void {
    // With `more`, the reply is a message of a long range or a watch. The session's own requests have no messages.
    if (reply.more) {
      if (call.isSettled) this.#receiveUnwantedMessage(call, reply);
      else if (call.purpose === 'call') this.#receiveMessage(call, reply);
      return;
    }

    this.#outgoing.end(reply.id, call);
    call.endAttempt(reply.outcome);
    switch (call.purpose) {
      case 'call':
        this.#receiveResult(call, reply, now);
        break;
      case 'open':
        this.#receiveOpenReply(call, reply, now);
        break;
      case 'keep-alive':
        this.#writeSession.onKeepAliveReply(call, reply, now);
        break;
      case 'close':
        this.#finishClosing();
        break;
    }
  }

  /**
   * Cancels a call that was given up, but still gets messages. The cancellation in `#giveUp` is not enough:
   * 1. The caller cancels a long range before the first message of its attempt, so `isServed` is false.
   * 2. The peer may ignore such an early cancellation, and begin to send.
   * 3. A settled call grants no credit, so the range would stall at the peer. A second cancellation now ends it.
   *
   * A watch never ends by itself, so each of its messages repeats the cancellation.
   */
  #receiveUnwantedMessage(call: PendingCall, reply: Reply): void {
    const isFirstMessage = !call.isServed;
    if (call.isWatch || isFirstMessage) this.#outgoing.cancel(reply.id);
    call.isServed = true;
  }

  #receiveMessage(call: PendingCall, reply: Reply): void {
    if (!call.recordMessage(reply)) {
      this.#outgoing.cancel(reply.id);
      this.#settlements.fail(call, 'not-done', 'malformed', MESSAGE_MISSING);
      return;
    }

    this.#outgoing.received(call, reply);
    if (call.streams)
      this.#ports.message?.(call.callId, reply.number, reply.payload, reply.position);
    else this.#grantCredit(call);
  }

  #receiveResult(call: PendingCall, reply: Reply, now: number): void {
    if (reply.code === 'session-expired') this.#writeSession.forget(call.session);

    if (call.isSettled) {
      // This is a late answer to a call that was given up. If the outcome is definite, the server need not keep the
      // answer.
      const isOutcomeKnown = reply.outcome === Outcome.ok || reply.outcome === Outcome.refused;
      if (isOutcomeKnown) this.#writeSession.release(call, /* succeeded */ false);
    } else if (reply.outcome === Outcome.ok) {
      this.#settlements.succeed(call, reply);
    } else {
      this.#retryOrFail(call, reply, now);
    }
  }

  #retryOrFail(call: PendingCall, reply: Reply, now: number): void {
    const isRetryable =
      shouldRetryWatch(call, reply) ||
      (!call.isUnsafeToRetry && shouldRetry(reply, this.#dialer.peerIsNode));
    if (isRetryable) {
      this.#scheduleRetry(call, reply, now);
    } else if (shouldWaitForRoom(call, reply) && this.#retryAt(call, now) < call.deadline) {
      this.#queue.waitForRoom(call, this.#retryAt(call, now));
    } else if (reply.code === 'session-expired' && call.isWrite) {
      this.#onSessionExpired(call, reply);
    } else {
      this.#settlements.failWithReply(call, classifyFailure(call, reply), reply);
    }
  }

  /** Retries the call after a backoff, at another peer if that may help. */
  #scheduleRetry(call: PendingCall, reply: Reply, now: number): void {
    this.#queue.postpone(call, this.#retryAt(call, now));
    this.#failover.onRetryableFailure(reply, now);
  }

  #retryAt({ attempts }: PendingCall, now: number): number {
    return now + backoffMs(this.#config, attempts - 1);
  }

  #failOverIfDue(now: number): void {
    const due = this.#failover.takeIfDue(now);
    if (due !== null && this.#dialer.phase === 'up') this.#disconnect(due.reason, now, due.pauseMs);
  }

  /** Fails over if a dial or ping has timed out. It runs only at a tick, when the sockets have just been read. */
  #checkPeer(now: number): void {
    this.#fallback?.tick(now);
    const hasTimedOut = this.#failover.checkTimeout(now);
    if (hasTimedOut)
      this.#disconnect(NO_ANSWER, now, /* pauseMs */ 0, this.#failover.isBoundToPeer());
  }

  #disconnect(reason: string, now: number, pauseMs = 0, prefersSamePeer = false): void {
    this.#dialer.disconnect();
    this.#onLost(reason, now, pauseMs, prefersSamePeer);
  }

  #onReplyTimeout(now: number): void {
    this.#dialer.doubleReplyTimeout();
    this.#disconnect(NO_ANSWER, now);
  }

  /**
   * Moves a write from an expired session to a new one, but only if all attempts were answered. An attempt without an
   * answer may have been applied before the session expired.
   */
  #onSessionExpired(call: PendingCall, reply: Reply): void {
    if (reply.outcome === Outcome.refused && !call.mayBeApplied) this.#queue.renumber(call);
    else this.#settlements.failWithReply(call, 'unknown', reply);
  }

  #receiveOpenReply(opening: PendingCall, reply: Reply, now: number): void {
    if (reply.outcome === Outcome.ok) {
      this.#writeSession.onOpened(reply.session, opening);
    } else if (shouldRetry(reply, this.#dialer.peerIsNode) || shouldWaitForRoom(opening, reply)) {
      this.#writeSession.onOpenFailed(now + this.#config.retryMsMin);
      this.#failover.onRetryableFailure(reply, now);
    } else {
      this.#writeSession.onOpenFailed();
      for (const call of this.#queue.writes) {
        // A write that arrived after this request was sent waits for the next attempt to open a session.
        if (call.isSettled || call.order > opening.order) continue;
        if (needsLogin(reply)) this.#settlements.fail(call, 'refused', reply.code, reply.message);
        else this.#settlements.fail(call, 'not-done', reply.code, describeOpenFailure(reply));
      }
    }
  }

  /**
   * Drops the session, which may have expired, and the connection, which may be dead, unless calls wait on the
   * connection.
   */
  #resetAfterIdle(now: number): void {
    this.#writeSession.forget(this.#writeSession.id);
    if (this.#dialer.phase !== 'up' || this.#outgoing.unanswered > 0) return;
    this.#disconnect('the connection was idle for too long', now);
  }

  /** Runs after each event: dials if needed, continues closing, and sends the queued requests and a due ping. */
  #advanceConnection(now: number): void {
    const dialer = this.#dialer;
    if (this.#writeSession.mayHaveExpired(now)) this.#resetAfterIdle(now);

    const needsConnection = this.#phase.kind === 'open' || this.#calls.size > 0;
    const mayRedial = dialer.phase === 'pausing' && !this.#fallback?.isGreetingNode;
    if (mayRedial && needsConnection && now >= dialer.dueAt) dialer.dial(now);
    if (dialer.phase === 'idle' && this.#calls.size > 0) dialer.dial(now);
    if (this.#fallback !== null) this.#advanceFallback(this.#fallback, needsConnection, now);

    if (dialer.phase === 'up' && this.#failover.pending === null && !this.#fallback?.found)
      this.#queue.send(now, this.#phase.kind === 'open');
    this.#advanceClosing(now);

    this.#failover.pingIfDue(now);
    if (this.#outgoing.batch.length > 0) this.#ports.send(this.#outgoing.takeBatch());
  }

  #expireCalls(now: number): void {
    let earliest = Infinity;
    for (const call of this.#calls.values()) {
      if (call.deadline > now) earliest = Math.min(earliest, call.deadline);
      else this.#settlements.giveUp(call, 'timeout', 'no answer came in time');
    }

    this.#queue.dropSettled();
    this.#earliestDeadline = Math.max(earliest, now + EXPIRY_SCAN_MS_MIN);
  }

  #advanceClosing(now: number): void {
    const phase = this.#phase;
    if (phase.kind === 'draining') {
      if (this.#calls.size === 0) this.#closeSession(now);
    } else if (phase.kind === 'closing') {
      if (this.#dialer.phase !== 'up' || now >= phase.deadline) this.#finishClosing();
    }
  }

  /** Closes the session, unless a write has an unknown outcome: the caller needs the session to retry that write. */
  #closeSession(now: number): void {
    const { id, hasAbandoned } = this.#writeSession;
    if (this.#dialer.phase !== 'up' || id === NO_SESSION || hasAbandoned) {
      this.#finishClosing();
      return;
    }

    this.#phase = { kind: 'closing', deadline: now + CLOSE_TIMEOUT_MS };
    this.#queue.sendSessionRequest('close', id, now);
  }

  #finishClosing(): void {
    if (this.#phase.kind === 'closed') return;
    this.#phase = { kind: 'closed' };
    this.#dialer.close();
    this.#fallback?.stop();
    this.#outgoing.takeAll();
    this.#settlements.deliver();
    this.#ports.closed();
  }
}
