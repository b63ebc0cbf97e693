/**
 * Reduces how often the state of a busy cluster is sent to its watchers. Under load an update costs the most and shows
 * little more than changing numbers. So two of three updates are skipped.
 */

/** New entries between two updates (100 ms) above which the cluster counts as busy: 1,000 a second. */
const BUSY_ENTRIES = 100;
const LEFT_OUT = 2;

export class UpdateThrottle {
  #index = 0;
  #left = 0;

  /** Whether to skip the update that is due. `index`: the newest log index. */
  shouldSkip(index: number): boolean {
    const isBusy = index - this.#index > BUSY_ENTRIES;
    this.#index = index;
    this.#left = isBusy && this.#left === 0 ? LEFT_OUT : Math.max(0, this.#left - 1);
    return this.#left > 0;
  }
}
