/**
 * Holds the calls of `ClientSession` that are not in flight, and decides the order in which they are sent.
 * Renewals of leases go first, because a lock depends on them, and then retries.
 * New writes follow as soon as a session is open and gives them sequence numbers. Reads come last.
 * The queue also sends the requests that open, keep alive and close the session.
 */
import { NO_SESSION } from '#core/api/sessions.js';
import { METHODS } from '#core/api/methods.js';
import { NO_BYTES, RequestKind } from '#core/envelope/frames.js';
import type { OutgoingCalls } from '#core/envelope/outgoing-calls.js';
import { check, checkEqual } from '#core/invariants/checks.js';
import type { LostWrites } from './lost-writes.js';
import { byArrival, PendingCall, type SessionPurpose } from './pending-call.js';
import { NO_SEQUENCE, type SessionConfig } from './session-types.js';
import type { WriteSession } from './write-session.js';

/** Cancelled calls stay in the queue until their payloads and their overhead exceed this size. */
const CANCELLED_BYTES_MAX = 4 * 1024 * 1024;
const CALL_OVERHEAD_BYTES = 1024;
/**
 * New writes use only this part of the server's byte limit, so reads and keep-alives pass while writes are throttled.
 */
const WRITE_BYTES_FRACTION = 15 / 16;
/** This part of the server's limit on requests is for renewals. On a slow line, no other call may end for long. */
const RENEWAL_REQUESTS_FRACTION = 1 / 128;

const SESSION_REQUEST_KINDS = {
  open: RequestKind.openSession,
  'keep-alive': RequestKind.keepAlive,
  close: RequestKind.closeSession,
} as const;

export const isRenewal = ({ method }: PendingCall): boolean =>
  method === METHODS.LeaseKeepAlive.number;

export class SendQueue {
  readonly #timeoutMs: number;
  readonly #outgoing: OutgoingCalls<PendingCall>;
  readonly #session: WriteSession;
  readonly #lostWrites: LostWrites;
  #lastOrder = 0;
  #cancelledBytes = 0;
  /** New writes wait until this time, because the server had no room for an earlier write. */
  #writesResumeAt = -Infinity;
  #renewals: PendingCall[] = [];
  /** Calls that were sent before, or whose request id the caller supplied; in order of arrival. */
  #retries: PendingCall[] = [];
  /** New writes, which wait for a session and a sequence number. */
  #writes: PendingCall[] = [];
  /** Reads, which wait only for the flow control of the connection. */
  #reads: PendingCall[] = [];
  /** Calls that must not be sent before their `retryAt`. */
  #postponed: PendingCall[] = [];

  constructor(
    { timeoutMs }: SessionConfig,
    outgoing: OutgoingCalls<PendingCall>,
    session: WriteSession,
    lostWrites: LostWrites,
  ) {
    this.#timeoutMs = timeoutMs;
    this.#outgoing = outgoing;
    this.#session = session;
    this.#lostWrites = lostWrites;
  }

  get writes(): readonly PendingCall[] {
    return this.#writes;
  }

  /** Returns the next arrival number, by which retries are sorted. */
  nextOrder(): number {
    this.#lastOrder += 1;
    return this.#lastOrder;
  }

  add(call: PendingCall): void {
    if (call.hasFixedRequestId) this.#retries.push(call);
    else if (call.isWrite) this.#writes.push(call);
    else if (isRenewal(call)) this.#renewals.push(call);
    else this.#reads.push(call);
  }

  resend(calls: readonly PendingCall[]): void {
    if (calls.length === 0) return;
    for (const call of calls) (isRenewal(call) ? this.#renewals : this.#retries).push(call);
    this.#retries.sort(byArrival);
  }

  /** Queues a write again, which then gets a new sequence number. */
  renumber(call: PendingCall): void {
    call.setRequestId(NO_SESSION, NO_SEQUENCE);
    this.#writes.push(call);
    this.#writes.sort(byArrival);
  }

  postpone(call: PendingCall, retryAt: number): void {
    call.retryAt = retryAt;
    this.#postponed.push(call);
  }

  /** Postpones a call for which the server had no room. */
  waitForRoom(call: PendingCall, retryAt: number): void {
    this.postpone(call, retryAt);
    if (!call.isWrite) return;
    this.#writesResumeAt = Math.max(this.#writesResumeAt, retryAt);
  }

  requeueDue(now: number): void {
    const due = this.#postponed.filter((call) => call.retryAt <= now);
    if (due.length === 0) return;
    this.#postponed = this.#postponed.filter((call) => call.retryAt > now);
    this.resend(due.filter(isPending));
  }

  /** Sends as many calls as the limits allow. With `wantsKeepAlive`, it also sends a keep-alive if one is due. */
  send(now: number, wantsKeepAlive: boolean): void {
    if (this.#postponed.length > 0) this.requeueDue(now);
    const send = (call: PendingCall): boolean => this.#trySend(call, now);
    if (this.#renewals.length > 0) this.#renewals = drain(this.#renewals, send);
    if (this.#retries.length > 0) this.#retries = drain(this.#retries, send);
    if (this.#retries.length === 0) {
      if (this.#writes.length > 0 && now >= this.#writesResumeAt) {
        this.#writes = drain(
          this.#writes,
          (call) => this.#tryAssignSequence(call, now) && send(call),
        );
      }
      if (this.#reads.length > 0) this.#reads = drain(this.#reads, send);
    }
    const session = this.#session;
    // A keep-alive has no payload (0 bytes), but it counts towards the limit of requests in flight.
    if (!wantsKeepAlive || now < session.keepAliveAt() || !this.#outgoing.hasRoom(0)) return;
    session.onKeepAliveSent(this.sendSessionRequest('keep-alive', session.id, now), now);
  }

  /** Returns the next time at which `send` has something to do, or Infinity. */
  nextSendAt(now: number, wantsKeepAlive: boolean): number {
    let next = now < this.#writesResumeAt ? this.#writesResumeAt : Infinity;
    for (const call of this.#postponed) if (!call.isSettled) next = Math.min(next, call.retryAt);
    if (!this.#outgoing.hasRoom(0)) return next;
    if (this.#writes.length > 0) next = Math.min(next, this.#session.openRetryAt(now));
    return wantsKeepAlive ? Math.min(next, this.#session.keepAliveAt()) : next;
  }

  sendSessionRequest(
    purpose: SessionPurpose,
    session: number,
    now: number,
    deadline = now + this.#timeoutMs,
  ): PendingCall {
    const request = {
      callId: 0, // It is not used, because no caller waits for the result.
      kind: SESSION_REQUEST_KINDS[purpose],
      method: 0,
      payload: NO_BYTES,
      // A session belongs to its user.
      caller: this.#session.caller,
      minRevision: 0,
      requestId: null,
    };
    const call = new PendingCall(purpose, this.nextOrder(), request, deadline);
    call.setRequestId(session, NO_SEQUENCE);
    call.startAttempt(this.#outgoing, /* lowestAwaited */ 0, now);
    return call;
  }

  /** Counts a cancelled call. Such calls are removed in batches, because each removal scans the whole queue. */
  onCancelled(call: PendingCall): void {
    this.#cancelledBytes += CALL_OVERHEAD_BYTES + call.bytes;
    if (this.#cancelledBytes > CANCELLED_BYTES_MAX) this.dropSettled();
  }

  dropSettled(): void {
    this.#cancelledBytes = 0;
    this.#renewals = this.#renewals.filter(isPending);
    this.#retries = this.#retries.filter(isPending);
    this.#writes = this.#writes.filter(isPending);
    this.#reads = this.#reads.filter(isPending);
    this.#postponed = this.#postponed.filter(isPending);
  }

  /** All calls that wait and are not settled. */
  get pendingCalls(): PendingCall[] {
    return this.#renewals
      .concat(this.#retries, this.#writes, this.#reads, this.#postponed)
      .filter(isPending);
  }

  checkInvariants(): void {
    for (const { attemptId } of this.pendingCalls)
      checkEqual('a queued call has no attempt', attemptId, null);
    for (const { sequence } of this.#writes)
      checkEqual('a write gets its number when it leaves', sequence, NO_SEQUENCE);
    for (const line of [this.#retries, this.#writes]) {
      const isOrdered = line.every(({ order }, at) => order > (line[at - 1]?.order ?? 0));
      check('writes and retries wait in the order of their arrival', isOrdered);
    }
  }

  /** Gives a new write its number in the open session. If no session is open, asks for a session and returns false. */
  #tryAssignSequence(call: PendingCall, now: number): boolean {
    const session = this.#session;
    session.caller = call.caller;
    if (session.id !== NO_SESSION)
      return this.#hasRoom(call, WRITE_BYTES_FRACTION) && session.assignSequence(call);
    if (session.needsOpening(now) && this.#outgoing.hasRoom(0)) {
      // The waiting writes fail if the open request fails, so that request gets the latest of their deadlines.
      const deadline = this.#writes.reduce(
        (latest, write) => Math.max(latest, write.deadline),
        now + this.#timeoutMs,
      );
      session.onOpenSent(this.sendSessionRequest('open', NO_SESSION, now, deadline));
    }
    return false;
  }

  #hasRoom(call: PendingCall, bytesFraction = 1): boolean {
    return (
      this.#outgoing.hasRoom(call.bytes, bytesFraction) &&
      (isRenewal(call) || this.#outgoing.leavesFree(RENEWAL_REQUESTS_FRACTION))
    );
  }

  #trySend(call: PendingCall, now: number): boolean {
    if (!this.#hasRoom(call)) return false;
    call.knownRevision = this.#lostWrites.known;
    call.startAttempt(this.#outgoing, this.#session.lowestAwaited(call), now);
    if (call.isWrite) this.#session.onWriteSent(now);
    return true;
  }
}

/** Calls `send` from the front until it returns false, and returns the calls that are left. Drops settled calls. */
function drain(calls: PendingCall[], send: (call: PendingCall) => boolean): PendingCall[] {
  let drainedCount = 0;
  for (const call of calls) {
    if (!call.isSettled && !send(call)) break;
    drainedCount += 1;
  }
  if (drainedCount === 0) return calls;
  return drainedCount === calls.length ? [] : calls.slice(drainedCount);
}

function isPending(call: PendingCall): boolean {
  return !call.isSettled;
}
