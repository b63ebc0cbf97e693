/**
 * Limits how often a port logs rejected connections, so that an attacker or a misconfigured peer cannot fill the log.
 * Even a flood makes only one line a second, and fewer while the reason stays the same.
 */

export interface RejectionReport {
  /** The reason for the last rejection. */
  readonly why: string;
  /** The address of the last rejected connection. */
  readonly address: string;
  /** Number of rejections since the last report, for any reason. */
  readonly count: number;
}

const TICK_MS = 1_000;
/** While the reason stays the same, the pause between reports grows by BACKOFF_FACTOR up to this limit. */
const PAUSE_MS_MAX = 600_000;
const BACKOFF_FACTOR = 10;
const REASONS_MAX = 100;

export class RejectionLog {
  readonly #report: (report: RejectionReport) => void;
  /** The reasons that `addOnce` has logged. */
  readonly #loggedReasons = new Set<string>();
  #count = 0;
  #last: { readonly address: string; readonly why: string } | null = null;
  /** The reason in the last report, and the pause after that report. */
  #reportedReason = '';
  #pauseMs = TICK_MS;
  #waitedMs = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(report: (report: RejectionReport) => void) {
    this.#report = report;
  }

  /** Reports the first rejection at once. Those within the next second are reported together. */
  add(address: string, why: string): void {
    this.#count += 1;
    this.#last = { address, why };
    if (this.#timer !== null) return;
    this.#tick();
  }

  /** Adds each reason only once until `forget`, because a rejected peer may retry for hours. */
  addOnce(address: string, why: string): void {
    if (this.#loggedReasons.has(why)) return;
    // This bounds the memory, because an attacker can cause any number of different reasons.
    if (this.#loggedReasons.size === REASONS_MAX) this.#loggedReasons.clear();
    this.#loggedReasons.add(why);
    this.add(address, why);
  }

  /** Lets `addOnce` log each reason again. */
  forget(): void {
    this.#loggedReasons.clear();
  }

  /** Runs each second, and reports the new rejections if the pause is over or the reason has changed. */
  readonly #tick = (): void => {
    this.#timer = null;
    if (this.#last === null) return;
    const isSameReason = this.#last.why === this.#reportedReason;
    this.#waitedMs += TICK_MS;
    if (this.#waitedMs >= this.#pauseMs || !isSameReason) {
      if (this.#count === 0) {
        // A whole pause had no rejection. Stop the timer and clear the reason, so that the next rejection is reported at once.
        this.#reportedReason = '';
        return;
      }
      this.#report({ ...this.#last, count: this.#count });
      this.#reportedReason = this.#last.why;
      this.#pauseMs = isSameReason
        ? Math.min(PAUSE_MS_MAX, this.#pauseMs * BACKOFF_FACTOR)
        : TICK_MS;
      this.#waitedMs = 0;
      this.#count = 0;
    }
    this.#timer = setTimeout(this.#tick, TICK_MS);
    this.#timer.unref();
  };
}
