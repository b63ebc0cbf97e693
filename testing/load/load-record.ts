/** The results of a load test as its clients saw them. The data of the cluster must match them. */

export type PutOutcome = 'acknowledged' | 'not-done' | 'refused' | 'unknown';

interface Failure {
  readonly code: string;
  readonly outcome: 'not-done' | 'refused' | 'unknown';
  readonly message: string;
}

export class LoadRecord {
  readonly prefix: string;
  readonly startedMs: number;
  /** The results by key. Each key is written at most once. */
  readonly puts = new Map<string, PutOutcome>();
  /** The increments of each counter, by its key. */
  readonly counters = new Map<string, { acknowledged: number; unknown: number }>();
  readonly failures: Failure[] = [];
  /** Linearizable reads that missed an acknowledged write. */
  readonly staleReads: string[] = [];
  reads = 0;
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

  readEnded(key: string, showedTheWrite: boolean): void {
    this.reads += 1;
    if (!showedTheWrite) this.staleReads.push(key);
  }

  /** The longest period between the start and the last acknowledged write that had no such write. */
  get longestGapMs(): number {
    let longest = 0;
    let previous = this.startedMs;
    for (const at of this.#acknowledgedMs) {
      longest = Math.max(longest, at - previous);
      previous = at;
    }
    return longest;
  }
}
