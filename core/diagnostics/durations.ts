/**
 * A histogram of durations, as plain data. Pure code can't import the Prometheus client, so pure code counts in this
 * histogram. The process converts the counts to metrics when Prometheus scrapes it.
 */

export interface Durations {
  /** The upper bounds of the buckets, in ms. Longer durations go into one more bucket. */
  readonly boundsMs: readonly number[];
  /** The number of durations in each bucket. Unlike the buckets of Prometheus, these buckets are not cumulative. */
  readonly buckets: number[];
  count: number;
  sumMs: number;
  maxMs: number;
}

/** Creates an empty histogram. `boundsMs` must be ascending. */
export function newDurations(boundsMs: readonly number[]): Durations {
  return { boundsMs, buckets: [...boundsMs, 0].fill(0), count: 0, sumMs: 0, maxMs: 0 };
}

/** Counts a duration in the first bucket whose bound is at least as large. */
export function addDuration(durations: Durations, ms: number): void {
  const { boundsMs, buckets } = durations;
  let at = 0;
  while (at < boundsMs.length && ms > (boundsMs[at] ?? 0)) at++;
  buckets[at] = (buckets[at] ?? 0) + 1;
  durations.count += 1;
  durations.sumMs += ms;
  if (ms > durations.maxMs) durations.maxMs = ms;
}
