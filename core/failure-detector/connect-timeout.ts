/**
 * The rule for all timeouts of connecting: an attempt may wait twice as long as the previous attempt has waited. So the
 * timeout doubles while it is too short, and then follows the measured delay.
 */

const TIMEOUT_MS_MAX = 20_000;

export function connectTimeoutMs(firstMs: number, lastWaitMs: number): number {
  return Math.max(firstMs, Math.min(TIMEOUT_MS_MAX, Math.ceil(2 * lastWaitMs)));
}

/** Carries the timeout from one attempt to the next. */
export class ConnectTimeout {
  #lastWaitMs = 0;

  constructor(readonly firstMs: number) {}

  get ms(): number {
    return connectTimeoutMs(this.firstMs, this.#lastWaitMs);
  }

  /**
   * Records how long an attempt has waited, with or without success. The wait for a vanished host must not count: TCP
   * retransmits less and less often, so a long attempt would notice late that the host is back.
   */
  record(waitMs: number): void {
    this.#lastWaitMs = waitMs;
  }
}
