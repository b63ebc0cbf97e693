/**
 * Reduces how often nodes send the state of a busy cluster to the dashboard. Under load, an update is most
 * expensive, and shows little more than changing numbers. So two of three updates are skipped.
 */

/** The cluster is busy if its log grows by more entries than this between two updates, which are 100 ms apart. */
const BUSY_ENTRIES = 100;
const SKIPS_IN_A_ROW = 2;

export class UpdateThrottle {
  #lastIndex = 0;
  #skipsLeft = 0;

  /** Counts an update that is due, and returns true if the caller should skip it. `index` is the newest log index. */
  shouldSkip(index: number): boolean {
    const isBusy = index - this.#lastIndex > BUSY_ENTRIES;
    this.#lastIndex = index;
    this.#skipsLeft =
      isBusy && this.#skipsLeft === 0 ? SKIPS_IN_A_ROW : Math.max(0, this.#skipsLeft - 1);
    return this.#skipsLeft > 0;
  }
}
