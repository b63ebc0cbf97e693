/** The requests of the user, and their results. */
import type { Settlement } from '../../services/client/core/session.js';
import { fromText, toText } from '../../core/kv/index.js';
import type { Action, Answer } from '../cluster/oracle/history.js';
import type { Act, CallStatus, Via } from './types.js';
import { phrase, type Phrase } from '../../core/events/phrase.js';

export type CallAct = Extract<Act, { readonly via: Via }>;
type Mutable = { -readonly [K in keyof CallStatus]: CallStatus[K] };

export class Calls {
  private readonly calls: Mutable[] = [];

  get all(): readonly CallStatus[] {
    return this.calls.map((call) => ({ ...call }));
  }

  /** Adds a request, and returns its number. */
  asked(act: CallAct, now: number): number {
    const call = this.calls.length + 1;
    this.calls.push({
      call,
      act,
      askedMs: now,
      doneMs: null,
      outcome: 'pending',
      code: '',
      message: '',
      revision: 0,
      servedBy: 0,
      value: null,
      succeeded: null,
    });
    return call;
  }

  /** Records the result, and returns a description of it. */
  done(number: number, settlement: Settlement, answer: Answer | null, now: number): Phrase {
    const call = this.calls[number - 1];
    if (call === undefined) throw new RangeError(`there is no call ${number}`);
    call.doneMs = now;
    call.outcome = settlement.outcome;
    if (settlement.outcome !== 'ok' || answer === null) {
      if (settlement.outcome !== 'ok') {
        call.code = settlement.code;
        call.message = settlement.message;
      }
    } else {
      call.revision = answer.revision;
      call.servedBy = answer.servedBy;
      const value = answer.status?.value ?? null;
      call.value = value === null ? null : shown(value);
      call.succeeded = answer.deleted === null ? answer.succeeded : answer.deleted > 0;
    }
    return describeCall(call);
  }
}

export function actionOf(act: CallAct): Action {
  const subject = fromText(act.key);
  switch (act.type) {
    case 'set':
      return { kind: 'put', subject, pair: false, value: fromText(act.value) };
    case 'get':
      return { kind: 'get', subject, pair: false, stale: act.stale ?? false, minRevision: 0 };
    case 'delete':
      return { kind: 'delete', subject };
    case 'cas': {
      const expected = act.expected === null ? null : fromText(act.expected);
      return { kind: 'cas', subject, expected, value: fromText(act.value) };
    }
  }
}

export function describeRequest(act: CallAct): Phrase {
  const { key } = act;
  switch (act.type) {
    case 'set':
      return phrase('set', { key, value: act.value });
    case 'get':
      return phrase(act.stale === true ? 'stale-get' : 'get', { key });
    case 'delete':
      return phrase('delete', { key });
    case 'cas': {
      const { value, expected } = act;
      return expected === null
        ? phrase('set-if-absent', { key, value })
        : phrase('set-if-equal', { key, value, expected });
    }
  }
}

/** Converts bytes to text for display. If they are not valid text, each byte becomes one character. */
export function shown(bytes: string): string {
  return toText(bytes) ?? bytes;
}

/** Says why a call has failed. Returns null if it is pending or has succeeded. */
export function describeFailure({ outcome, code }: CallStatus): Phrase | null {
  if (outcome === 'pending' || outcome === 'ok') return null;
  const hasOwnPhrase = outcome === 'not-done' && (code === 'no-leader' || code === 'timeout');
  return hasOwnPhrase ? phrase(`not-done-${code}`) : phrase(outcome, { code });
}

function describeResult({ act, value, succeeded }: CallStatus): Phrase {
  if (act.type !== 'get') return phrase(succeeded === false ? 'condition-false' : 'done');
  return value === null ? phrase('no-such-key') : phrase('verbatim', { text: value });
}

function describeCall(status: CallStatus): Phrase {
  const { call, act, message: detail, servedBy: node, revision } = status;
  const values = { call, Request: describeRequest(act) };
  const failure = describeFailure(status);
  if (failure !== null) return phrase('call-failed', { ...values, Failure: failure, detail });
  return phrase('call-answered', { ...values, Result: describeResult(status), node, revision });
}
