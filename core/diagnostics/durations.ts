/** How long repeated work takes. Counting is cheap; metrics are made only when they are read. */
export interface Durations {
  /** The upper bounds of the buckets, in ms. Longer durations go into one more bucket. */
  readonly boundsMs: readonly number[];
  readonly buckets: number[];
  count: number;
  sumMs: number;
  maxMs: number;
}

export function noDurations(boundsMs: readonly number[]): Durations {
  return { boundsMs, buckets: [...boundsMs, 0].fill(0), count: 0, sumMs: 0, maxMs: 0 };
}

export function addDuration(durations: Durations, ms: number): void {
  const { boundsMs, buckets } = durations;
  let at = 0;
  while (at < boundsMs.length && ms > (boundsMs[at] ?? 0)) at++;
  buckets[at] = (buckets[at] ?? 0) + 1;
  durations.count += 1;
  durations.sumMs += ms;
  if (ms > durations.maxMs) durations.maxMs = ms;
}
