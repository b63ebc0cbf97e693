/** A token bucket: it allows `capacity` events at once, and then a fixed rate. */
export class TokenBucket {
  readonly #capacity: number;
  readonly #perSecond: number;
  #tokens: number;
  #updatedAt: number;

  /** The bucket starts full, with `capacity` tokens. All times are in ms, from a monotonic clock. */
  constructor(capacity: number, perSecond: number, now: number) {
    this.#capacity = capacity;
    this.#perSecond = perSecond;
    this.#tokens = capacity;
    this.#updatedAt = now;
  }

  tokensAt(now: number): number {
    const earned = ((now - this.#updatedAt) * this.#perSecond) / 1_000;
    return Math.min(this.#capacity, this.#tokens + earned);
  }

  /** Takes one token. Returns false if none is left. */
  tryTake(now: number): boolean {
    this.#tokens = this.tokensAt(now);
    this.#updatedAt = now;
    if (this.#tokens < 1) return false;
    this.#tokens -= 1;
    return true;
  }

  addToken(): void {
    this.#tokens = Math.min(this.#capacity, this.#tokens + 1);
  }

  refill(): void {
    this.#tokens = this.#capacity;
  }
}
