/**
 * Keeps a copy of some keys up to date, for a mirror and for settings. It starts over when a watch can't continue, and
 * says when the copy is stale.
 *
 * A watch is silent if nothing changes, but also without a majority. So a linearizable read probes the cluster.
 * Progress notifications would not help: a node answers them alone, and those of an old etcd are not reliable.
 */
import { performance } from 'node:perf_hooks';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import { RelevoError } from './error.js';
import { Freshness } from './session/freshness.js';

/** The pause before the keys are read again is random, because a restore ends the watches of all programs at once. */
const REREAD_PAUSE_MS_MAX = 500;
/** The further pause after a refusal. Each attempt adds a line to the audit log, and may be a failed login. */
const REFUSED_PAUSE_MS = 3_000;

/** A probe may read any key below the prefix. The key need not exist. */
export const PROBE_KEY = 'probe';

export interface Subscriber {
  /** Watches and reads the keys, and calls `onRead` after a read. It settles when it can't continue. */
  follow(signal: AbortSignal, onRead: () => void): Promise<void>;
  /** Makes a small linearizable read. */
  probe(signal: AbortSignal): Promise<unknown>;
  /** Whether to try again after this refusal. Otherwise the subscription ends. */
  canRecover(error: Error): boolean;
  onStale(): void;
  onFresh(): void;
  /** It is called once for refusals that follow each other. */
  onRefused(error: Error): void;
}

export class Subscription {
  readonly #subscriber: Subscriber;
  readonly #stopped = new AbortController();
  /** It is aborted when the subscription ends for good, for any reason. */
  readonly #ended: AbortSignal;
  /** Ends the current watch and its reads. */
  #attempt = new AbortController();
  readonly #freshness = new Freshness(performance.now());
  #timer: NodeJS.Timeout | undefined;
  /** It is true from the report of a refusal until the next successful read. */
  #isRefused = false;

  /** Begins at once. Each of `signals` ends it. */
  constructor(subscriber: Subscriber, signals: readonly AbortSignal[]) {
    this.#subscriber = subscriber;
    this.#ended = AbortSignal.any([this.#stopped.signal, ...signals]);
    void this.#run();
  }

  get isStale(): boolean {
    return this.#freshness.isStale || this.#ended.aborted;
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #run(): Promise<void> {
    this.#ended.addEventListener('abort', () => this.#attempt.abort(), { once: true });
    this.#armTimer();
    while (!this.#ended.aborted) {
      this.#attempt = new AbortController();
      const { signal } = this.#attempt;
      try {
        await this.#subscriber.follow(signal, () => {
          if (!signal.aborted) this.#onRead();
        });
      } catch (error) {
        if (!signal.aborted && !isTransient(error)) this.#onRefused(error as Error);
      }
      this.#attempt.abort();
      this.#freshness.onWatchEnded();
      const pauseMs =
        Math.random() * REREAD_PAUSE_MS_MAX + (this.#isRefused ? REFUSED_PAUSE_MS : 0);
      await sleepUnlessAborted(pauseMs, this.#ended);
    }
    clearTimeout(this.#timer);
  }

  #onRead(): void {
    this.#isRefused = false;
    if (this.#freshness.isStale) queueMicrotask(() => this.#subscriber.onFresh());
    this.#freshness.onRead(performance.now());
    this.#armTimer();
  }

  #onRefused(error: Error): void {
    if (this.#subscriber.canRecover(error)) {
      if (this.#isRefused) return;
      this.#isRefused = true;
      this.#freshness.onRefused();
    } else {
      this.stop();
    }
    queueMicrotask(() => this.#subscriber.onRefused(error));
  }

  #armTimer(): void {
    clearTimeout(this.#timer);
    const waitMs = Math.max(0, Math.ceil(this.#freshness.deadline - performance.now()));
    if (waitMs < Infinity) this.#timer = setTimeout(() => this.#tick(), waitMs);
  }

  #tick(): void {
    const due = this.#freshness.tick(performance.now());
    this.#armTimer();
    if (due === 'probe') void this.#probe(this.#attempt.signal);
    else if (due === 'stale') {
      // A resumed watch does not say when it has caught up, so the copy starts over.
      this.#attempt.abort();
      this.#subscriber.onStale();
    }
  }

  async #probe(signal: AbortSignal): Promise<void> {
    const [{ status }] = await Promise.allSettled([this.#subscriber.probe(signal)]);
    if (signal.aborted) return;
    if (status === 'fulfilled') this.#freshness.onRead(performance.now());
    else this.#freshness.onProbeFailed(performance.now());
    this.#armTimer();
  }
}

function isTransient(error: unknown): boolean {
  if (!(error instanceof RelevoError)) return false;
  const hasLostHistory = error.code === 'revision-compacted' || error.code === 'cluster-replaced';
  return hasLostHistory || error.outcome === 'not-done';
}
