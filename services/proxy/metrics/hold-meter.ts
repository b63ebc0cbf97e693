/**
 * Measures each *hold*: a period in which the proxy knows no leader, and has requests in its queue.
 * A whole election may fit between two updates of the dashboard, which would then never see the queue.
 * The meter has no effect on routing.
 */

/** Times are milliseconds on the router's clock. */
export interface Hold {
  /** The greatest length of the queue. */
  readonly requests: number;
  readonly startedAt: number;
  readonly endedAt: number;
}

export type HoldReport =
  /** The first requests wait for a leader. */
  | { readonly type: 'holding'; readonly requests: number }
  /** A leader is known again, `ms` after `holding`. */
  | { readonly type: 'released'; readonly requests: number; readonly ms: number };

export class HoldMeter {
  readonly #report: (report: HoldReport) => void;
  #waiting = 0;
  #waitingPeak = 0;
  #startedAt = 0;
  #last: Hold | null = null;

  constructor(report: (report: HoldReport) => void) {
    this.#report = report;
  }

  /** The last hold that has ended, or null if none has. */
  get last(): Hold | null {
    return this.#last;
  }

  /** Records the length of the queue after an event. */
  record(queued: number, hasLeader: boolean, now: number): void {
    const waiting = hasLeader ? 0 : queued;
    if (waiting > 0 && this.#waiting === 0) {
      this.#startedAt = now;
      this.#waitingPeak = 0;
      this.#report({ type: 'holding', requests: waiting });
    } else if (waiting === 0 && this.#waiting > 0) {
      const startedAt = this.#startedAt;
      this.#last = { requests: this.#waitingPeak, startedAt, endedAt: now };
      // Without a leader, the requests have timed out, or followers have taken them. The events of those requests
      // report that.
      if (hasLeader)
        this.#report({ type: 'released', requests: this.#waiting, ms: now - startedAt });
    }
    this.#waiting = waiting;
    this.#waitingPeak = Math.max(this.#waitingPeak, waiting);
  }
}
