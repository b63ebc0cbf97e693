/**
 * Applies the user's timeout and signal to a whole operation of many calls, such as an update or the wait for a lock.
 */
import { performance } from 'node:perf_hooks';
import type { Calls } from './calls.js';
import { asNotDone, RelevoError } from './error.js';
import type { CallOptions } from './types.js';

export class Deadline {
  readonly #calls: Calls;
  readonly #timeoutMs: number | undefined;
  readonly #endsAt: number;
  readonly #signal: AbortSignal | undefined;
  readonly #closed: AbortSignal;
  readonly #signals: readonly AbortSignal[];
  readonly #consequence: () => string;
  /** Only `cancellingOptions` needs this timer, so it starts there. */
  #timeout: AbortSignal | undefined;

  /**
   * Without `timeoutMs`, there is no time limit. `closed` is aborted when the client closes. `consequence` begins the
   * message of an error, as in "KEY was not updated".
   */
  constructor(
    calls: Calls,
    timeoutMs: number | undefined,
    signal: AbortSignal | undefined,
    closed: AbortSignal,
    consequence: () => string,
  ) {
    this.#calls = calls;
    this.#timeoutMs = timeoutMs;
    this.#endsAt = performance.now() + (timeoutMs ?? Infinity);
    this.#signal = signal;
    this.#closed = closed;
    this.#signals = signal ? [signal, closed] : [closed];
    this.#consequence = consequence;
  }

  /**
   * Returns options that give a call the remaining time, so it reports its own outcome.
   * Throws if the operation must end.
   */
  options(): CallOptions {
    const leftMs = Math.floor(this.#leftMs());
    if (leftMs === 0 || this.#signal?.aborted) throw this.#error();
    return { timeoutMs: leftMs === Infinity ? undefined : leftMs, signal: this.#signal };
  }

  /**
   * Returns options whose signal cancels a call or a watch when the operation must end. Pass its error to `explain`.
   */
  cancellingOptions(extraSignal?: AbortSignal): CallOptions & { readonly signal: AbortSignal } {
    if (this.#timeoutMs !== undefined)
      this.#timeout ??= AbortSignal.timeout(Math.ceil(this.#leftMs()));
    const signals = [this.#timeout, this.#signal, this.#closed, extraSignal].filter(
      (signal) => signal !== undefined,
    );
    return { signal: AbortSignal.any(signals), timeoutMs: this.#timeoutMs };
  }

  /** Returns the error for the user, if a failed call leaves nothing behind. It never has the outcome `unknown`. */
  explain(error: unknown): unknown {
    const explained =
      error instanceof RelevoError && this.#timeout?.aborted === true
        ? new RelevoError('timeout', 'not-done', this.#describeTimeout())
        : asNotDone(error, this.#consequence());
    // A call's own message already describes the connection.
    return explained === error ? error : this.#calls.explainTimeout(explained);
  }

  /** Waits for something that is not a call. Rejects if the operation must end. */
  wait<Result>(pending: Result | Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const stop = (): void => {
        cleanUp();
        reject(this.#error());
      };
      const cleanUp = (): void => {
        clearTimeout(timer);
        for (const signal of this.#signals) signal.removeEventListener('abort', stop);
      };
      for (const signal of this.#signals) signal.addEventListener('abort', stop);
      const timer = this.#timeoutMs === undefined ? undefined : setTimeout(stop, this.#leftMs());
      Promise.resolve(pending).finally(cleanUp).then(resolve, reject);
      if (this.#signals.some((signal) => signal.aborted)) stop();
    });
  }

  pause(ms: number): Promise<void> {
    // The timer of `wait` keeps the process alive, but only until the operation must end.
    return this.wait(new Promise<void>((resolve) => void setTimeout(resolve, ms).unref()));
  }

  #leftMs(): number {
    return Math.max(0, this.#endsAt - performance.now());
  }

  #describeTimeout(): string {
    return `${this.#consequence()} within ${this.#timeoutMs} ms`;
  }

  #error(): RelevoError {
    if (this.#closed.aborted)
      return new RelevoError('closed', 'not-done', `${this.#consequence()}: the client was closed`);
    if (this.#signal?.aborted)
      return new RelevoError(
        'cancelled',
        'not-done',
        `${this.#consequence()}: the call was cancelled`,
      );
    const text = `${this.#describeTimeout()}; try again`;
    return this.#calls.explainTimeout(new RelevoError('timeout', 'not-done', text));
  }
}
