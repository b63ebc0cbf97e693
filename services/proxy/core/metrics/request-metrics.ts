/** Counts of requests by outcome, and histograms of how long they take. */
import {
  addDuration,
  noDurations,
  type Durations,
} from '../../../../core/diagnostics/durations.js';
import { Outcome } from '../../../../core/session/frames.js';
import type { RequestType } from '../requests/request-type.js';

/** Upper bounds of the histogram buckets, in milliseconds. */
export const LATENCY_BOUNDS_MS: readonly number[] = Object.freeze([
  0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000,
]);

export interface RequestTypeMetrics extends Durations {
  /** Counts by outcome, from `Outcome.ok` (1) to `Outcome.unknown` (4). Index 0 is not used. */
  readonly outcomes: number[];
}

export type RequestMetrics = Readonly<Record<RequestType, RequestTypeMetrics>>;

/** An accepted request was answered `ms` milliseconds after it arrived. */
export function countSettled(metrics: RequestTypeMetrics, outcome: Outcome, ms: number): void {
  countOutcome(metrics, outcome);
  addDuration(metrics, ms);
}

/** Counts a request by its outcome alone, as one that was refused on arrival. */
export function countOutcome({ outcomes }: RequestTypeMetrics, outcome: Outcome): void {
  const at = outcome >= Outcome.ok && outcome <= Outcome.unknown ? outcome : Outcome.unknown;
  outcomes[at] = (outcomes[at] ?? 0) + 1;
}

export function noMetrics(): RequestMetrics {
  return { write: nothing(), read: nothing(), stale: nothing(), watch: nothing() };
}

function nothing(): RequestTypeMetrics {
  return { outcomes: [0, 0, 0, 0, 0], ...noDurations(LATENCY_BOUNDS_MS) };
}
