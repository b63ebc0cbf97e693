/**
 * The client's session: a deterministic state machine between the callers in a program and a peer, which is one of
 * several proxies (or nodes). `library/calls.ts` and the simulator drive it.
 *
 * At the first write it opens a session in the replicated state (Raft dissertation, section 6.3). It numbers the
 * writes, and after a failover it retries unanswered writes under the same number, by which the nodes deduplicate them.
 * So an acknowledged write happens exactly once, and any other write at most once. Long answers resume after their last
 * message.
 */
import { reasonOf, restateAsUnknown } from '#core/api/messages.js';
import {
  emptyRequest,
  hidesEarlierAttempt,
  needsLogin,
  Outcome,
  RequestKind,
  type Reply,
  type Welcome,
} from '#core/envelope/frames.js';
import { IdMap } from '#core/collections/id-map.js';
import { OutgoingCalls } from '#core/envelope/outgoing-calls.js';
import { check, checkEqual, checkSameMembers } from '#core/invariants/checks.js';
import { byArrival, PendingCall } from './pending-call.js';
import { Dialer } from './dialer.js';
import { Pings } from './pings.js';
import {
  backoffMs,
  describeGivingUp,
  shouldFailOver,
  shouldRetry,
  shouldRetryWatch,
  shouldWaitForRoom,
  outcomeWithoutReply,
  provesQuorum,
  describeOpenFailure,
  type FailureOutcome,
} from './retry-policy.js';
import { SESSION_RULES, type SessionRules } from './session-rules.js';
import {
  NO_SESSION,
  type NewCall,
  type SessionConfig,
  type SessionEvent,
  type SessionPorts,
  type Settlement,
} from './session-types.js';
import { isRenewal, SendQueue } from './send-queue.js';
import { WriteSession } from './write-session.js';

/** The shortest interval between two scans for expired calls. A timeout may be late by this much. */
const EXPIRY_SCAN_MS_MIN = 5;
/** How long the server may take to close the session when all calls are done. */
const CLOSE_TIMEOUT_MS = 1_000;
/** While pings run, events are closer together than this. A longer gap means that the event loop was blocked. */
const EVENT_GAP_MS_MAX = 250;
/**
 * How much longer the client waits for the only peer that can deduplicate its writes.
 * This covers a slow election of etcd.
 */
const BOUND_PEER_GRACE_MS = 5_000;
/** The id of a ping on the connection. The ids of calls begin at 1. */
const PING_ID = 0;

export { SESSION_RULES, type SessionRules } from './session-rules.js';
export { ONCE, SESSION_DEFAULTS, type Settlement } from './session-types.js';

export class ClientSession {
  readonly #config: SessionConfig;
  readonly #ports: SessionPorts;
  readonly #rules: SessionRules;
  readonly #dialer: Dialer;
  readonly #pings = new Pings();
  /** The calls in flight. A settled call stays there until its answer arrives, because it still uses the limits. */
  readonly #outgoing = new OutgoingCalls<PendingCall>();
  readonly #writeSession: WriteSession;
  readonly #queue: SendQueue;
  /** The calls that are not settled (that have no final result yet), by the caller's id. */
  readonly #calls = new IdMap<PendingCall>();
  /** Results are delivered at the end of each event, because a caller may immediately make a new call. */
  #settlements: [number, Settlement][] = [];
  /** No call times out before this. */
  #earliestDeadline = Infinity;
  #lastEventAt = 0;
  /**
   * The state is `draining` until all calls are settled, and then `closing` until the server has closed the session.
   */
  #state: 'open' | 'draining' | 'closing' | 'closed' = 'open';
  #closeDeadline = Infinity;
  /** The time since which the peer has been reporting that it has lost contact with the cluster, or null. */
  #isolatedSince: number | null = null;
  /**
   * The failover that a reply has requested, or null. It happens after the rest of the reply's batch. If only this peer
   * can deduplicate the writes in flight (`#isBoundToPeer`), the client sends no more calls, and waits for the answers
   * to these writes until `dueAt`.
   */
  #pendingFailover: { readonly reason: string; readonly pauseMs: number; dueAt: number } | null =
    null;

  constructor(config: SessionConfig, ports: SessionPorts, rules: SessionRules = SESSION_RULES) {
    this.#config = config;
    this.#ports = ports;
    this.#rules = rules;
    this.#dialer = new Dialer(config, ports);
    this.#writeSession = new WriteSession(config.windowMax, config.sessionTimeoutMs, rules);
    this.#queue = new SendQueue(config, this.#outgoing, this.#writeSession);
  }

  /** Handles one event. `now` is the time in milliseconds, from any monotonic clock. */
  handle(event: SessionEvent, now: number): void {
    if (this.#state === 'closed' && event.type !== 'calls') return;
    // While the program blocks its event loop, no reply can be received. That time must not count against the peer.
    this.#outgoing.quietSince += Math.max(0, now - this.#lastEventAt - EVENT_GAP_MS_MAX);
    this.#lastEventAt = now;
    if (this.#outgoing.open.size === 0) this.#pings.restart(now);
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
      case 'ask-progress': {
        const attemptId = this.#calls.get(event.callId)?.attemptId ?? null;
        // Granting 0 messages requests a progress message. A watch that is not in flight gets a message when it starts.
        if (attemptId !== null) this.#outgoing.grant(attemptId, 0);
        break;
      }
      case 'cancel': {
        const call = this.#calls.get(event.callId);
        if (call !== undefined) this.#giveUp(call, 'cancelled', 'the call was cancelled');
        if (call?.attemptId === null) this.#queue.onCancelled(call);
        break;
      }
      case 'connected':
        this.#onConnected(event.welcome, now);
        break;
      case 'lost':
        this.#onLost(event.reason, now, /* pauseMs */ 0, this.#isBoundToPeer());
        if (event.rejected && this.#config.endpoints === 1) this.#onRejected(event.reason);
        break;
      case 'replies':
        this.#receiveReplies(event.replies, now);
        break;
      case 'receiving':
        this.#dialer.advanceHandshake(now);
        this.#pings.restart(now);
        this.#outgoing.quietSince = now;
        break;
      case 'close':
        if (this.#state === 'open') this.#state = 'draining';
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
    this.#failOverIfDue(now);
    if (now >= this.#earliestDeadline) this.#expireCalls(now);
    if (now >= this.#replyDeadline()) this.#onReplyTimeout(now);
    this.#advanceConnection(now);
    this.#deliverSettlements();
  }

  /** The state of the connection, as a sentence for an error message. */
  get connectionStatus(): string {
    return this.#dialer.status;
  }

  /** Returns when the next `tick` is due at the latest, or Infinity if none is needed before the next event. */
  deadline(): number {
    if (this.#state === 'closed') return Infinity;
    return Math.min(
      this.#earliestDeadline,
      this.#connectionDueAt(),
      this.#pingAt(),
      this.#replyDeadline(),
      this.#state === 'closing' ? this.#closeDeadline : Infinity,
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
    if (this.#state !== 'closed') this.#writeSession.checkInvariants(calls, inFlight);

    const sent = inFlight.filter(({ purpose, isSettled }) => purpose === 'call' && !isSettled);
    const placed = sent.concat(this.#queue.pendingCalls);
    checkSameMembers('each unsettled call is either queued or in flight', placed, calls);
    checkEqual('results are delivered in the event that made them', this.#settlements.length, 0);
    for (const [id, call] of this.#outgoing.open)
      checkEqual('a call knows its attempt', call.attemptId, id);
    for (const call of sent) if (!call.isWrite) call.checkCredit();

    const isUnused = inFlight.length === 0 && this.#pendingFailover === null;
    check('calls and failovers end with their connection', this.#dialer.phase === 'up' || isUnused);
    if (this.#state !== 'open')
      checkEqual(
        'a client drains until its last call ends',
        this.#state === 'draining',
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
    if (this.#dialer.phase !== 'up') return this.#dialer.dueAt;
    if (this.#pendingFailover !== null) return this.#pendingFailover.dueAt;
    return this.#queue.nextSendAt(this.#lastEventAt, this.#state === 'open');
  }

  #addCall(request: NewCall, now: number): void {
    const isWatch = request.kind === RequestKind.watch;
    const timeoutMs = request.timeoutMs > 0 ? request.timeoutMs : this.#config.timeoutMs;
    const deadline = isWatch ? Infinity : now + timeoutMs;
    const call = new PendingCall('call', this.#queue.nextOrder(), request, deadline);
    if (this.#state !== 'open') {
      this.#fail(call, outcomeWithoutReply(call), 'closed', 'this client is closed; connect again');
    } else if (this.#calls.size >= this.#config.callsMax && !isRenewal(call)) {
      const text = `${this.#calls.size} calls are pending, the limit; await some first`;
      this.#fail(call, outcomeWithoutReply(call), 'overloaded', text);
    } else {
      this.#calls.set(request.callId, call);
      this.#queue.add(call);
      this.#limitFailoverDelay(call, now);
      if (deadline < this.#earliestDeadline) this.#earliestDeadline = deadline;
    }
  }

  #endWatches(): void {
    for (const call of this.#calls.values()) {
      if (call.isWatch) this.#giveUp(call, 'closed', 'the client was closed');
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

  #onConnected(welcome: Welcome, now: number): void {
    this.#isolatedSince = null;
    this.#pings.onConnected(this.#dialer.roundTripMs, now);
    this.#dialer.onConnected(welcome);
    this.#outgoing.connected(welcome);
    this.#writeSession.setIdleTimeout(welcome.sessionTimeoutMs);
    // All postponed calls are tried immediately.
    this.#queue.requeueDue(Infinity);
  }

  /** Whether writes are in flight that would have an unknown outcome at any other peer. */
  #isBoundToPeer(): boolean {
    if (!this.#dialer.peerHasLocalSessions) return false;
    return this.#outgoing.open.values().some((call) => call.mayBeApplied);
  }

  #onLost(reason: string, now: number, pauseMs: number, prefersSamePeer: boolean): void {
    this.#pendingFailover = null;
    this.#dialer.onLost(reason, now, pauseMs, prefersSamePeer);
    const retries: PendingCall[] = [];
    for (const call of this.#outgoing.takeAll().sort(byArrival)) {
      call.endAttempt(Outcome.unknown);
      if (call.purpose !== 'call') this.#writeSession.drop(call);
      else if (call.isSettled) continue;
      else if (call.isUnsafeToRetry) this.#fail(call, 'unknown', 'connection-lost', reason);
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
      this.#fail(call, call.mayBeApplied ? 'unknown' : 'refused', 'wrong-cluster', reason);
    }
    this.#dialer.becomeIdle();
  }

  #abort(): void {
    if (this.#state === 'closed') return;
    this.#state = 'draining';
    for (const call of this.#calls.values()) this.#giveUp(call, 'closed', 'the client was closed');
    this.#finishClosing();
  }

  #receiveReplies(replies: readonly Reply[], now: number): void {
    let hasCallReply = false;
    let hasQuorum = false;
    for (const reply of replies) {
      if (reply.id === PING_ID) {
        this.#receivePong(reply, now);
        continue;
      }
      hasCallReply = true;
      hasQuorum ||= provesQuorum(this.#outgoing.open.get(reply.id), reply);
      this.#receiveReply(reply, now);
    }
    if (hasCallReply) {
      this.#outgoing.quietSince = now;
      this.#dialer.onCallAnswered();
    }
    if (hasQuorum) this.#isolatedSince = null;
    // A proxy without a majority still sends other replies. They must not postpone the next ping.
    if (hasQuorum || (hasCallReply && this.#pings.isPending)) this.#pings.onReply(now);
  }

  #receivePong({ outcome, message }: Reply, now: number): void {
    this.#pings.onReply(now);
    // A peer answers a ping with "not done" if it has lost contact with the cluster.
    this.#isolatedSince = outcome === Outcome.notDone ? (this.#isolatedSince ?? now) : null;
    if (this.#isolatedSince === null) return;
    if (now < this.#isolatedSince + BOUND_PEER_GRACE_MS && this.#isBoundToPeer()) return;
    if (this.#dialer.tryLeaveIsolatedPeer(now))
      this.#pendingFailover = { reason: message, pauseMs: 0, dueAt: now };
  }

  #receiveReply(reply: Reply, now: number): void {
    const call = this.#outgoing.open.get(reply.id);
    if (call === undefined) return;
    if (reply.more) {
      if (call.isSettled) {
        // The caller has given up. The peer may ignore a cancellation before the call's first message, so the
        // cancellation is sent now.
        if (call.isWatch || !call.isServed) this.#outgoing.cancel(reply.id);
        call.isServed = true;
      } else if (call.purpose === 'call') {
        // The session's own requests have no messages.
        this.#receiveMessage(call, reply);
      }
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

  #receiveMessage(call: PendingCall, reply: Reply): void {
    if (!call.recordMessage(reply)) {
      this.#outgoing.cancel(reply.id);
      this.#fail(call, 'not-done', 'malformed', MESSAGE_MISSING);
      return;
    }
    this.#outgoing.received(call, reply);
    if (call.streams)
      this.#ports.message?.(call.callId, reply.number, reply.payload, reply.position);
    else this.#grantCredit(call);
  }

  #receiveResult(call: PendingCall, reply: Reply, now: number): void {
    const expired = reply.code === 'session-expired';
    if (expired) this.#writeSession.forget(call.session);
    if (call.isSettled) {
      // This is a late answer to a call that was given up. If the outcome is definite, the server need not keep the
      // answer.
      const isOutcomeKnown = reply.outcome === Outcome.ok || reply.outcome === Outcome.refused;
      if (isOutcomeKnown) this.#writeSession.release(call, /* succeeded */ false);
    } else if (reply.outcome === Outcome.ok) {
      this.#succeed(call, reply);
    } else if (
      shouldRetryWatch(call, reply) ||
      (!call.isUnsafeToRetry && shouldRetry(reply, this.#dialer.peerIsNode))
    ) {
      this.#scheduleRetry(call, reply, now);
    } else if (shouldWaitForRoom(call, reply) && this.#retryAt(call, now) < call.deadline) {
      this.#queue.waitForRoom(call, this.#retryAt(call, now));
    } else if (expired && call.isWrite) {
      this.#onSessionExpired(call, reply);
    } else {
      this.#failWithReply(call, this.#classifyFailure(call, reply), reply);
    }
  }

  #succeed(call: PendingCall, reply: Reply): void {
    const messages = call.messagesBefore(reply);
    if (messages === null) {
      this.#fail(call, 'not-done', 'malformed', MESSAGE_MISSING);
      return;
    }
    const { payload, servedBy, linearizable } = reply;
    this.#settle(call, {
      outcome: 'ok',
      payload,
      messages,
      servedBy,
      linearizable,
      pairsOmitted: reply.pairsOmitted === true,
      requestId: call.requestId,
    });
    this.#writeSession.release(call, /* succeeded */ true);
  }

  #fail(call: PendingCall, outcome: FailureOutcome, code: string, message: string): void {
    const unknown = outcome === 'unknown';
    this.#settle(call, { outcome, code, message, requestId: unknown ? call.requestId : null });
    // `abandon` makes the server keep the answer for a retry.
    if (unknown) this.#writeSession.abandon(call);
    else this.#writeSession.release(call, /* succeeded */ false);
  }

  /** The message of a reply describes only the last attempt, while `outcome` describes all of them. */
  #failWithReply(call: PendingCall, outcome: FailureOutcome, reply: Reply): void {
    const becameUnknown = outcome === 'unknown' && reply.outcome !== Outcome.unknown;
    this.#fail(call, outcome, reply.code, becameUnknown ? restateAsUnknown(reply) : reply.message);
  }

  /** Settles a call without an answer: "unknown" for a write that was sent, else "not done". */
  #giveUp(call: PendingCall, code: string, reason: string): void {
    const outcome = outcomeWithoutReply(call);
    // The server knows the timeout, so the server itself ends a waiting request at that time.
    const isStillOpen = call.begun || code === 'cancelled';
    if (isStillOpen && call.attemptId !== null) this.#outgoing.cancel(call.attemptId);
    const status = code === 'closed' ? 'That needs a new client.' : this.#dialer.status;
    this.#fail(call, outcome, code, describeGivingUp(call, reason, status));
  }

  #settle(call: PendingCall, settlement: Settlement): void {
    call.markSettled();
    this.#calls.delete(call.callId);
    this.#settlements.push([call.callId, settlement]);
  }

  #deliverSettlements(): void {
    while (this.#settlements.length > 0) {
      const settlements = this.#settlements;
      this.#settlements = [];
      for (const [callId, settlement] of settlements) this.#ports.settle(callId, settlement);
    }
  }

  #classifyFailure(call: PendingCall, reply: Reply): FailureOutcome {
    const isAmbiguous = call.mayBeApplied && hidesEarlierAttempt(call, reply);
    if (reply.outcome === Outcome.refused) return isAmbiguous ? 'unknown' : 'refused';
    if (reply.outcome === Outcome.unknown) return 'unknown';
    return this.#rules.staysUnknownOnceSent(call.mayBeApplied) ? 'unknown' : 'not-done';
  }

  /** Retries the call after a backoff, at another peer if that may help. */
  #scheduleRetry(call: PendingCall, reply: Reply, now: number): void {
    this.#queue.postpone(call, this.#retryAt(call, now));
    this.#considerFailover(reply, now);
  }

  #retryAt({ attempts }: PendingCall, now: number): number {
    return now + backoffMs(this.#config, attempts - 1);
  }

  #considerFailover(reply: Reply, now: number): void {
    if (this.#config.endpoints === 1 || !shouldFailOver(reply.code)) return;
    const pauseMs = reply.code === 'stopping' ? 0 : this.#config.retryMsMin;
    const earlier = this.#pendingFailover;
    this.#pendingFailover = {
      // Other calls quote this text, and their outcomes may differ.
      reason: reasonOf(reply.message),
      pauseMs,
      dueAt: earlier?.dueAt ?? now + BOUND_PEER_GRACE_MS,
    };
    if (earlier === null)
      for (const call of this.#calls.values()) this.#limitFailoverDelay(call, now);
  }

  /**
   * Leaves half of a call's remaining time for the next peer. The call may be the keep-alive of a lease that would
   * expire.
   */
  #limitFailoverDelay(call: PendingCall, now: number): void {
    const failover = this.#pendingFailover;
    if (failover === null || call.mayBeApplied) return;
    failover.dueAt = Math.min(failover.dueAt, (now + call.deadline) / 2);
  }

  #failOverIfDue(now: number): void {
    const failover = this.#pendingFailover;
    if (failover === null || (now < failover.dueAt && this.#isBoundToPeer())) return;
    this.#pendingFailover = null;
    if (this.#dialer.phase === 'up') this.#disconnect(failover.reason, now, failover.pauseMs);
  }

  /** Returns when to send or check a ping. It is Infinity if no call is open, or if there is no other peer. */
  #pingAt(): number {
    const { open, unanswered } = this.#outgoing;
    return this.#config.endpoints > 1 && open.size > 0
      ? this.#pings.dueAt(unanswered > 0)
      : Infinity;
  }

  /** Fails over if a dial or ping has timed out. It runs only at a tick, when the sockets have just been read. */
  #checkPeer(now: number): void {
    const hasTimedOut =
      this.#dialer.phase === 'dialing'
        ? this.#dialer.checkDialTimeout(now)
        : this.#pingAt() < Infinity && this.#pings.checkTimeout(now);
    if (hasTimedOut) this.#disconnect(NO_ANSWER, now, /* pauseMs */ 0, this.#isBoundToPeer());
  }

  #ping(now: number): void {
    this.#pings.onPingSent(this.#outgoing.unansweredBytes, now);
    this.#outgoing.batch.push(emptyRequest(PING_ID, RequestKind.ping));
  }

  #disconnect(reason: string, now: number, pauseMs = 0, prefersSamePeer = false): void {
    this.#dialer.disconnect();
    this.#onLost(reason, now, pauseMs, prefersSamePeer);
  }

  /** Returns when to fail over from a peer that answers only pings; Infinity without calls or other peers. */
  #replyDeadline(): number {
    const { unanswered, quietSince } = this.#outgoing;
    const { phase, replyTimeoutMs, peerHasLocalSessions } = this.#dialer;
    const isWaiting = phase === 'up' && this.#config.endpoints > 1 && unanswered > 0;
    const graceMs = peerHasLocalSessions ? BOUND_PEER_GRACE_MS : 0;
    return isWaiting ? quietSince + replyTimeoutMs + graceMs : Infinity;
  }

  #onReplyTimeout(now: number): void {
    this.#dialer.doubleReplyTimeout();
    this.#disconnect(NO_ANSWER, now);
  }

  /** Moves a write from an expired session to a new one, but only if no attempt can have been applied. */
  #onSessionExpired(call: PendingCall, reply: Reply): void {
    const wasNeverApplied = this.#rules.movesOnlyIfNeverDone(call.mayBeApplied);
    if (reply.outcome === Outcome.refused && wasNeverApplied) this.#queue.renumber(call);
    else this.#failWithReply(call, 'unknown', reply);
  }

  #receiveOpenReply(opening: PendingCall, reply: Reply, now: number): void {
    if (reply.outcome === Outcome.ok) {
      this.#writeSession.onOpened(reply.session, opening);
    } else if (shouldRetry(reply, this.#dialer.peerIsNode) || shouldWaitForRoom(opening, reply)) {
      this.#writeSession.onOpenFailed(now + this.#config.retryMsMin);
      this.#considerFailover(reply, now);
    } else {
      this.#writeSession.onOpenFailed();
      for (const call of this.#queue.writes) {
        // A write that arrived after this request was sent waits for the next attempt to open a session.
        if (call.isSettled || call.order > opening.order) continue;
        if (needsLogin(reply)) this.#fail(call, 'refused', reply.code, reply.message);
        else this.#fail(call, 'not-done', reply.code, describeOpenFailure(reply));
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
    const needsConnection = this.#state === 'open' || this.#calls.size > 0;
    if (dialer.phase === 'pausing' && needsConnection && now >= dialer.dueAt) dialer.dial(now);
    if (dialer.phase === 'idle' && this.#calls.size > 0) dialer.dial(now);
    if (dialer.phase === 'up' && this.#pendingFailover === null)
      this.#queue.send(now, this.#state === 'open');
    if (this.#state === 'draining' && this.#calls.size === 0) this.#closeSession(now);
    else if (this.#state === 'closing' && (dialer.phase !== 'up' || now >= this.#closeDeadline)) {
      this.#finishClosing();
    }
    if (!this.#pings.isPending && now >= this.#pingAt()) this.#ping(now);
    if (this.#outgoing.batch.length > 0) this.#ports.send(this.#outgoing.takeBatch());
  }

  #expireCalls(now: number): void {
    let earliest = Infinity;
    for (const call of this.#calls.values()) {
      if (call.deadline > now) earliest = Math.min(earliest, call.deadline);
      else this.#giveUp(call, 'timeout', 'no answer came in time');
    }
    this.#queue.dropSettled();
    this.#earliestDeadline = Math.max(earliest, now + EXPIRY_SCAN_MS_MIN);
  }

  /** Closes the session, unless a write has an unknown outcome: the caller needs the session to retry that write. */
  #closeSession(now: number): void {
    const { id, hasAbandoned } = this.#writeSession;
    if (this.#dialer.phase !== 'up' || id === NO_SESSION || hasAbandoned) {
      this.#finishClosing();
      return;
    }
    this.#state = 'closing';
    this.#closeDeadline = now + CLOSE_TIMEOUT_MS;
    this.#queue.sendSessionRequest('close', id, now);
  }

  #finishClosing(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#dialer.close();
    this.#outgoing.takeAll();
    this.#deliverSettlements();
    this.#ports.closed();
  }
}

const NO_ANSWER = 'the server did not answer';
const MESSAGE_MISSING = 'a part of the answer is missing; try again';
