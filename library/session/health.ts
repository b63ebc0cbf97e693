/**
 * Judges a service by its checks, for a registration and for `relevo run`. One passed check makes it healthy. A busy
 * service fails a check now and then, so only several failures in a row make it unhealthy. Times are in ms.
 */

export const CHECK_INTERVAL_MS = 1_000;
const FAILED_CHECKS_MAX = 3;

export class Health {
  /** The failed checks in a row. Before its first check, a service is not healthy. */
  #failures = FAILED_CHECKS_MAX;
  #checkAt = 0;

  get isHealthy(): boolean {
    return this.#failures < FAILED_CHECKS_MAX;
  }

  /** When the next check is due. It is Infinity during a check. */
  get deadline(): number {
    return this.#checkAt;
  }

  /** Whether the caller must begin a check now. */
  beginCheck(now: number): boolean {
    if (now < this.#checkAt) return false;
    this.#checkAt = Infinity;
    return true;
  }

  onChecked(hasPassed: boolean, now: number): void {
    this.#checkAt = now + CHECK_INTERVAL_MS;
    this.#failures = hasPassed ? 0 : this.#failures + 1;
  }
}
