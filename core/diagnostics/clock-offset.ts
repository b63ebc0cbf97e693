/**
 * Measures how far the wall clock of another process is ahead of ours, in ms. Keys expire by the wall clock,
 * so the commands warn of a difference. A message that is late must not look like a wrong clock.
 */

const PERIOD_MS = 5_000;

/**
 * The other process read `clockMs` between `sentAt` and `receivedAt` on our wall clock. Returns the smallest offset
 * that explains this reading.
 */
export function offsetOfAnswer(clockMs: number, sentAt: number, receivedAt: number): number {
  return clockMs - Math.min(Math.max(clockMs, sentAt), receivedAt);
}

/**
 * The offset of a process that reports its clock regularly. A delay only makes a clock look slower, so the greatest
 * sample of the last two periods is the best. Only a sample ends a period. So after a stall, the good samples from
 * before it still count while the late reports arrive. A clock that steps back shows within two periods.
 */
export class ClockOffset {
  #previousMs = -Infinity;
  #currentMs = -Infinity;
  #periodEndsAt = -Infinity;

  /** `sampleMs` is the reported clock minus our wall clock at its arrival. `now` is on the monotonic clock. */
  add(sampleMs: number, now: number): void {
    if (now >= this.#periodEndsAt) {
      this.#previousMs = this.#currentMs;
      this.#currentMs = -Infinity;
      this.#periodEndsAt = now + PERIOD_MS;
    }
    this.#currentMs = Math.max(this.#currentMs, sampleMs);
  }

  /** Undefined before the first sample. */
  get aheadMs(): number | undefined {
    return this.#currentMs === -Infinity ? undefined : Math.max(this.#previousMs, this.#currentMs);
  }
}
