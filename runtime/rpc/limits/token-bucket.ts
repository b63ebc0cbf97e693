/** A token bucket: allows a burst, then a fixed rate. */
export class Budget {
  readonly #burst: number;
  readonly #perSecond: number;
  #left: number;
  #at: number;

  constructor(burst: number, perSecond: number, now: number) {
    this.#burst = burst;
    this.#perSecond = perSecond;
    this.#left = burst;
    this.#at = now;
  }

  /** Takes one token; false if none is left. `now` in ms, from a monotonic clock. */
  spend(now: number): boolean {
    const earned = ((now - this.#at) * this.#perSecond) / 1_000;
    this.#left = Math.min(this.#burst, this.#left + earned);
    this.#at = now;
    if (this.#left < 1) return false;
    this.#left -= 1;
    return true;
  }

  /** Gives one token back. */
  earn(): void {
    this.#left = Math.min(this.#burst, this.#left + 1);
  }

  refill(): void {
    this.#left = this.#burst;
  }
}
