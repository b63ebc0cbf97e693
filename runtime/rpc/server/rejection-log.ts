/**
 * Limits how often a port logs rejected connections, so that an attacker or a misconfigured peer cannot fill the log.
 * Even a flood makes only one line a second, and fewer while the reason stays the same.
 */
import type { Log } from '../../telemetry/logger.js';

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
  readonly #reasonsLoggedOnce = new Set<string>();
  #unreportedCount = 0;
  #lastRejection: { readonly address: string; readonly why: string } | null = null;
  /** The reason in the last report. It is empty while the timer is stopped. */
  #reportedReason = '';
  #pauseMs = TICK_MS;
  #sinceReportMs = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(report: (report: RejectionReport) => void) {
    this.#report = report;
  }

  /** Reports the first rejection at once. Those within the next second are reported together. */
  add(address: string, why: string): void {
    this.#unreportedCount += 1;
    this.#lastRejection = { address, why };
    if (this.#timer !== null) return;
    this.#tick();
  }

  /** Adds each reason only once until `forget`, because a rejected peer may retry for hours. */
  addOnce(address: string, why: string): void {
    if (this.#reasonsLoggedOnce.has(why)) return;
    // This bounds the memory, because an attacker can cause any number of different reasons.
    if (this.#reasonsLoggedOnce.size === REASONS_MAX) this.#reasonsLoggedOnce.clear();
    this.#reasonsLoggedOnce.add(why);
    this.add(address, why);
  }

  /** Lets `addOnce` log each reason again. */
  forget(): void {
    this.#reasonsLoggedOnce.clear();
  }

  /** Runs each second, and reports the new rejections if the pause is over or the reason has changed. */
  readonly #tick = (): void => {
    this.#timer = null;
    if (this.#lastRejection === null) return;
    const isSameReason = this.#lastRejection.why === this.#reportedReason;
    this.#sinceReportMs += TICK_MS;
    if (this.#sinceReportMs >= this.#pauseMs || !isSameReason) {
      if (this.#unreportedCount === 0) {
        // A whole pause had no rejection. Stop the timer and clear the reason, so that the next rejection is reported at once.
        this.#reportedReason = '';
        return;
      }
      this.#report({ ...this.#lastRejection, count: this.#unreportedCount });
      this.#reportedReason = this.#lastRejection.why;
      this.#pauseMs = isSameReason
        ? Math.min(PAUSE_MS_MAX, this.#pauseMs * BACKOFF_FACTOR)
        : TICK_MS;
      this.#sinceReportMs = 0;
      this.#unreportedCount = 0;
    }
    this.#timer = setTimeout(this.#tick, TICK_MS);
    this.#timer.unref();
  };
}

/** Returns a listener that logs each report as a warning, which begins with the words of `event`. */
export function logRejections(
  log: Log,
  event: string,
  port?: number,
): (report: RejectionReport) => void {
  const what = event.replaceAll('-', ' ') + (port === undefined ? '' : ` at port ${port}`);
  return ({ address, why, count }) => {
    const message = `${what} (${count === 1 ? '' : `${count}, the last `}from ${address}): ${why}`;
    log('warn', event, { message, port, address, count });
  };
}
