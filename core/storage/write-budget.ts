/**
 * Limits the average rate at which a node writes a file that it does not need for safety, such as keys.txt.
 * Such a file has the whole state, so without a limit each small change would cost as much as all data.
 *
 * The budget is a token bucket of bytes. A file that is larger than the bucket waits until the bucket has gained the
 * file's whole size. All times are in ms of a monotonic clock.
 */

export interface WriteBudgetLimits {
  readonly bytesPerSecond: number;
  readonly initialBytes: number;
  /** The maximum number of bytes that the bucket keeps after a write, however long the pause before that write was. */
  readonly savedBytesMax: number;
}

export class WriteBudget {
  readonly #limits: WriteBudgetLimits;
  /** The time at which the bucket was empty. This time is in the future if a write took more than the bucket had. */
  #emptyAt: number;

  constructor(limits: WriteBudgetLimits, now: number) {
    this.#limits = limits;
    this.#emptyAt = now - this.msToEarn(limits.initialBytes);
  }

  /** Returns from when on the bucket has this many bytes. */
  availableAt(bytes: number): number {
    return this.#emptyAt + this.msToEarn(bytes);
  }

  spend(bytes: number, now: number): void {
    const savedMsMax = this.msToEarn(this.#limits.savedBytesMax);
    this.#emptyAt = Math.max(this.availableAt(bytes), now - savedMsMax);
  }

  msToEarn(bytes: number): number {
    return (bytes * 1_000) / this.#limits.bytesPerSecond;
  }
}
