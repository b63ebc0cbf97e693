/** The rules of the failure detector. Production uses `DETECTOR_RULES`; tests and lessons replace one with a wrong one. */

export interface DetectorRules {
  /** Time during which this process did not run is not the fault of the peer. `lateMs`: by how much a check came late. */
  readonly excusedMs: (lateMs: number) => number;
  /** A peer may be late by more than the longest recent delay. */
  readonly marginForPeak: (peakMs: number) => number;
  /** If every message is somewhat late, a host is overloaded, and far longer pauses will follow. */
  readonly marginForMean: (meanMs: number) => number;
  /** A very long silence was an outage. To learn from it would only delay the detection of the next one. */
  readonly isDelay: (silenceMs: number, meanMs: number) => boolean;
  /** For how long a wrong suspicion is remembered. `lastMs`: the same for the one before, or 0 if that was long ago. */
  readonly memoryMs: (lastMs: number) => number;
  /** What is left of the longest delay after this time. */
  readonly faded: (peakMs: number, afterMs: number) => number;
}

const HALF_LIFE_MS = 10_000;
const MEMORY_MS_MIN = 30_000;
const MEMORY_MS_MAX = 480_000;

export const DETECTOR_RULES: DetectorRules = Object.freeze<DetectorRules>({
  excusedMs: (lateMs) => lateMs,
  marginForPeak: (peakMs) => 1.5 * peakMs,
  marginForMean: (meanMs) => 12 * meanMs,
  isDelay: (silenceMs, meanMs) => silenceMs <= 1_000 + 100 * meanMs,
  memoryMs: (lastMs) => Math.min(MEMORY_MS_MAX, Math.max(MEMORY_MS_MIN, 4 * lastMs)),
  // Not `**`, whose last digit differs between engines. The steps are short, so the result is nearly the same.
  faded: (peakMs, afterMs) => peakMs / (1 + (Math.LN2 * afterMs) / HALF_LIFE_MS),
});
