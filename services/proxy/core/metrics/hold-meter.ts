/**
 * Measures each *hold*: a period in which the proxy knows no leader, and has requests in its queue. A whole election may
 * fit between two updates of the dashboard, which would then never see the queue. It has no effect on routing.
 */

/** Times are milliseconds on the router's clock. */
export interface Hold {
  /** The greatest length of the queue. */
  readonly requests: number;
  readonly startedAt: number;
  readonly endedAt: number;
}

export class HoldMeter {
  #requests = 0;
  #startedAt = 0;
  #last: Hold | null = null;

  /** The last hold that has ended, or null if none has. */
  get last(): Hold | null {
    return this.#last;
  }

  /** Records how many requests wait for a leader after an event. */
  record(waiting: number, now: number): void {
    if (waiting > 0) {
      if (this.#requests === 0) this.#startedAt = now;
      this.#requests = Math.max(this.#requests, waiting);
    } else if (this.#requests > 0) {
      this.#last = { requests: this.#requests, startedAt: this.#startedAt, endedAt: now };
      this.#requests = 0;
    }
  }
}
