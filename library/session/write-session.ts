/**
 * Tracks the client's session on the server (Raft dissertation, section 6.3) and the sequence numbers of its writes, by
 * which the nodes deduplicate retries. The session is opened for the first write, kept alive, and forgotten when it has
 * expired. The window is the range of sequence numbers whose answers the server must keep.
 */
import { NO_SESSION } from '#core/api/sessions.js';
import { Outcome, type Caller, type Reply } from '#core/envelope/frames.js';
import { check, checkEqual, checkSameMembers } from '#core/invariants/checks.js';
import type { PendingCall } from './pending-call.js';
import type { SessionRules } from './session-rules.js';
import { FIRST_SEQUENCE, NO_SEQUENCE } from './session-types.js';

/** With three keep-alives in each timeout, one may be lost without harm. */
const KEEP_ALIVES_PER_TIMEOUT = 3;
/** Together with the wait for the second link, this is below the shortest `LOGIN_TIMEOUT`. */
const LOGIN_USE_MS = 250;

export class WriteSession {
  readonly #windowMax: number;
  readonly #rules: SessionRules;
  /** The id of the session. It is `NO_SESSION` before the first write, and after the session has expired. */
  id = NO_SESSION;
  #nextSequence = FIRST_SEQUENCE;
  /** No answer below this sequence number is needed any more. This number never exceeds `#nextSequence`. */
  #lowestAwaited = FIRST_SEQUENCE;
  /** The sequence numbers of the writes that have no answer yet. */
  #awaited = new Set<number>();
  /**
   * Writes that were given up with an unknown outcome. The server keeps their answers, so that the caller can retry the
   * writes, until half of the window is in use.
   */
  #abandoned = new Set<number>();
  /** The user of the last write. The requests that open, keep alive and close the session are sent as this user. */
  caller: Caller | undefined = undefined;
  /** The session's own requests that are in flight. */
  #openRequest: PendingCall | null = null;
  #keepAliveRequest: PendingCall | null = null;
  /** No session is requested before this time. */
  #earliestOpenAt = 0;
  #idleTimeoutMs: number;
  /** When a write or a keep-alive was last sent. */
  #lastSentAt = 0;
  /** When the session was last known to be alive: the time at which its newest successful request was sent. */
  #aliveAt = 0;

  /** `windowMax` is how many sequence numbers the newest write may be ahead of the oldest unanswered one. */
  constructor(windowMax: number, timeoutMs: number, rules: SessionRules) {
    this.#rules = rules;
    this.#windowMax = windowMax;
    this.#idleTimeoutMs = timeoutMs;
  }

  get hasAbandoned(): boolean {
    return this.#abandoned.size > 0;
  }

  /** Sets how long an idle session lives on the server. It ignores 0, which means that the server did not say. */
  setIdleTimeout(timeoutMs: number): void {
    if (timeoutMs > 0) this.#idleTimeoutMs = timeoutMs;
  }

  needsOpening(now: number): boolean {
    return this.id === NO_SESSION && this.#openRequest === null && now >= this.#earliestOpenAt;
  }

  /** Returns when the backoff after a failed open request ends, or Infinity if there is no such backoff. */
  openRetryAt(now: number): number {
    const isBackingOff = now < this.#earliestOpenAt && this.needsOpening(this.#earliestOpenAt);
    return isBackingOff ? this.#earliestOpenAt : Infinity;
  }

  onOpenSent(call: PendingCall): void {
    this.#openRequest = call;
  }

  onKeepAliveSent(call: PendingCall, now: number): void {
    this.#keepAliveRequest = call;
    this.#lastSentAt = now;
  }

  onWriteSent(now: number): void {
    this.#lastSentAt = now;
  }

  /**
   * A slow transfer has advanced. The server sees the token of a write only when its last byte has arrived, and the
   * client does not know how long an unused login lasts. So a keep-alive, which has the same token, is due at once.
   */
  onProgress(now: number): void {
    // Without an open write, the token may be one that the client has replaced.
    const needsLogin = this.#awaited.size > 0 && this.caller?.token !== undefined;
    if (needsLogin && now >= this.#lastSentAt + LOGIN_USE_MS) this.#lastSentAt = -Infinity;
  }

  /** Records that the server did not open a session. No session is requested before `retryAt`. */
  onOpenFailed(retryAt = this.#earliestOpenAt): void {
    this.#openRequest = null;
    this.#earliestOpenAt = retryAt;
  }

  onOpened(session: number, openRequest: PendingCall): void {
    this.#openRequest = null;
    this.id = session;
    this.#nextSequence = FIRST_SEQUENCE;
    this.#lowestAwaited = FIRST_SEQUENCE;
    this.#awaited = new Set();
    this.#abandoned = new Set();
    this.#lastSentAt = openRequest.sentAt;
    this.#aliveAt = openRequest.sentAt;
  }

  /** Whether the open session has been silent for so long that it may have expired. */
  mayHaveExpired(now: number): boolean {
    return (
      this.id !== NO_SESSION &&
      !this.#rules.outlivesSilence(now - this.#aliveAt, this.#idleTimeoutMs)
    );
  }

  /**
   * Forgets an open or keep-alive request whose connection was lost. A session that the request has opened just
   * expires.
   */
  drop(call: PendingCall): void {
    if (this.#openRequest === call) this.#openRequest = null;
    if (this.#keepAliveRequest === call) this.#keepAliveRequest = null;
  }

  onKeepAliveReply(call: PendingCall, reply: Reply, now: number): void {
    this.#keepAliveRequest = null;
    if (reply.code === 'session-expired') this.forget(call.session);
    else if (reply.outcome === Outcome.ok) this.#recordAlive(call);
    // After a failure, backdate the last send, so that the retry is due after 1/3 - 1/4 = 1/12 of the timeout.
    else this.#lastSentAt = now - this.#idleTimeoutMs / 4;
  }

  /** Returns when the next keep-alive is due, or Infinity if there is no session or a keep-alive is in flight. */
  keepAliveAt(): number {
    const isNeeded = this.id !== NO_SESSION && this.#keepAliveRequest === null;
    return isNeeded ? this.#lastSentAt + this.#idleTimeoutMs / KEEP_ALIVES_PER_TIMEOUT : Infinity;
  }

  forget(session: number): void {
    if (this.id === session) this.id = NO_SESSION;
  }

  /** Gives a new write its number. Returns false if there is no session, or if its window is full. */
  assignSequence(call: PendingCall): boolean {
    if (this.id === NO_SESSION || this.#nextSequence - this.#lowestAwaited >= this.#windowMax)
      return false;
    call.setRequestId(this.id, this.#nextSequence);
    this.#nextSequence += 1;
    this.#awaited.add(call.sequence);
    this.#advanceWindow();
    return true;
  }

  /**
   * The lower end of the window to send with a write; 0 for a read. A write of another session brings its own value.
   * The client has all answers below this number, so the server may forget them.
   */
  lowestAwaited(call: PendingCall): number {
    if (!call.isWrite) return 0;
    return call.session === this.id ? this.#lowestAwaited : call.lowestAwaited;
  }

  /** Frees the number of a write that was answered or never sent. A success also proves that the session was alive. */
  release(call: PendingCall, succeeded: boolean): void {
    if (call.sequence === NO_SEQUENCE || call.session !== this.id) return;
    if (succeeded) this.#recordAlive(call);
    this.#awaited.delete(call.sequence);
    this.#abandoned.delete(call.sequence);
    this.#advanceWindow();
  }

  /**
   * Stops waiting for a write with an unknown outcome. The write stays in the window, so that the caller can retry it.
   */
  abandon(call: PendingCall): void {
    if (call.session !== this.id || !this.#awaited.delete(call.sequence)) return;
    this.#abandoned.add(call.sequence);
    this.#advanceWindow();
  }

  checkInvariants(unsettled: readonly PendingCall[], inFlight: readonly PendingCall[]): void {
    const known = [this.#openRequest, this.#keepAliveRequest].filter((call) => call !== null);
    const sent = inFlight.filter(({ purpose }) => purpose === 'open' || purpose === 'keep-alive');
    checkSameMembers('a session knows its own requests in flight', known, sent);
    if (this.id === NO_SESSION) return;

    const kept = [...this.#awaited, ...this.#abandoned];
    const lowest = Math.min(this.#nextSequence, ...kept);
    checkEqual('the window begins at the oldest needed answer', this.#lowestAwaited, lowest);
    check('the window of a session is limited', this.#nextSequence <= lowest + this.#windowMax);

    // Without this rule, a write leaves its number behind. The tests that break it must see the duplicate write.
    if (!this.#rules.keepsNumberWhenResent()) return;
    const own = unsettled.filter(({ session }) => session === this.id);
    const numbers = new Set(own.map(({ sequence }) => sequence));
    for (const sequence of this.#awaited)
      check('a session awaits only unsettled writes', numbers.has(sequence));
  }

  /** A request of the session succeeded, so the session was alive when the request was sent. */
  #recordAlive({ session, sentAt }: PendingCall): void {
    if (session === this.id && sentAt > this.#aliveAt) this.#aliveAt = sentAt;
  }

  /** Moves the lower end of the window past all writes whose answers are not needed any more. */
  #advanceWindow(): void {
    while (this.#lowestAwaited < this.#nextSequence && !this.#awaited.has(this.#lowestAwaited)) {
      if (this.#abandoned.has(this.#lowestAwaited)) {
        if (this.#nextSequence - this.#lowestAwaited < this.#windowMax / 2) return;
        this.#abandoned.delete(this.#lowestAwaited);
      }
      this.#lowestAwaited += 1;
    }
  }
}
