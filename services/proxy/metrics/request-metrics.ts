/**
 * Counts the router's requests by type and outcome, and keeps a histogram of their latency. These are plain numbers,
 * because the router is pure code. The process exports them to Prometheus (../process/proxy-metrics.ts).
 */
import { addDuration, newDurations, type Durations } from '#core/diagnostics/durations.js';
import { Outcome, type Reply } from '#core/envelope/frames.js';
import type { RequestType } from '../requests/request-type.js';

/** Upper bounds of the histogram buckets, in milliseconds. */
export const LATENCY_BOUNDS_MS: readonly number[] = Object.freeze([
  0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000,
]);

export interface RequestTypeMetrics extends Durations {
  /** Counts by outcome, from `Outcome.ok` (1) to `Outcome.unknown` (4). Index 0 is not used. */
  readonly outcomes: number[];
  /** The requests that their callers have cancelled. They are not in `outcomes`, because nothing has failed. */
  cancelled: number;
}

export type RequestMetrics = Readonly<Record<RequestType, RequestTypeMetrics>>;

/** Counts an accepted request that was answered `ms` milliseconds after its arrival. */
export function countSettled(
  metrics: RequestTypeMetrics,
  { outcome, code }: Reply,
  ms: number,
): void {
  if (code === 'cancelled') metrics.cancelled += 1;
  else countOutcome(metrics, outcome);
  addDuration(metrics, ms);
}

/** Counts a request without a latency, such as a watch. An invalid outcome counts as unknown. */
export function countOutcome({ outcomes }: RequestTypeMetrics, outcome: Outcome): void {
  const index = outcome >= Outcome.ok && outcome <= Outcome.unknown ? outcome : Outcome.unknown;
  outcomes[index] = (outcomes[index] ?? 0) + 1;
}

export function emptyMetrics(): RequestMetrics {
  return {
    write: createCounters(),
    read: createCounters(),
    stale: createCounters(),
    watch: createCounters(),
  };
}

function createCounters(): RequestTypeMetrics {
  return { outcomes: [0, 0, 0, 0, 0], cancelled: 0, ...newDurations(LATENCY_BOUNDS_MS) };
}
