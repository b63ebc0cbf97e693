/** Logs rejected connections. Even a flood of them makes only one line a second, and fewer while the reason stays the same. */

export interface RejectionReport {
  readonly why: string;
  /** The address of the last rejected connection. */
  readonly address: string;
  /** Number of rejections since the last report, for any reason. */
  readonly count: number;
}

const EVERY_MS = 1_000;
const SAME_REASON_MS_MAX = 600_000;
const PAUSE_GROWTH = 10;
const REASONS_MAX = 100;

export class RejectionLog {
  readonly #report: (report: RejectionReport) => void;
  /** The reasons that `addOnce` has logged. */
  readonly #told = new Set<string>();
  #count = 0;
  #last: { readonly address: string; readonly why: string } | null = null;
  /** The reason in the last report, and the pause after that report. */
  #reported = '';
  #pauseMs = EVERY_MS;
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
    this.#tell();
  }

  /** Adds each reason only once until `forget`, because a rejected peer may retry for hours. */
  addOnce(address: string, why: string): void {
    if (this.#told.has(why)) return;
    // Bounds the memory, because a stranger can cause any number of different reasons.
    if (this.#told.size === REASONS_MAX) this.#told.clear();
    this.#told.add(why);
    this.add(address, why);
  }

  forget(): void {
    this.#told.clear();
  }

  readonly #tell = (): void => {
    this.#timer = null;
    if (this.#last === null) return;
    const isSame = this.#last.why === this.#reported;
    this.#waitedMs += EVERY_MS;
    if (this.#waitedMs >= this.#pauseMs || !isSame) {
      if (this.#count === 0) {
        this.#reported = '';
        return;
      }
      this.#report({ ...this.#last, count: this.#count });
      this.#reported = this.#last.why;
      this.#pauseMs = isSame
        ? Math.min(SAME_REASON_MS_MAX, this.#pauseMs * PAUSE_GROWTH)
        : EVERY_MS;
      this.#waitedMs = 0;
      this.#count = 0;
    }
    this.#timer = setTimeout(this.#tell, EVERY_MS);
    this.#timer.unref();
  };
}
