/** A simple version of the packed budget numbers, as objects. Tests compare the two. */
import type { ModelEvent } from '../steps.js';

type Left = Readonly<Record<string, number>>;

const BUDGET_OF: Partial<Record<ModelEvent['kind'], string>> = {
  timeout: 'timeouts',
  heartbeat: 'heartbeats',
  proposal: 'entries',
  crash: 'crashes',
  read: 'reads',
  unanswered: 'timeouts',
};

/** Returns the remaining budget after this event; null: the event is not allowed any more. */
export function has(left: Left, kind: ModelEvent['kind']): Left | null {
  const budget = BUDGET_OF[kind];
  if (budget === undefined) return left;
  const count = left[budget] ?? 0;
  return count === 0 ? null : { ...left, [budget]: count - 1 };
}
