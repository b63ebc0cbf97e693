/** Checks the history of the clients. */
import { exactlyOnceViolation } from './exactly-once.js';
import type { HistoryCall, History, Status } from './history.js';
import { describe } from './history.js';
import type { Operation } from './linearizability.js';
import { checkLinearizable } from './linearizability.js';
import type { RegisterInput, RegisterOutput } from './register.js';
import { registerModel } from './register.js';
import { sessionOrderViolation } from './session-order.js';
import type { ReferenceStore } from './reference-store.js';

export { History } from './history.js';
export type { Action, HistoryCall, Status } from './history.js';
export { ReferenceStore } from './reference-store.js';

export interface Verification {
  /** The violation, for people; null if there is none. */
  readonly objection: string | null;
  /** The number of calls to keys whose history could be decided. */
  readonly checked: number;
  /** The number of keys for which the search was given up. */
  readonly undecided: number;
}

export function verify(
  history: History,
  reference: ReferenceStore,
  final: ReadonlyMap<string, Status>,
): Verification {
  const objection =
    referenceObjection(history, reference) ??
    sessionOrderViolation(history.calls) ??
    exactlyOnceViolation(history.bySubject(), final);
  return objection === null
    ? verifyLinearizability(history)
    : { objection, checked: 0, undecided: 0 };
}

/** Searches for an order of the calls to each key. It uses only values and versions, and trusts no revision. */
export function verifyLinearizability(history: History): Verification {
  let checked = 0;
  let undecided = 0;
  for (const [subject, calls] of history.bySubject()) {
    const relevant = calls.filter(isRelevant);
    const verdict = checkLinearizable(registerModel, relevant.map(operationOf));
    if (verdict.kind === 'illegal') {
      return { objection: explain(subject, relevant, verdict.stuck), checked, undecided };
    }
    if (verdict.kind === 'undecided') undecided += 1;
    else checked += relevant.length;
  }
  return { objection: null, checked, undecided };
}

function referenceObjection(history: History, reference: ReferenceStore): string | null {
  for (const call of history.calls) {
    const objection = call.outcome === 'ok' ? reference.objection(call) : null;
    if (objection !== null) return objection;
  }
  return null;
}

/** Excludes stale reads, which have their own check, and operations that were not applied. */
function isRelevant({ action, outcome }: HistoryCall): boolean {
  if (outcome === 'ok') return !(action.kind === 'get' && action.stale);
  return outcome === 'unknown' && action.kind !== 'get';
}

function operationOf(call: HistoryCall): Operation<RegisterInput, RegisterOutput> {
  const { action, answer } = call;
  const { invoked, returned } = call;
  const output = call.outcome === 'ok' && answer !== null ? outputOf(call) : undefined;
  switch (action.kind) {
    case 'get':
      return { invoked, returned, input: { kind: 'get' }, output };
    case 'put':
      return { invoked, returned, input: { kind: 'put', value: action.value }, output };
    case 'delete':
      return { invoked, returned, input: { kind: 'delete' }, output };
    case 'cas': {
      const { expected, value } = action;
      return { invoked, returned, input: { kind: 'cas', expected, value }, output };
    }
  }
}

function outputOf({ action, answer }: HistoryCall): RegisterOutput {
  switch (action.kind) {
    case 'get':
      return {
        kind: 'get',
        value: answer?.status?.value ?? null,
        version: answer?.status?.version ?? 0,
      };
    case 'put':
      return { kind: 'put' };
    case 'delete':
      return { kind: 'delete', deleted: answer?.deleted ?? 0 };
    case 'cas':
      return { kind: 'cas', succeeded: answer?.succeeded ?? false };
  }
}

function explain(subject: string, calls: readonly HistoryCall[], stuck: number): string {
  const culprit = calls[stuck];
  if (culprit === undefined) return `${subject} is not linearizable`;
  // Show the calls at about the same time.
  const near = calls
    .filter(
      ({ invoked, returned }) => invoked <= culprit.returned && returned >= culprit.invoked - 40,
    )
    .slice(-30);
  return [
    `${subject} is not linearizable; no order passes ${describe(culprit)}`,
    ...near.map((call) => `    ${describe(call)}`),
  ].join('\n');
}
