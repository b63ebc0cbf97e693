/**
 * Reduces how often the state of a busy cluster is sent to its watchers. Under load an update costs the most and shows
 * little more than changing numbers. So two of three updates are skipped.
 */

/** New entries between two updates (100 ms) above which the cluster counts as busy: 1,000 a second. */
const BUSY_ENTRIES = 100;
const SKIPS_IN_A_ROW = 2;

export class UpdateThrottle {
  #lastIndex = 0;
  #skipsLeft = 0;

  /** Whether to skip the update that is due. `index`: the newest log index. */
  shouldSkip(index: number): boolean {
    const isBusy = index - this.#lastIndex > BUSY_ENTRIES;
    this.#lastIndex = index;
    this.#skipsLeft =
      isBusy && this.#skipsLeft === 0 ? SKIPS_IN_A_ROW : Math.max(0, this.#skipsLeft - 1);
    return this.#skipsLeft > 0;
  }
}
