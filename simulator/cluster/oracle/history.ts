/** The history: all calls of the clients and their answers, in order of time. */

/** An action of a caller. A `pair` is two keys, or a crowd of keys, that are always written together. */
export type Action =
  | {
      readonly kind: 'put';
      readonly subject: string;
      readonly pair: boolean;
      readonly value: string;
    }
  | { readonly kind: 'delete'; readonly subject: string; readonly pair?: boolean }
  | {
      readonly kind: 'get';
      readonly subject: string;
      readonly pair: boolean;
      readonly stale: boolean;
      readonly minRevision: number;
    }
  /** Puts `value` if the current value is `expected`; null: if the key does not exist. */
  | {
      readonly kind: 'cas';
      readonly subject: string;
      readonly expected: string | null;
      readonly value: string;
    };

/** What a read returned for a subject. */
export interface Status {
  readonly value: string | null;
  readonly version: number;
  readonly modRevision: number;
}

export interface Answer {
  /** The revision of the store at the time of the operation. */
  readonly revision: number;
  readonly servedBy: number;
  /** The status is recorded for `get`, and for a `cas` that did not succeed. */
  readonly status: Status | null;
  readonly succeeded: boolean | null;
  readonly deleted: number | null;
}

export interface HistoryCall {
  readonly id: number;
  readonly caller: number;
  readonly action: Action;
  /** `invoked` and `returned` are unique, increasing numbers. `invokedAt` and `returnedAt` are ms of simulated time. */
  readonly invoked: number;
  readonly invokedAt: number;
  returned: number;
  returnedAt: number;
  /** `none` means that the operation was not applied, and never will be. */
  outcome: 'pending' | 'ok' | 'none' | 'unknown';
  code: string;
  answer: Answer | null;
  /** The highest revision that any node had applied when the answer arrived. */
  newestRevision: number;
  /** How often the call was repeated with the same sequence number. */
  repeats: number;
}

export class History {
  readonly calls: HistoryCall[] = [];
  private moment = 0;

  invoke(caller: number, action: Action, now: number): HistoryCall {
    const call: HistoryCall = {
      id: this.calls.length,
      caller,
      action,
      invoked: ++this.moment,
      invokedAt: now,
      returned: Infinity,
      returnedAt: Infinity,
      outcome: 'pending',
      code: '',
      answer: null,
      newestRevision: 0,
      repeats: 0,
    };
    this.calls.push(call);
    return call;
  }

  settle(call: HistoryCall, outcome: 'ok' | 'none' | 'unknown', code: string, now: number): void {
    call.outcome = outcome;
    call.code = code;
    call.returnedAt = now;
    call.returned = outcome === 'unknown' ? Infinity : ++this.moment;
  }

  /** Groups the calls by subject, in the order of their invocation. */
  bySubject(): Map<string, HistoryCall[]> {
    const subjects = new Map<string, HistoryCall[]>();
    for (const call of this.calls) {
      const calls = subjects.get(call.action.subject);
      if (calls === undefined) subjects.set(call.action.subject, [call]);
      else calls.push(call);
    }
    return subjects;
  }
}

/** Describes a call in one line. */
export function describe(call: HistoryCall): string {
  const { action, answer } = call;
  const what =
    action.kind === 'get'
      ? `${action.stale ? 'stale get' : 'get'} ${action.subject}`
      : action.kind === 'delete'
        ? `delete ${action.subject}`
        : action.kind === 'put'
          ? `put ${action.subject}=${action.value}`
          : `cas ${action.subject} ${action.expected ?? '(none)'} -> ${action.value}`;
  const status = answer?.status;
  const saw =
    status === null || status === undefined
      ? ''
      : ` saw ${status.value ?? '(none)'} v${String(status.version)} @${String(status.modRevision)}`;
  const done =
    answer?.succeeded === null || answer === null ? '' : ` succeeded=${String(answer.succeeded)}`;
  const by = answer === null ? '' : ` r${String(answer.revision)} by ${String(answer.servedBy)}`;
  return (
    `#${String(call.id)} caller ${String(call.caller)} [${call.invokedAt.toFixed(1)}, ` +
    `${call.returnedAt.toFixed(1)}] ${what}: ${call.outcome} ${call.code}${saw}${done}${by}`
  );
}
