/**
 * Measures how long this process has waited for another process. Clients and proxies use this stopwatch for timeouts.
 * Pauses of this process do not count: after a pause, timers fire before the sockets are read, so the answer may be
 * there already. Times are ms of one monotonic clock.
 */

const STEP_MS = 100;
/** A longer time between two steps was a pause. */
const COUNTED_MS_MAX = 1.5 * STEP_MS;
/** The steps may add up to a little less than their sum, because of rounding. */
const ROUNDING_MS = 1;

export class Stopwatch {
  #elapsedMs = 0;
  #lastStepAt: number;

  constructor(now: number) {
    this.#lastStepAt = now;
  }

  /** When `step` is due at the latest. */
  get nextStepAt(): number {
    return this.#lastStepAt + STEP_MS;
  }

  /** The time that was counted up to the last call of `step`. */
  get elapsedMs(): number {
    return this.#elapsedMs;
  }

  /** Counts the time since the last step. A pause counts as little more than one step. */
  step(now: number): void {
    this.#elapsedMs += Math.min(now - this.#lastStepAt, COUNTED_MS_MAX);
    this.#lastStepAt = now;
  }

  hasReached(ms: number): boolean {
    return this.#elapsedMs + ROUNDING_MS > ms;
  }
}
