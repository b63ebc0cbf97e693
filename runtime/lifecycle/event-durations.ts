/**
 * Measures how long the state machine of a node or a proxy takes for each type of event. `EventLoop` records the times
 * in plain counters, which is cheap. The counters become Prometheus histograms only when the metrics are requested.
 */
import { addDuration, newDurations, type Durations } from '#core/diagnostics/durations.js';
import type { BucketReading, Metrics } from '../telemetry/index.js';

/** Converts durations in milliseconds to the reading of a histogram in seconds. */
export function bucketReading(
  { buckets, sumMs }: Durations,
  labels: BucketReading['labels'] = {},
): BucketReading {
  return { labels, buckets, sum: sumMs / 1_000 };
}

/** The upper bounds of the histogram's buckets. */
export const EVENT_BOUNDS_MS = [0.1, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 1_000];

/** How long a state machine takes for each type of event. All other events wait meanwhile. */
export class EventDurations {
  readonly byType = new Map<string, Durations>();

  record(type: string, ms: number): void {
    let durations = this.byType.get(type);
    if (durations === undefined) {
      durations = newDurations(EVENT_BOUNDS_MS);
      this.byType.set(type, durations);
    }
    addDuration(durations, ms);
  }

  /** Registers the histogram, and a gauge for the longest event. */
  addTo(metrics: Pick<Metrics, 'bucketed' | 'gauge'>): void {
    metrics.bucketed(
      'relevo_event_seconds',
      'How long the process needed to handle one event, by type. No other event is handled in that time.',
      EVENT_BOUNDS_MS.map((ms) => ms / 1_000),
      ['event'],
      () => Array.from(this.byType, ([event, durations]) => bucketReading(durations, { event })),
    );
    metrics.gauge(
      'relevo_event_longest_seconds',
      'The longest time that an event of this type has needed since the process started.',
      () =>
        Array.from(this.byType, ([event, { maxMs }]) => ({
          labels: { event },
          value: maxMs / 1_000,
        })),
      ['event'],
    );
  }
}
