/**
 * The rules of the failure detector. Production uses `DETECTOR_RULES`; tests and lessons replace a rule with a
 * mutant.
 */

export interface DetectorRules {
  /** How much of the delay of a check was a pause of this process. That time does not count against the peer. */
  readonly excusedMs: (lateMs: number) => number;
  /**
   * The margin for the longest recent delay. The margin is larger than that delay, because the next delay may be a
   * little longer.
   */
  readonly marginForPeak: (peakMs: number) => number;
  /** The extra margin for the average delay. A high average means an overloaded host, so longer pauses will follow. */
  readonly marginForMean: (meanMs: number) => number;
  /** Whether a silence was a delay and not an outage. Learning from an outage would slow the next detection. */
  readonly isDelay: (silenceMs: number) => boolean;
  /** For how long a wrong suspicion is remembered. `lastMs` is the previous result, or 0 if that was long ago. */
  readonly memoryMs: (lastMs: number) => number;
  /** What is left of the longest delay after this time. */
  readonly faded: (peakMs: number, afterMs: number) => number;
}

const DELAY_MS_MAX = 1_000;
/** The usual lateness of timers on a host that is busy, and not overloaded. */
const USUAL_LATENESS_MS = 5;
const PEAK_FACTOR = 1.5;
const MEMORY_GROWTH = 4;
const HALF_LIFE_MS = 10_000;
const MEMORY_MS_MIN = 30_000;
const MEMORY_MS_MAX = 480_000;

const square = (value: number): number => value * value;

export const DETECTOR_RULES: DetectorRules = Object.freeze<DetectorRules>({
  excusedMs: (lateMs) => (lateMs > USUAL_LATENESS_MS ? lateMs : 0),
  marginForPeak: (peakMs) => PEAK_FACTOR * peakMs,
  marginForMean: (meanMs) => square(Math.max(0, meanMs - USUAL_LATENESS_MS)),
  isDelay: (silenceMs) => silenceMs <= DELAY_MS_MAX,
  memoryMs: (lastMs) => Math.min(MEMORY_MS_MAX, Math.max(MEMORY_MS_MIN, MEMORY_GROWTH * lastMs)),
  // The steps are short, so this is nearly exponential. `Math.exp` would not give the same digits in every engine.
  faded: (peakMs, afterMs) => peakMs / (1 + (Math.LN2 * afterMs) / HALF_LIFE_MS),
});
