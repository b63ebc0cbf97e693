/**
 * The writes that use the method `Modify`: counters, times to live, `cas` and `update`.
 *
 * `update` reads the key, computes, and writes if the key is unchanged. Only a failed comparison causes a retry, because only then it
 * is certain that nothing was written. The updates of one client take turns for each key, so they never conflict with each other.
 */
import { performance } from 'node:perf_hooks';
import { conflictBackoffMs } from '../session/retry-policy.js';
import { callMethod } from './call-method.js';
import type { Calls } from './calls.js';
import { RelevoError } from './error.js';
import { toFullKey } from './full-keys.js';
import { modifyRequest, type Modification } from './requests.js';
import { describeKey } from './results.js';
import { isValue } from './signatures.js';
import type {
  CallOptions,
  Compare,
  Data,
  Keys,
  ModifyOptions,
  Pair,
  UpdateOptions,
  Value,
  Written,
} from './types.js';

/** Computes the new value of a key, or undefined to write nothing. */
type Compute<Result> = (current: Pair | null) => Result | Promise<Result>;

interface Modified {
  readonly written: Written;
  /** False if the key was not as expected, so that nothing was written. */
  readonly succeeded: boolean;
  readonly sum: number;
}

/** Returns the condition of a compare-and-set. */
export function toCompare(key: Data, expected: Value | Pair | null): Compare {
  if (expected === null || (typeof expected === 'object' && 'modRevision' in expected)) {
    return { key, target: 'modRevision', result: 'equal', value: expected?.modRevision ?? 0 };
  }
  const value = typeof expected === 'number' ? String(expected) : expected;
  return { key, target: 'value', result: 'equal', value };
}

export const notOwnerError = (): RelevoError =>
  new RelevoError(
    'not-owner',
    'refused',
    'nothing was written: this client no longer owns the lock',
  );

/** A client shares this object with its namespaces. */
export class Updates {
  readonly #calls: Calls;
  readonly #defaultTimeoutMs: number;
  /** For each key with updates, a promise that resolves when all these updates have ended. */
  readonly #queues = new Map<string, Promise<void>>();

  constructor(calls: Calls, defaultTimeoutMs: number) {
    this.#calls = calls;
    this.#defaultTimeoutMs = defaultTimeoutMs;
  }

  get clientClosed(): AbortSignal {
    return this.#calls.closed;
  }

  /** These promises resolve when the updates that have begun so far have ended. */
  get pending(): Promise<void>[] {
    return [...this.#queues.values()];
  }

  /** Sends one write. The keys include the prefix of their namespace. Rejects with `not-owner` if `options.lock` is lost. */
  async modify(key: Data, change: Modification, options: ModifyOptions): Promise<Modified> {
    const request = modifyRequest(key, change, options);
    const { response, metadata } = await callMethod(this.#calls, 'Modify', request, options);
    const { succeeded, failedCompare, sum } = response;
    if (!succeeded && options.lock !== undefined && failedCompare === 0) throw notOwnerError();
    return { written: metadata, succeeded, sum };
  }

  /** Resolves with the last result of `compute`. */
  run<Result extends Value | undefined>(
    keys: Keys,
    givenKey: Data,
    compute: Compute<Result>,
    options: UpdateOptions,
  ): Promise<Result> {
    // This is a copy, because the caller may change its buffer.
    const key = Buffer.from(givenKey);
    const id = Buffer.from(toFullKey(keys, key)).toString('latin1');
    const limits = new Limits(
      key,
      options.timeoutMs ?? this.#defaultTimeoutMs,
      options.signal,
      this.#calls.closed,
    );
    const earlier = this.#queues.get(id);
    const result = limits
      .wait(earlier)
      .then(() => this.#retryUntilWritten(keys, key, compute, options, limits));
    const all: Promise<void> = Promise.allSettled([earlier, result]).then(() => {
      if (this.#queues.get(id) === all) this.#queues.delete(id);
    });
    this.#queues.set(id, all);
    return result;
  }

  async #retryUntilWritten<Result extends Value | undefined>(
    keys: Keys,
    key: Buffer,
    compute: Compute<Result>,
    options: UpdateOptions,
    limits: Limits,
  ): Promise<Result> {
    const fullKey = toFullKey(keys, key);
    for (let attempts = 1; ; attempts++) {
      const current = await keys.get(key, limits.options());
      const value = await limits.wait(compute(current));
      if (value === undefined) return value;
      if (!isValue(value)) {
        const text = `${describeKey(key)} was not updated: ${describeWrongResult(value)}`;
        throw new RelevoError('wrong-value', 'refused', text);
      }
      const change = { value, expected: toCompare(fullKey, current) };
      const { succeeded } = await this.modify(fullKey, change, {
        ...options,
        ...limits.options(),
      }).catch((error: unknown) => {
        throw withoutRequestId(error, key);
      });
      if (succeeded) return value;
      const pauseMs = conflictBackoffMs(attempts, Math.random());
      if (pauseMs === null) {
        const text = `nothing was written: other clients changed ${describeKey(key)} during each of ${attempts} attempts; try again, or use increment or a lock`;
        throw new RelevoError('conflict', 'not-done', text);
      }
      await limits.pause(pauseMs);
    }
  }
}

function describeWrongResult(value: unknown): string {
  return typeof value === 'number'
    ? `the function returned ${value}; for a missing key, it gets undefined`
    : 'the function has to return text, bytes or a number; use JSON.stringify for other values';
}

/** The caller cannot repeat the write of an update, so the error must not advise that. */
function withoutRequestId(error: unknown, key: Buffer): unknown {
  if (!(error instanceof RelevoError) || error.outcome !== 'unknown') return error;
  const text = `${error.reason}; ${describeKey(key)} may have been updated: read it before you try again`;
  return new RelevoError(error.code, 'unknown', text);
}

/** Applies the user's timeout and signal to a whole update. */
class Limits {
  readonly #deadline: number;

  constructor(
    private readonly key: Buffer,
    private readonly timeoutMs: number,
    private readonly signal: AbortSignal | undefined,
    private readonly closed: AbortSignal,
  ) {
    this.#deadline = performance.now() + timeoutMs;
  }

  /** Returns the options of the next request. Throws if the update must end. */
  options(): CallOptions {
    const leftMs = Math.floor(this.#deadline - performance.now());
    if (leftMs <= 0 || this.signal?.aborted) throw this.#error();
    return { timeoutMs: leftMs, signal: this.signal };
  }

  /** Waits for something that is not a request. Rejects if the update must end. */
  wait<Result>(pending: Result | Promise<Result>): Promise<Result> {
    const signals = [this.signal, this.closed];
    return new Promise((resolve, reject) => {
      const stop = (): void => {
        cleanUp();
        reject(this.#error());
      };
      const cleanUp = (): void => {
        clearTimeout(timer);
        for (const signal of signals) signal?.removeEventListener('abort', stop);
      };
      for (const signal of signals) signal?.addEventListener('abort', stop);
      const timer = setTimeout(stop, Math.max(0, this.#deadline - performance.now()));
      Promise.resolve(pending).finally(cleanUp).then(resolve, reject);
      if (signals.some((signal) => signal?.aborted)) stop();
    });
  }

  pause(ms: number): Promise<void> {
    // The timer of `wait` keeps the process alive, but only until the update must end.
    return this.wait(new Promise<void>((resolve) => void setTimeout(resolve, ms).unref()));
  }

  #error(): RelevoError {
    const text = `${describeKey(this.key)} was not updated`;
    if (this.closed.aborted)
      return new RelevoError('closed', 'not-done', `${text}: the client was closed`);
    return this.signal?.aborted
      ? new RelevoError('cancelled', 'not-done', `${text}: the call was cancelled`)
      : new RelevoError('timeout', 'not-done', `${text} within ${this.timeoutMs} ms; try again`);
  }
}
