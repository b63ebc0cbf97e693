/** Seeded random numbers (xorshift32), so that many clients do not dial the same address at the same time. */

/** A pause varies by this fraction in both directions. */
const SPREAD = 0.25;
const STEPS = 1024;

export class Jitter {
  /** It is never 0. */
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0 || 1;
  }

  vary(pauseMs: number): number {
    const fraction = this.below(STEPS) / STEPS;
    return pauseMs * (1 - SPREAD + 2 * SPREAD * fraction);
  }

  /** Returns a whole number from 0 to `limit - 1`. */
  below(limit: number): number {
    let x = this.#state;
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    this.#state = x >>> 0;
    return this.#state % limit;
  }
}
