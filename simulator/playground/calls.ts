/**
 * Keeps the requests that the user has sent in the playground, with their results, and describes them for the feed. The
 * dashboard lists them, and scenarios check their outcomes.
 */
import { phrase, type Phrase } from '#core/events/phrase.js';
import { fromText, toText } from '#core/kv/index.js';
import type { Settlement } from '#library/session/session.js';
import type { Answer, Action as ClientAction } from '../cluster/oracle/history.js';
import type { Action, CallStatus, Via } from './types.js';

export type CallAction = Extract<Action, { readonly via: Via }>;
type MutableCall = { -readonly [K in keyof CallStatus]: CallStatus[K] };

export class Calls {
  private readonly calls: MutableCall[] = [];

  get all(): readonly CallStatus[] {
    return this.calls.map((call) => ({ ...call }));
  }

  /** Adds a request, and returns its number. */
  add(action: CallAction, now: number): number {
    const call = this.calls.length + 1;
    this.calls.push({
      call,
      action,
      sentMs: now,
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
  complete(number: number, settlement: Settlement, answer: Answer | null, now: number): Phrase {
    const call = this.calls[number - 1];
    if (call === undefined) throw new RangeError(`there is no call ${number}`);
    call.doneMs = now;
    call.outcome = settlement.outcome;
    if (settlement.outcome !== 'ok') {
      call.code = settlement.code;
      call.message = settlement.message;
    } else if (answer !== null) {
      call.revision = answer.revision;
      call.servedBy = answer.servedBy;
      const value = answer.status?.value ?? null;
      call.value = value === null ? null : toDisplayText(value);
      call.succeeded = answer.deleted === null ? answer.succeeded : answer.deleted > 0;
    }
    return describeCall(call);
  }
}

/** Converts a request to the form that the simulator's clients send. */
export function toClientAction(action: CallAction): ClientAction {
  const subject = fromText(action.key);
  switch (action.type) {
    case 'set':
      return { kind: 'put', subject, pair: false, value: fromText(action.value) };
    case 'get':
      return { kind: 'get', subject, pair: false, stale: action.stale ?? false, minRevision: 0 };
    case 'delete':
      return { kind: 'delete', subject };
    case 'cas': {
      const expected = action.expected === null ? null : fromText(action.expected);
      return { kind: 'cas', subject, expected, value: fromText(action.value) };
    }
  }
}

export function describeRequest(action: CallAction): Phrase {
  const { key } = action;
  switch (action.type) {
    case 'set':
      return phrase('set', { key, value: action.value });
    case 'get':
      return phrase(action.stale === true ? 'stale-get' : 'get', { key });
    case 'delete':
      return phrase('delete', { key });
    case 'cas': {
      const { value, expected } = action;
      return expected === null
        ? phrase('set-if-absent', { key, value })
        : phrase('set-if-equal', { key, value, expected });
    }
  }
}

/** Converts bytes to text for display. If they are not valid text, each byte becomes one character. */
export function toDisplayText(bytes: string): string {
  return toText(bytes) ?? bytes;
}

/** Says why a call has failed. Returns null if it is pending or has succeeded. */
export function describeFailure({ outcome, code }: CallStatus): Phrase | null {
  if (outcome === 'pending' || outcome === 'ok') return null;
  const hasOwnPhrase = outcome === 'not-done' && (code === 'no-leader' || code === 'timeout');
  return hasOwnPhrase ? phrase(`not-done-${code}`) : phrase(outcome, { code });
}

function describeResult({ action, value, succeeded }: CallStatus): Phrase {
  if (action.type !== 'get') return phrase(succeeded === false ? 'condition-false' : 'done');
  return value === null ? phrase('no-such-key') : phrase('verbatim', { text: value });
}

function describeCall(status: CallStatus): Phrase {
  const { call, action, servedBy: node, revision } = status;
  const values = { call, Request: describeRequest(action) };
  const failure = describeFailure(status);
  if (failure !== null) return phrase('call-failed', { ...values, Failure: failure });
  return phrase('call-answered', { ...values, Result: describeResult(status), node, revision });
}
