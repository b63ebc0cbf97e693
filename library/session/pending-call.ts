/**
 * One call inside `ClientSession`, across all its attempts. It waits in the `SendQueue` until `startAttempt`, and is in
 * flight until `endAttempt`. A retry returns the call to the queue. The call is settled when its caller has the final
 * result. After a timeout or a cancellation, a settled call may still be in flight.
 */
import { NO_SESSION } from '#core/api/sessions.js';
import { Outcome, RequestKind, type Caller } from '#core/envelope/frames.js';
import { serverTimeoutMs } from '#core/envelope/timeouts.js';
import { loadPosition, type OutgoingCalls } from '#core/envelope/outgoing-calls.js';
import { FlowControlledCall } from './flow-controlled-call.js';
import { FIRST_SEQUENCE, NO_SEQUENCE, type NewCall, type RequestId } from './session-types.js';

/** The requests that the session makes for itself. */
export type SessionPurpose = 'open' | 'keep-alive' | 'close';

/** A committed revision, and the id and origin of its cluster. */
export interface KnownRevision {
  readonly cluster: string;
  readonly revision: number;
}

export class PendingCall extends FlowControlledCall {
  /** The id of the call between the program and `ClientSession`. This id is never sent to the server. */
  readonly callId: number;
  readonly kind: RequestKind;
  readonly caller: Caller | undefined;
  /** Whether the caller gave the request id, to retry a write or to send it `ONCE`. */
  readonly hasFixedRequestId: boolean;
  readonly failsIfReadOnly: boolean;
  /** For a retried write of another session: the lowest sequence number whose result that session still needs. */
  readonly lowestAwaited: number;
  /** `SendQueue` sets this time when it postpones the call. */
  retryAt = 0;
  /** What the client knew when the last attempt started (lost-writes.ts). `SendQueue` sets it. */
  knownRevision: KnownRevision | null = null;

  readonly method: number;
  readonly #payload: Uint8Array;
  readonly #minRevision: number;
  #session: number;
  #sequence: number;
  #attemptId: number | null = null;
  #attempts = 0;
  #sentAt = 0;
  #hadUnknownOutcome: boolean;
  #isSettled = false;

  /** `order` counts the calls as they arrive, so that retries keep their original order. */
  constructor(
    readonly purpose: 'call' | SessionPurpose,
    readonly order: number,
    request: Omit<NewCall, 'timeoutMs'>,
    readonly deadline: number,
  ) {
    super(request);
    const { requestId } = request;
    this.callId = request.callId;
    this.kind = request.kind;
    this.caller = request.caller;
    this.hasFixedRequestId = requestId !== null;
    this.failsIfReadOnly = request.failsIfReadOnly === true;
    this.lowestAwaited = requestId?.lowestAwaited ?? FIRST_SEQUENCE;
    this.method = request.method;
    this.#payload = request.payload;
    this.#minRevision = request.minRevision;
    this.#session = requestId?.session ?? NO_SESSION;
    this.#sequence = requestId?.sequence ?? NO_SEQUENCE;
    // A caller names a session to retry a write whose outcome it does not know.
    this.#hadUnknownOutcome = this.#session !== NO_SESSION;
  }

  get isWrite(): boolean {
    return this.kind === RequestKind.write;
  }

  get session(): number {
    return this.#session;
  }

  get sequence(): number {
    return this.#sequence;
  }

  /**
   * The id by which the nodes deduplicate a write. It is null for a read, and for a write without a sequence number.
   */
  get requestId(): RequestId | null {
    if (!this.isWrite || this.#sequence === NO_SEQUENCE) return null;
    return { session: this.#session, sequence: this.#sequence };
  }

  /** The id of the current attempt on the connection, or null if the call is not in flight. */
  get attemptId(): number | null {
    return this.#attemptId;
  }

  get attempts(): number {
    return this.#attempts;
  }

  /** When the last attempt started, in ms. */
  get sentAt(): number {
    return this.#sentAt;
  }

  get isSettled(): boolean {
    return this.#isSettled;
  }

  /** Whether this is a write that an attempt may have carried out, or may still carry out. */
  get mayBeApplied(): boolean {
    return this.isWrite && (this.#attemptId !== null || this.#hadUnknownOutcome);
  }

  /** The server cannot deduplicate a write without a session, so such a write must not be sent twice. */
  get isUnsafeToRetry(): boolean {
    return this.isWrite && this.hasFixedRequestId && this.#session === NO_SESSION;
  }

  setRequestId(session: number, sequence: number): void {
    this.#session = session;
    this.#sequence = sequence;
  }

  /** Adds a request to the connection's next batch. The server may forget the results below `lowestAwaited`. */
  startAttempt(outgoing: OutgoingCalls<PendingCall>, lowestAwaited: number, now: number): void {
    const request = {
      id: 0, // `outgoing` assigns it.
      kind: this.kind,
      method: this.method,
      session: this.#session,
      sequence: this.#sequence,
      lowestAwaited,
      // A watch has no time limit.
      timeoutMs: this.isWatch ? 0 : serverTimeoutMs(this.deadline - now),
      minRevision: this.#minRevision,
      payload: this.#payload,
      // A write gets no messages before its result.
      credit: this.isWrite ? 0 : this.resetCredit(),
      caller: this.caller,
      position: loadPosition(this.position),
    };
    this.#attempts += 1;
    this.#sentAt = now;
    this.#attemptId = outgoing.start(this, request, now);
  }

  /** Ends the attempt with the outcome in the server's result, or with `unknown` if the connection was lost. */
  endAttempt(outcome: Outcome): void {
    this.#attemptId = null;
    if (outcome === Outcome.unknown) this.#hadUnknownOutcome = true;
  }

  markSettled(): void {
    this.#isSettled = true;
  }
}

export const byArrival = (a: PendingCall, b: PendingCall): number => a.order - b.order;
