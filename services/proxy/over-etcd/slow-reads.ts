/**
 * Distinguishes a slow read from a stuck read at one member. The router moves reads away from a member that answers no
 * read. But etcd builds a whole response before its first byte, and a slow link needs long for the rest. Another member
 * would only do that work again. Times are milliseconds.
 */

/** When the router takes requests away from a member of etcd (`RouterConfig`). */
export const FAILURE_DETECTION = {
  // This is about three polls of a member's status.
  nodeSilenceMs: 500,
  pollsNodes: true,
  hasParallelReads: false,
  // This leaves time for the probe that shows that a read is only slow.
  readStallMs: 3_000,
  // Followers of etcd may need some seconds to notice that their leader is gone.
  unreachableFactor: 8,
  forwarderStallMs: 1_500,
  // etcd does not say whether a member has restarted, so each broken connection would count as a crash.
  limitsLostAttempts: false,
} as const;

/**
 * Both times are well below the router's timeouts: for a silent member, for its reads, and for a page at the leader.
 */
const REPORT_INTERVAL_MS = 50;
const PROBE_AFTER_MS = 500;

export class SlowReads {
  #openCount = 0;
  #probeAt = Infinity;
  #reportAt = -Infinity;

  begin(now: number): void {
    if (this.#openCount++ === 0) this.#probeAt = now + PROBE_AFTER_MS;
  }

  end(now: number): void {
    this.#openCount -= 1;
    this.#probeAt = now + PROBE_AFTER_MS;
  }

  /**
   * Records that bytes of a response have arrived, or that a probe has succeeded. Returns whether to tell the router.
   */
  recordProgress(now: number): boolean {
    if (now < this.#reportAt) return false;
    this.#reportAt = now + REPORT_INTERVAL_MS;
    this.#probeAt = now + PROBE_AFTER_MS;
    return true;
  }

  /**
   * Whether to send a *probe* now: a small linearizable read. A member that is frozen or cut off cannot answer the
   * probe.
   */
  startProbe(now: number): boolean {
    if (this.#openCount === 0 || now < this.#probeAt) return false;
    this.#probeAt = now + PROBE_AFTER_MS;
    return true;
  }
}
