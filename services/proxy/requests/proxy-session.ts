/**
 * The session in which the proxy writes for etcd's clients, which have no session of their own (Raft dissertation,
 * section 6.3). Each of their writes gets a sequence number when it is first sent, and keeps it in every retry. The
 * nodes deduplicate by that number, so a write that is in flight when the leader dies is applied once.
 *
 * The session is opened for the first write, kept alive, and closed when the proxy stops. The dispatcher sends these
 * requests like any other. Times are milliseconds on the router's clock.
 */
import { NO_SESSION } from '#core/api/sessions.js';
import {
  emptyRequest,
  failure,
  Outcome,
  RequestKind,
  UNANSWERED_WRITES_MAX,
  type ErrorCode,
  type Reply,
  type Request,
} from '#core/envelope/frames.js';
import { check, checkEqual, checkSameMembers } from '#core/invariants/checks.js';
import type { PendingRequest } from './pending-request.js';

const FIRST_SEQUENCE = 1;
/** With three keep-alives in each timeout, one may be lost without harm. */
const KEEP_ALIVES_PER_TIMEOUT = 3;

/** What a write without a number does next. */
type Numbering =
  | { readonly next: 'send' | 'wait' }
  /** The caller must send `request`, which opens the session. The write waits. */
  | { readonly next: 'open'; readonly request: Request }
  | { readonly next: 'fail'; readonly reply: Reply };

const SEND: Numbering = { next: 'send' };
const WAIT: Numbering = { next: 'wait' };

export class ProxySession {
  #timeoutMs = 60_000;
  #id = NO_SESSION;
  #nextSequence = FIRST_SEQUENCE;
  /** The nodes may forget the answers below this number. */
  #lowestAwaited = FIRST_SEQUENCE;
  readonly #answeredEarly = new Set<number>();
  #isOpening = false;
  /** The last attempt to open the session, if it has failed. */
  #failedOpening: { readonly order: number; readonly reply: Reply } | null = null;
  #lastRequestId = 0;
  /** When a write or a keep-alive was last sent, and when the newest successful one was. */
  #usedAt = 0;
  #aliveAt = 0;

  /** When `takeDueRequest` has a keep-alive. */
  get keepAliveAt(): number {
    if (this.#id === NO_SESSION) return Infinity;
    return this.#usedAt + this.#timeoutMs / KEEP_ALIVES_PER_TIMEOUT;
  }

  /** Sets how long an idle session lives. It ignores 0, which means that the node did not say. */
  setTimeout(ms: number): void {
    if (ms > 0) this.#timeoutMs = ms;
  }

  /** Gives a write its session and sequence number, if it needs them and can have them now. */
  number(pending: PendingRequest, now: number): Numbering {
    const { request, order } = pending;
    const needsNumber = request.kind === RequestKind.write && request.inProxySession === true;
    if (!needsNumber || request.session !== NO_SESSION) return SEND;
    // A write in a session that may have expired would have an unknown outcome if its connection broke.
    if (now - this.#aliveAt > (this.#timeoutMs * 2) / KEEP_ALIVES_PER_TIMEOUT) this.forget();
    if (this.#id === NO_SESSION) return this.#open(request, order);
    if (this.#nextSequence - this.#lowestAwaited >= UNANSWERED_WRITES_MAX) return WAIT;
    const sequence = this.#nextSequence++;
    pending.request = {
      ...request,
      session: this.#id,
      sequence,
      lowestAwaited: this.#lowestAwaited,
    };
    this.#usedAt = now;
    return SEND;
  }

  /**
   * Removes the sequence number from a write that a node has refused because the session has expired. Returns true if
   * the write may be sent again in a new session, which is safe only if no attempt can have been applied.
   */
  tryRenumber(pending: PendingRequest, { outcome, code }: Reply): boolean {
    const { request, mayHaveHappened } = pending;
    if (code !== 'session-expired' || request.inProxySession !== true) return false;
    if (request.session === this.#id) this.forget();
    if (request.kind !== RequestKind.write || mayHaveHappened || outcome !== Outcome.refused)
      return false;
    pending.request = { ...request, session: NO_SESSION, sequence: 0 };
    return true;
  }

  /** Records the result of a request in this session. */
  recordResult({ request, order, sentAt }: PendingRequest, reply: Reply): void {
    const isOk = reply.outcome === Outcome.ok;
    if (request.kind === RequestKind.openSession) {
      this.#isOpening = false;
      this.#failedOpening = isOk ? null : { order, reply };
      if (isOk) this.#begin(reply.session, sentAt);
    } else if (request.session === this.#id && request.session !== NO_SESSION) {
      if (isOk) this.#aliveAt = Math.max(this.#aliveAt, sentAt);
      if (request.kind === RequestKind.write) this.#releaseNumber(request.sequence);
    }
  }

  /**
   * Returns a keep-alive if one is due. When the proxy stops and all writes are answered, it returns the session's end.
   */
  takeDueRequest(isStopping: boolean, now: number): Request | null {
    if (this.#id === NO_SESSION) return null;
    if (isStopping && this.#lowestAwaited === this.#nextSequence) {
      const request = this.#createRequest(RequestKind.closeSession);
      this.forget();
      return request;
    }
    if (now < this.keepAliveAt) return null;
    this.#usedAt = now;
    return this.#createRequest(RequestKind.keepAlive);
  }

  /** The next write opens a new session. The old session expires, if it still exists. */
  forget(): void {
    this.#id = NO_SESSION;
  }

  checkInvariants(unsettled: readonly PendingRequest[]): void {
    const own = unsettled
      .map(({ request }) => request)
      .filter((request) => request.inProxySession === true);
    const openings = own.filter(({ kind }) => kind === RequestKind.openSession);
    checkEqual("one request opens the proxy's session", openings.length, this.#isOpening ? 1 : 0);
    if (this.#id === NO_SESSION) return;

    const writes = own.filter(
      ({ kind, session }) => kind === RequestKind.write && session === this.#id,
    );
    const used = [...writes.map(({ sequence }) => sequence), ...this.#answeredEarly];
    const length = this.#nextSequence - this.#lowestAwaited;
    const numbers = Array.from({ length }, (_, at) => this.#lowestAwaited + at);
    checkSameMembers("each number in the proxy's window is awaited or answered", used, numbers);
    check('the window begins at an awaited write', !this.#answeredEarly.has(this.#lowestAwaited));
  }

  #open({ id }: Request, order: number): Numbering {
    // A write that arrived after the failed attempt gets an attempt of its own.
    if (this.#failedOpening !== null && order < this.#failedOpening.order) {
      const { outcome, code, message } = this.#failedOpening.reply;
      const text =
        outcome === Outcome.unknown
          ? 'no session could be opened in time; nothing happened: try again'
          : message;
      return { next: 'fail', reply: failure(id, Outcome.notDone, code as ErrorCode, text) };
    }
    if (this.#isOpening) return WAIT;
    this.#isOpening = true;
    return { next: 'open', request: this.#createRequest(RequestKind.openSession) };
  }

  #begin(id: number, requestedAt: number): void {
    this.#id = id;
    this.#nextSequence = this.#lowestAwaited = FIRST_SEQUENCE;
    this.#answeredEarly.clear();
    this.#usedAt = this.#aliveAt = requestedAt;
  }

  /** Nobody but the router retries in this session. So a number is free after any result, also an unknown one. */
  #releaseNumber(sequence: number): void {
    if (sequence !== this.#lowestAwaited) {
      this.#answeredEarly.add(sequence);
      return;
    }
    do this.#lowestAwaited += 1;
    while (this.#answeredEarly.delete(this.#lowestAwaited));
  }

  #createRequest(kind: RequestKind): Request {
    return {
      ...emptyRequest(++this.#lastRequestId, kind),
      session: this.#id,
      inProxySession: true,
    };
  }
}
