/**
 * Decides when a mirror probes the cluster, and when it is stale. Only a linearizable read proves that the cluster
 * works: a watch stays open without a majority, and a quiet prefix has no changes. Times are ms of a monotonic clock.
 */

const STALE_AFTER_MS = 10_000;
/** The rest of `STALE_AFTER_MS` is left for a failover. */
const PROBE_AFTER_MS = 3_000;
const PROBE_RETRY_MS = 500;

export class Freshness {
  /** It is null while the mirror is stale. */
  #staleAt: number | null;
  /** It is Infinity during a probe, and while the mirror has no watch. */
  #probeAt = Infinity;

  /** The mirror has just read its keys, and has no watch yet. */
  constructor(now: number) {
    this.#staleAt = now + STALE_AFTER_MS;
  }

  get isStale(): boolean {
    return this.#staleAt === null;
  }

  /** When `tick` is due, or Infinity. */
  get deadline(): number {
    return this.#staleAt === null ? Infinity : Math.min(this.#staleAt, this.#probeAt);
  }

  /** Records that a read has succeeded while the watch was open. */
  onRead(now: number): void {
    this.#staleAt = now + STALE_AFTER_MS;
    this.#probeAt = now + PROBE_AFTER_MS;
  }

  onProbeFailed(now: number): void {
    this.#probeAt = now + PROBE_RETRY_MS;
  }

  /** Without a watch, a working cluster says nothing about the copy. So the probes end until the next `onRead`. */
  onWatchEnded(): void {
    this.#probeAt = Infinity;
  }

  /** The mirror may not read its keys, so it is stale until the next `onRead`. */
  onRefused(): void {
    this.#staleAt = null;
  }

  /** Returns what is due now. It returns `stale` once for each outage. */
  tick(now: number): 'probe' | 'stale' | null {
    if (this.#staleAt === null || now < this.deadline) return null;
    this.#probeAt = Infinity;
    if (now < this.#staleAt) return 'probe';
    this.#staleAt = null;
    return 'stale';
  }
}
