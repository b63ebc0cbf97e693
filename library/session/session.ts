/**
 * The client's session: a deterministic state machine between the callers in a program and a peer, which is one of
 * several proxies (or nodes). `library/calls.ts` and the simulator drive it.
 *
 * At the first write it opens a session in the replicated state (Raft dissertation, section 6.3). It numbers the
 * writes, and after a failover it retries unanswered writes under the same number, by which the nodes deduplicate them.
 * So an acknowledged write happens exactly once, and any other write at most once. Long answers resume after their last
 * message. `peer-search.ts` decides which connection it uses.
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
import { Outcome, RequestKind, type Reply } from '#core/envelope/frames.js';
import { needsLogin } from '#core/envelope/refusals.js';
import { OutgoingCalls } from '#core/envelope/outgoing-calls.js';
import { check, checkEqual, checkSameMembers } from '#core/invariants/checks.js';
import { byArrival, PendingCall } from './pending-call.js';
import { LinkHealth } from './link-health.js';
import { PeerSearch, type Connection } from './peer-search.js';
import { LostWrites } from './lost-writes.js';
import {
  backoffMs,
  hasTimeForRetry,
  isRejection,
  shouldRetry,
  shouldRetryWatch,
  shouldWaitForRoom,
  outcomeWithoutReply,
  provesQuorum,
  describeOpenFailure,
} from './retry-policy.js';
import { SESSION_RULES, type SessionRules } from './session-rules.js';
import {
  PING_ID,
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

export { SESSION_RULES, type SessionRules } from './session-rules.js';
export { ONCE, SESSION_DEFAULTS, type Settlement } from './session-types.js';

export type SearchView = Pick<
  PeerSearch,
  'link' | 'hasEverConnected' | 'openLinks' | 'rejection' | 'describeFailures'
>;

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
  readonly #search: PeerSearch;
  readonly #health: LinkHealth;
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
    const writeSession = new WriteSession(config.windowMax, config.sessionTimeoutMs, rules);
    this.#settlements = new Settlements({
      outgoing: this.#outgoing,
      writeSession,
      connectionStatus: () => this.connectionStatus,
      ports,
    });
    this.#calls = this.#settlements.unsettled;
    this.#health = new LinkHealth(this.#outgoing, this.#lostWrites);
    this.#search = new PeerSearch(config, config.addresses, ports, this.#health);
    this.#writeSession = writeSession;
    this.#queue = new SendQueue(config, this.#outgoing, this.#writeSession, this.#lostWrites);
  }

  /** Handles one event. `now` is the time in milliseconds, from any monotonic clock. */
  handle(event: SessionEvent, now: number): void {
    if (this.#phase.kind === 'closed' && event.type !== 'calls') return;
    this.#health.beforeEvent(now - this.#lastEventAt, now);
    this.#lastEventAt = now;

    this.#dispatch(event, now);

    if (now >= this.#earliestDeadline) this.#expireCalls(now);
    this.#advanceConnection(now);
    this.#settlements.deliver();
  }

  #dispatch(event: SessionEvent, now: number): void {
    switch (event.type) {
      case 'tick':
        this.#health.tick(now);
        this.#search.tick(now);
        break;
      case 'woke':
        this.#resetAfterIdle();
        break;
      case 'connect':
        this.#search.start();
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
      case 'link':
        if (event.id === this.#search.link?.id) this.#onLinkEvent(event.event, now);
        else this.#search.handle(event.id, event.event, now);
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
    const failures = this.#search.describeFailures();
    if (this.#search.link !== null)
      return `The connection is open.${failures === '' ? '' : ` Other attempts failed: ${failures}.`}`;
    return failures === '' ? 'There is no connection yet.' : `There is no connection: ${failures}.`;
  }

  get search(): SearchView {
    return this.#search;
  }

  /** Returns when the next `tick` is due at the latest, or Infinity if none is needed before the next event. */
  deadline(): number {
    if (this.#phase.kind === 'closed') return Infinity;
    return Math.min(
      this.#earliestDeadline,
      this.#sendOrChangeAt(),
      this.#search.dueAt,
      this.#health.dueAt,
      this.#phase.kind === 'closing' ? this.#phase.deadline : Infinity,
    );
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

    check('calls end with their connection', this.#search.link !== null || inFlight.length === 0);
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

  #sendOrChangeAt(): number {
    const { link, found } = this.#search;
    if (link === null) return Infinity;
    if (found !== null) return this.#health.changeAt(found, this.#calls);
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
      this.#search.start();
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

  #onLinkEvent(event: LinkEvent, now: number): void {
    switch (event.type) {
      case 'connected':
      case 'updated':
        this.#lostWrites.learn(event.welcome);
        this.#search.learn(event.welcome);
        break;
      case 'lost':
        this.#disconnect(event.reason, event.rejected);
        break;
      case 'replies':
        this.#receiveReplies(event.replies, now);
        break;
      case 'receiving':
        this.#health.onReceiving(now);
        this.#writeSession.onProgress(now);
        break;
    }
  }

  #advanceSearch(now: number): void {
    const search = this.#search;
    if (search.objection !== null) this.#disconnect(search.objection);
    const isAlone = search.link === null && this.#config.addresses.endpoints.length === 1;
    if (isAlone && search.rejection !== null) this.#onRejected(search.rejection);
    if (this.#phase.kind !== 'open' && this.#calls.size === 0) search.stop();

    search.advance(now);
    const { found } = search;
    if (found === null || now < this.#health.changeAt(found, this.#calls)) return;
    this.#changeTo(found, now);
    search.advance(now);
  }

  #changeTo(link: Connection, now: number): void {
    const { address, welcome } = link;
    this.#takeBackCalls(`the client has changed to a new connection to ${address}`);
    this.#search.change(link);
    this.#health.onConnected(link, now);
    this.#lostWrites.learn(welcome);
    this.#outgoing.connected(welcome);
    this.#writeSession.setIdleTimeout(welcome.sessionTimeoutMs);
    // All postponed calls are tried immediately.
    this.#queue.requeueDue(Infinity);
  }

  #disconnect(reason: string, rejected = false): void {
    this.#search.drop(reason, rejected);
    this.#takeBackCalls(reason);
  }

  /** Queues the calls in flight again, because their connection has ended. */
  #takeBackCalls(reason: string): void {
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
    this.#search.stop();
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
      this.#health.onReply(reply, now);
      if (isRejection(reply)) this.#search.onRejected();
      if (reply.id === PING_ID) continue;
      hasCallReply = true;
      const call = this.#outgoing.open.get(reply.id);
      if (call === undefined) continue;
      if (this.#leaveIfWritesAreLost(call, reply)) return;
      hasQuorum ||= provesQuorum(call, reply);
      this.#receiveReply(call, reply, now);
    }

    if (hasCallReply) this.#health.onCallReplies(hasQuorum, now);
    if (hasQuorum) this.#search.onCallSucceeded();
  }

  #leaveIfWritesAreLost(call: PendingCall, reply: Reply): boolean {
    if (reply.outcome !== Outcome.ok) return false;
    const loss = this.#lostWrites.record(call, reply, this.#search.link?.isLastResort === true);
    if (loss === null) return false;
    if (this.#lostWrites.isFound && !call.isSettled)
      this.#settlements.fail(call, 'refused', 'writes-lost', loss);
    this.#disconnect(loss);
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
      (!call.isUnsafeToRetry && shouldRetry(reply, this.#peerIsNode()));
    if (isRetryable) {
      this.#queue.postpone(call, this.#retryAt(call, now));
    } else if (shouldWaitForRoom(call, reply) && hasTimeForRetry(this.#config, call, reply, now)) {
      this.#queue.waitForRoom(call, this.#retryAt(call, now));
    } else if (reply.code === 'session-expired' && call.isWrite) {
      this.#onSessionExpired(call, reply);
    } else {
      this.#settlements.failWithReply(call, classifyFailure(call, reply), reply);
    }
  }

  /** A proxy reports the node id 0. */
  #peerIsNode(): boolean {
    return this.#search.link?.welcome.nodeId !== 0;
  }

  #retryAt({ attempts }: PendingCall, now: number): number {
    return now + backoffMs(this.#config, attempts - 1);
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
    } else if (shouldRetry(reply, this.#peerIsNode()) || shouldWaitForRoom(opening, reply)) {
      this.#writeSession.onOpenFailed(now + this.#config.retryMsMin);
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
  #resetAfterIdle(): void {
    this.#writeSession.forget(this.#writeSession.id);
    if (this.#outgoing.unanswered === 0) this.#disconnect('the connection was idle for too long');
  }

  /** Runs after each event: dials if needed, continues closing, and sends the queued requests and a due ping. */
  #advanceConnection(now: number): void {
    if (this.#writeSession.mayHaveExpired(now)) this.#resetAfterIdle();
    this.#advanceSearch(now);

    const { link, found } = this.#search;
    if (link !== null && found === null) this.#queue.send(now, this.#phase.kind === 'open');
    this.#advanceClosing(now);

    this.#health.pingIfDue(now);
    if (link !== null && this.#outgoing.batch.length > 0)
      this.#ports.send(link.id, this.#outgoing.takeBatch());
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
      if (this.#search.link === null || now >= phase.deadline) this.#finishClosing();
    }
  }

  /** Closes the session, unless a write has an unknown outcome: the caller needs the session to retry that write. */
  #closeSession(now: number): void {
    const { id, hasAbandoned } = this.#writeSession;
    if (this.#search.link === null || id === NO_SESSION || hasAbandoned) {
      this.#finishClosing();
      return;
    }

    this.#phase = { kind: 'closing', deadline: now + CLOSE_TIMEOUT_MS };
    this.#queue.sendSessionRequest('close', id, now);
  }

  #finishClosing(): void {
    if (this.#phase.kind === 'closed') return;
    this.#phase = { kind: 'closed' };
    this.#search.drop('the client was closed');
    this.#search.stop();
    this.#outgoing.takeAll();
    this.#settlements.deliver();
    this.#ports.closed();
  }
}
