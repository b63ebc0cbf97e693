/** The results of a load test as its clients saw them. The data of the cluster must match them. */

export type PutOutcome = 'acknowledged' | 'not-done' | 'refused' | 'unknown';

export interface Failure {
  readonly code: string;
  readonly outcome: 'not-done' | 'refused' | 'unknown';
  readonly message: string;
  readonly atMs: number;
  readonly isRead: boolean;
}

export interface Gap {
  /** When the gap began, on the clock of `performance.now()`. */
  readonly fromMs: number;
  readonly lengthMs: number;
}

export class LoadRecord {
  readonly prefix: string;
  readonly startedMs: number;
  /** The results by key. Each key is written at most once. */
  readonly puts = new Map<string, PutOutcome>();
  /** The increments of each counter, by its key. The load fills this in when it stops. */
  readonly counters = new Map<
    string,
    { readonly acknowledged: number; readonly unknown: number }
  >();
  readonly failures: Failure[] = [];
  /** Linearizable reads that missed an acknowledged write. */
  readonly staleReads: string[] = [];
  reads = 0;
  /** The time and the latency of each answered read. */
  readonly #readsMs: { readonly atMs: number; readonly tookMs: number }[] = [];
  /** When each write was acknowledged, in order. */
  readonly #acknowledgedMs: number[] = [];
  readonly #now: () => number;

  constructor(prefix: string, now: () => number = () => performance.now()) {
    this.prefix = prefix;
    this.#now = now;
    this.startedMs = now();
  }

  /** Number of acknowledged puts and increments. */
  get writesAcknowledged(): number {
    return this.#acknowledgedMs.length;
  }

  acknowledged(): void {
    this.#acknowledgedMs.push(this.#now());
  }

  putEnded(key: string, end: PutOutcome): void {
    if (this.puts.has(key)) throw new Error(`the load wrote ${key} twice`);
    this.puts.set(key, end);
    if (end === 'acknowledged') this.acknowledged();
  }

  readEnded(key: string, showedTheWrite: boolean, tookMs: number): void {
    this.reads += 1;
    this.#readsMs.push({ atMs: this.#now(), tookMs });
    if (!showedTheWrite) this.staleReads.push(key);
  }

  failed(code: string, outcome: Failure['outcome'], message: string, isRead = false): void {
    this.failures.push({ code, outcome, message, atMs: this.#now(), isRead });
  }

  /** The highest latency of the reads that were answered after `afterMs`. */
  slowestReadMs(afterMs = this.startedMs): number {
    const times = this.#readsMs.filter(({ atMs }) => atMs >= afterMs).map(({ tookMs }) => tookMs);
    return times.reduce((slowest, ms) => Math.max(slowest, ms), 0);
  }

  /** The longest period without an acknowledged write that ended after `afterMs`. */
  longestGap(afterMs = this.startedMs): Gap {
    let gap: Gap = { fromMs: afterMs, lengthMs: 0 };
    let previous = this.startedMs;
    for (const at of this.#acknowledgedMs) {
      if (at >= afterMs && at - previous > gap.lengthMs) {
        gap = { fromMs: previous, lengthMs: at - previous };
      }
      previous = at;
    }
    return gap;
  }

  /** Acknowledged writes per second in [fromMs, toMs). */
  rate(fromMs: number, toMs: number): number {
    const count = this.#acknowledgedMs.filter((at) => at >= fromMs && at < toMs).length;
    return toMs > fromMs ? (count * 1_000) / (toMs - fromMs) : 0;
  }
}
