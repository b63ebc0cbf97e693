/**
 * Tracks for `ClientSession` its session in the replicated state (Raft dissertation, section 6.3) and the sequence
 * numbers of its writes, by which the nodes deduplicate retries. The session is opened for the first write, kept alive,
 * and forgotten when it has expired. The window is the range of sequence numbers whose answers the server must keep.
 */
import { Outcome, RequestKind, type Caller, type Reply } from '../../../core/session/frames.js';
import type { PendingCall } from './pending-call.js';
import type { SessionRules } from './session-rules.js';

/** With three keep-alives in each timeout, one may be lost without harm. */
const KEEP_ALIVES_PER_TIMEOUT = 3;

export class WriteSession {
  readonly #windowMax: number;
  readonly #rules: SessionRules;
  /** The id of the open session; 0 before the first write, and after the session has expired. */
  id = 0;
  #nextSequence = 1;
  /** No answer below this sequence number is needed any more. It never exceeds `#nextSequence`. */
  #lowestAwaited = 1;
  /** The sequence numbers of the writes that have no answer yet. */
  #awaited = new Set<number>();
  /**
   * Writes that were given up with an unknown outcome. The server keeps their answers, so that the caller can repeat
   * them, until half of the window is in use.
   */
  #abandoned = new Set<number>();
  /** The caller of the last write. A session belongs to its user, so its own requests are sent for the same one. */
  caller: Caller | undefined = undefined;
  /** The session's own requests that are in flight. */
  #openRequest: PendingCall | null = null;
  #keepAlive: PendingCall | null = null;
  /** No session is requested before this time. */
  #openAt = 0;
  /** How long an idle session lives on the server. */
  #timeoutMs: number;
  /** When a write or a keep-alive was last sent. */
  #lastActivity = 0;
  /** When the session was last known to be alive: the time at which its newest successful request was sent. */
  #aliveAt = 0;

  /** `windowMax` is how many sequence numbers the newest write may be ahead of the oldest unanswered one. */
  constructor(windowMax: number, timeoutMs: number, rules: SessionRules) {
    this.#rules = rules;
    this.#windowMax = windowMax;
    this.#timeoutMs = timeoutMs;
  }

  get hasAbandoned(): boolean {
    return this.#abandoned.size > 0;
  }

  /** Sets how long an idle session lives on the server. It ignores 0, which means that the server did not say. */
  setIdleTimeout(timeoutMs: number): void {
    if (timeoutMs > 0) this.#timeoutMs = timeoutMs;
  }

  needsOpening(now: number): boolean {
    return this.id === 0 && this.#openRequest === null && now >= this.#openAt;
  }

  /** When `needsOpening` may become true; Infinity if it is true now, or only after an answer. */
  openingAt(now: number): number {
    return this.id === 0 && this.#openRequest === null && now < this.#openAt
      ? this.#openAt
      : Infinity;
  }

  onOpenSent(call: PendingCall): void {
    this.#openRequest = call;
  }

  onKeepAliveSent(call: PendingCall, now: number): void {
    this.#keepAlive = call;
    this.#lastActivity = now;
  }

  onWriteSent(now: number): void {
    this.#lastActivity = now;
  }

  /** Records that the server did not open a session. No session is requested before `retryAt`. */
  onOpenFailed(retryAt = this.#openAt): void {
    this.#openRequest = null;
    this.#openAt = retryAt;
  }

  onOpened(session: number, openRequest: PendingCall): void {
    this.#openRequest = null;
    this.id = session;
    this.#nextSequence = 1;
    this.#lowestAwaited = 1;
    this.#awaited = new Set();
    this.#abandoned = new Set();
    this.#lastActivity = openRequest.sentAt;
    this.#aliveAt = openRequest.sentAt;
  }

  /** Whether the open session has been silent for so long that it may have expired. */
  mayHaveExpired(now: number): boolean {
    return this.id !== 0 && !this.#rules.outlivesSilence(now - this.#aliveAt, this.#timeoutMs);
  }

  /** Forgets an open or keep-alive request whose connection was lost. A session that it has opened just expires. */
  drop(call: PendingCall): void {
    if (this.#openRequest === call) this.#openRequest = null;
    if (this.#keepAlive === call) this.#keepAlive = null;
  }

  onKeepAliveReply(call: PendingCall, reply: Reply, now: number): void {
    this.#keepAlive = null;
    if (reply.code === 'session-expired') this.forget(call.session);
    else if (reply.outcome === Outcome.ok) this.#recordAlive(call);
    // The next keep-alive is due 1/3 of the timeout after the last activity, so this retries after 1/3 - 1/4 = 1/12.
    else this.#lastActivity = now - this.#timeoutMs / 4;
  }

  /** Returns when the next keep-alive is due, or Infinity if there is no session or one is in flight. */
  keepAliveAt(): number {
    const isNeeded = this.id !== 0 && this.#keepAlive === null;
    return isNeeded ? this.#lastActivity + this.#timeoutMs / KEEP_ALIVES_PER_TIMEOUT : Infinity;
  }

  forget(session: number): void {
    if (this.id === session) this.id = 0;
  }

  /** Gives a new write its number. Returns false if there is no session, or if its window is full. */
  assignSequence(call: PendingCall): boolean {
    if (this.id === 0 || this.#nextSequence - this.#lowestAwaited >= this.#windowMax) return false;
    call.session = this.id;
    call.sequence = this.#nextSequence;
    this.#nextSequence += 1;
    this.#awaited.add(call.sequence);
    this.#advanceWindow();
    return true;
  }

  /** The lower end of the window to send with a write; 0 for a read. A write of another session brings its own. */
  lowestAwaited(call: PendingCall): number {
    if (call.kind !== RequestKind.write) return 0;
    const lowest = call.session === this.id ? this.#lowestAwaited : call.lowestAwaited;
    return this.#rules.confirms(lowest, call.sequence);
  }

  /** Frees the number of a write that was answered or never sent. A success also proves that the session was alive. */
  release(call: PendingCall, succeeded: boolean): void {
    if (call.sequence === 0 || call.session !== this.id) return;
    if (succeeded) this.#recordAlive(call);
    this.#awaited.delete(call.sequence);
    this.#abandoned.delete(call.sequence);
    this.#advanceWindow();
  }

  /** The outcome of the write stays unknown, and the caller may repeat it. */
  abandon(call: PendingCall): void {
    if (call.session !== this.id || !this.#awaited.delete(call.sequence)) return;
    this.#abandoned.add(call.sequence);
    this.#advanceWindow();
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
