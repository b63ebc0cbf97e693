/**
 * Compares the result of a client's call with the outcome that a scenario expects, as in `get x expect value 1`. It
 * also describes both, for the record of the run.
 */
import type { Outcome } from '../language/syntax.js';
import { nodeName } from './name-resolver.js';
import type { CallView, View } from './stage.js';
import { verdict, type Verdict } from './view-checks.js';

export function checkOutcome(expected: Outcome, call: CallView, view: View): Verdict {
  return verdict(matches(expected, call), describeCall(call, view));
}

function matches(expected: Outcome, call: CallView): boolean {
  switch (expected.type) {
    case 'pending':
      return call.state === 'pending';
    case 'done':
      return call.state === 'answered';
    case 'missing':
      return call.state === 'answered' && call.value === null;
    case 'value':
      return call.state === 'answered' && call.value === expected.value;
    case 'unavailable':
      return call.state === 'failed' && call.outcome !== 'refused';
    case 'refused':
      return (
        call.state === 'failed' &&
        call.outcome === 'refused' &&
        (expected.code === null || call.code === expected.code)
      );
    case 'not-done':
    case 'unknown':
      return call.state === 'failed' && call.outcome === expected.type;
  }
}

function describeCall(call: CallView, view: View): string {
  switch (call.state) {
    case 'pending':
      return 'no answer yet';
    case 'failed':
      return `${call.outcome} (${call.code})`;
    case 'answered': {
      const by = call.servedBy === 0 ? '' : `, by ${nodeName(view, call.servedBy)}`;
      return `${describeValue(call.value)}, revision ${call.revision}${by}`;
    }
  }
}

function describeValue(value: string | null | undefined): string {
  if (value === undefined) return 'done';
  return value === null ? 'no such key' : `value ${JSON.stringify(value)}`;
}

/** Describes an expected outcome, for the message of a failed statement. */
export function describeOutcome(outcome: Outcome): string {
  switch (outcome.type) {
    case 'value':
      return `the value ${JSON.stringify(outcome.value)}`;
    case 'refused':
      return outcome.code === null ? 'refused' : `refused (${outcome.code})`;
    case 'unavailable':
      return 'unavailable (not done, or unknown)';
    case 'missing':
      return 'no such key';
    case 'pending':
      return 'no answer yet';
    case 'done':
    case 'not-done':
    case 'unknown':
      return outcome.type;
  }
}
