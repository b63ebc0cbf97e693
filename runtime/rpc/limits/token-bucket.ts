/**
 * A token bucket, which allows a burst of events and then a fixed rate. The servers use it to limit the PINGs and the stream
 * resets of each connection.
 */
export class TokenBucket {
  readonly #burst: number;
  readonly #perSecond: number;
  #tokens: number;
  #updatedAt: number;

  /** The bucket starts full, with `burst` tokens. All times are in ms, from a monotonic clock. */
  constructor(burst: number, perSecond: number, now: number) {
    this.#burst = burst;
    this.#perSecond = perSecond;
    this.#tokens = burst;
    this.#updatedAt = now;
  }

  /** Takes one token. Returns false if none is left. */
  spend(now: number): boolean {
    const earned = ((now - this.#updatedAt) * this.#perSecond) / 1_000;
    this.#tokens = Math.min(this.#burst, this.#tokens + earned);
    this.#updatedAt = now;
    if (this.#tokens < 1) return false;
    this.#tokens -= 1;
    return true;
  }

  /** Gives one token back. */
  earn(): void {
    this.#tokens = Math.min(this.#burst, this.#tokens + 1);
  }

  /** Fills the bucket completely. */
  refill(): void {
    this.#tokens = this.#burst;
  }
}
