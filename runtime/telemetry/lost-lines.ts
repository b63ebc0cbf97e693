/**
 * Counts the lines that a log had to drop. The loss appears in a metric at once, and in the log of the process a little
 * later, so that a flood of lost lines does not become a flood of reports.
 */

const REPORT_AFTER_MS = 10_000;

/** The lost lines of this process since its start. `addProcessMetrics` shows them. */
export const lostLineCounts = { process: 0, audit: 0 };

export class LostLines {
  readonly #logName: keyof typeof lostLineCounts;
  readonly #report: (fields: { lost: number; why: string }) => boolean;
  #unreportedCount = 0;
  #lastReason = '';
  #timer: NodeJS.Timeout | undefined;

  /** `report` gets the number of lines and the last reason. If `report` returns false, it is called again later. */
  constructor(
    logName: keyof typeof lostLineCounts,
    report: (fields: { lost: number; why: string }) => boolean,
  ) {
    this.#logName = logName;
    this.#report = report;
  }

  add(why: string, count = 1): void {
    lostLineCounts[this.#logName] += count;
    this.#unreportedCount += count;
    this.#lastReason = why;
    this.#reportLater();
  }

  reportNow(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#unreportedCount === 0) return;
    if (this.#report({ lost: this.#unreportedCount, why: this.#lastReason }))
      this.#unreportedCount = 0;
    else this.#reportLater();
  }

  #reportLater(): void {
    this.#timer ??= setTimeout(() => this.reportNow(), REPORT_AFTER_MS).unref();
  }
}
