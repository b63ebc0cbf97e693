/** The rules of the failure detector. Production uses `DETECTOR_RULES`; tests and lessons replace one with a wrong one. */

export interface DetectorRules {
  /** Time during which this process did not run is not the fault of the peer. `lateMs`: by how much a check came late. */
  readonly excusedMs: (lateMs: number) => number;
  /** A peer may be late by more than the longest recent delay. */
  readonly marginForPeak: (peakMs: number) => number;
  /** If every message is somewhat late, a host is overloaded, and far longer pauses will follow. */
  readonly marginForMean: (meanMs: number) => number;
  /** A very long silence was an outage. To learn from it would only delay the detection of the next one. */
  readonly isDelay: (silenceMs: number) => boolean;
  /** For how long a wrong suspicion is remembered. `lastMs`: the same for the one before, or 0 if that was long ago. */
  readonly memoryMs: (lastMs: number) => number;
  /** What is left of the longest delay after this time. */
  readonly faded: (peakMs: number, afterMs: number) => number;
}

const DELAY_MS_MAX = 1_000;
/** Timers are late by this on a host that is busy, and not overloaded. */
const USUAL_LATENESS_MS = 5;
const HALF_LIFE_MS = 10_000;
const MEMORY_MS_MIN = 30_000;
const MEMORY_MS_MAX = 480_000;

const square = (value: number): number => value * value;

export const DETECTOR_RULES: DetectorRules = Object.freeze<DetectorRules>({
  excusedMs: (lateMs) => (lateMs > USUAL_LATENESS_MS ? lateMs : 0),
  marginForPeak: (peakMs) => 1.5 * peakMs,
  marginForMean: (meanMs) => square(Math.max(0, meanMs - USUAL_LATENESS_MS)),
  isDelay: (silenceMs) => silenceMs <= DELAY_MS_MAX,
  memoryMs: (lastMs) => Math.min(MEMORY_MS_MAX, Math.max(MEMORY_MS_MIN, 4 * lastMs)),
  // The steps are short, so this is nearly exponential. `Math.exp` would not give the same digits in every engine.
  faded: (peakMs, afterMs) => peakMs / (1 + (Math.LN2 * afterMs) / HALF_LIFE_MS),
});
