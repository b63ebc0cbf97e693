/**
 * Keeps the calls of a `ClientSession` until they end. It words their results, and says whether the server must keep an
 * answer.
 */
import { restateAsUnknown } from '#core/api/messages.js';
import { IdMap } from '#core/collections/id-map.js';
import { Outcome, type Reply } from '#core/envelope/frames.js';
import { hidesEarlierAttempt } from '#core/envelope/refusals.js';
import type { OutgoingCalls } from '#core/envelope/outgoing-calls.js';
import { checkEqual } from '#core/invariants/checks.js';
import type { PendingCall } from './pending-call.js';
import { describeGivingUp, outcomeWithoutReply, type FailureOutcome } from './retry-policy.js';
import type { SessionPorts, Settlement } from './session-types.js';
import type { WriteSession } from './write-session.js';

export const MESSAGE_MISSING = 'a part of the answer is missing; try again';

export type UnsettledCalls = Pick<IdMap<PendingCall>, 'get' | 'size' | 'values'>;

interface Dependencies {
  readonly outgoing: Pick<OutgoingCalls<PendingCall>, 'cancel'>;
  readonly writeSession: Pick<WriteSession, 'release' | 'abandon'>;
  readonly connectionStatus: () => string;
  readonly ports: Pick<SessionPorts, 'settle'>;
}

export class Settlements {
  readonly #session: Dependencies;
  readonly #unsettled = new IdMap<PendingCall>();
  /** Results are delivered at the end of each event, because a caller may immediately make a new call. */
  #undelivered: [number, Settlement][] = [];

  constructor(session: Dependencies) {
    this.#session = session;
  }

  get unsettled(): UnsettledCalls {
    return this.#unsettled;
  }

  add(call: PendingCall): void {
    this.#unsettled.set(call.callId, call);
  }

  checkInvariants(): void {
    checkEqual('results are delivered in the event that made them', this.#undelivered.length, 0);
  }

  succeed(call: PendingCall, reply: Reply): void {
    const messages = call.messagesBefore(reply);
    if (messages === null) {
      this.fail(call, 'not-done', 'malformed', MESSAGE_MISSING);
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
    this.#session.writeSession.release(call, /* succeeded */ true);
  }

  fail(call: PendingCall, outcome: FailureOutcome, code: string, message: string): void {
    const unknown = outcome === 'unknown';
    this.#settle(call, { outcome, code, message, requestId: unknown ? call.requestId : null });
    // `abandon` makes the server keep the answer for a retry.
    if (unknown) this.#session.writeSession.abandon(call);
    else this.#session.writeSession.release(call, /* succeeded */ false);
  }

  /** The message of a reply describes only the last attempt, while `outcome` describes all of them. */
  failWithReply(call: PendingCall, outcome: FailureOutcome, reply: Reply): void {
    const becameUnknown = outcome === 'unknown' && reply.outcome !== Outcome.unknown;
    this.fail(call, outcome, reply.code, becameUnknown ? restateAsUnknown(reply) : reply.message);
  }

  /** Settles a call without an answer: "unknown" for a write that was sent, else "not done". */
  giveUp(call: PendingCall, code: string, reason: string): void {
    const outcome = outcomeWithoutReply(call);

    // The server knows the timeout, and itself ends a request that still waits then. It needs a cancellation only if
    // the call has `begun` to receive messages, or if the caller cancels early.
    const needsCancellation = call.begun || code === 'cancelled';
    if (needsCancellation && call.attemptId !== null) this.#session.outgoing.cancel(call.attemptId);

    const status =
      code === 'closed' ? 'That needs a new client.' : this.#session.connectionStatus();
    this.fail(call, outcome, code, describeGivingUp(call, reason, status));
  }

  deliver(): void {
    while (this.#undelivered.length > 0) {
      const settlements = this.#undelivered;
      this.#undelivered = [];
      for (const [callId, settlement] of settlements)
        this.#session.ports.settle(callId, settlement);
    }
  }

  #settle(call: PendingCall, settlement: Settlement): void {
    call.markSettled();
    this.#unsettled.delete(call.callId);
    this.#undelivered.push([call.callId, settlement]);
  }
}

export function classifyFailure(call: PendingCall, reply: Reply): FailureOutcome {
  const isAmbiguous = call.mayBeApplied && hidesEarlierAttempt(call, reply);
  if (reply.outcome === Outcome.refused) return isAmbiguous ? 'unknown' : 'refused';
  if (reply.outcome === Outcome.unknown) return 'unknown';
  // If an earlier attempt got no answer, the outcome stays unknown, even if this attempt was "not done".
  return call.mayBeApplied ? 'unknown' : 'not-done';
}
