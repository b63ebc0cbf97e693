/**
 * Remembers the logins that poll the status. A check costs calls to the cluster, and takes seconds during an outage,
 * when the status matters most. So a login that keeps polling is checked once a second, and no poll waits for that.
 */

const RECHECK_MS = 1_000;
/** A user who loses the right to see the cluster gets statuses for at most this long, plus the time of one check. */
const VALID_MS = 2_000;
const LOGINS_MAX = 1_000;

export class PollingLogins {
  /** When each login has last passed a check. It is Infinity while the next check runs. */
  readonly #passedAt = new Map<string, number>();

  /** Resolves or rejects as `check` does, unless the login has just passed a check. */
  async authorise(login: string, check: () => Promise<boolean>): Promise<boolean> {
    const ageMs = performance.now() - (this.#passedAt.get(login) ?? -Infinity);
    if (ageMs >= VALID_MS) return this.#check(login, check);

    if (ageMs >= RECHECK_MS) {
      this.#passedAt.set(login, Infinity);
      // After a failure, the next poll waits for its own check, and reports the reason.
      this.#check(login, check).catch(() => undefined);
    }
    return true;
  }

  async #check(login: string, check: () => Promise<boolean>): Promise<boolean> {
    const hasPassed = await check().finally(() => this.#passedAt.delete(login));
    if (this.#passedAt.size >= LOGINS_MAX) this.#passedAt.clear();
    if (hasPassed) this.#passedAt.set(login, performance.now());
    return hasPassed;
  }
}
