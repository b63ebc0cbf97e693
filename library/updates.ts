/**
 * The writes that use the method `Modify`: counters, times to live, `cas` and `update`.
 *
 * `update` reads the key, computes, and writes if the key is unchanged. Only a failed comparison causes a retry,
 * because only then it is certain that nothing was written. The updates of one client take turns for each key,
 * so they never conflict with each other.
 */
import { conflictBackoffMs } from './session/retry-policy.js';
import { callMethod } from './call-method.js';
import type { Calls } from './calls.js';
import { Deadline } from './deadline.js';
import { RelevoError } from './error.js';
import { toFullKey } from './full-keys.js';
import { modifyRequest, type Modification } from './requests.js';
import { describeKey } from './utf8.js';
import { isValue } from './signatures.js';
import type {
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
  /** For each key with updates, a promise that resolves when all these updates have ended. */
  readonly #queues = new Map<string, Promise<void>>();

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  get clientClosing(): AbortSignal {
    return this.#calls.lifeCycle.closing;
  }

  /** These promises resolve when the updates that have begun so far have ended. */
  get pending(): Promise<void>[] {
    return [...this.#queues.values()];
  }

  /**
   * Sends one write. The keys include the prefix of their namespace. Rejects with `not-owner` if
   * `options.lock` is lost.
   */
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
    const deadline = new Deadline(
      this.#calls,
      options.timeoutMs ?? this.#calls.timeoutMs,
      options.signal,
      this.#calls.lifeCycle.closed,
      () => `${describeKey(key)} was not updated`,
    );
    const earlier = this.#queues.get(id);
    const result = deadline
      .wait(earlier)
      .then(() => this.#retryUntilWritten(keys, key, compute, options, deadline));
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
    deadline: Deadline,
  ): Promise<Result> {
    const fullKey = toFullKey(keys, key);
    for (let attempts = 1; ; attempts++) {
      const current = await keys.get(key, deadline.options());
      const value = await deadline.wait(compute(current));
      if (value === undefined) return value;
      if (!isValue(value)) {
        const text = `${describeKey(key)} was not updated: ${describeWrongResult(value)}`;
        throw new RelevoError('wrong-value', 'refused', text);
      }
      const change = { value, expected: toCompare(fullKey, current) };
      const { succeeded } = await this.modify(fullKey, change, {
        ...options,
        ...deadline.options(),
      }).catch((error: unknown) => {
        if (!(error instanceof RelevoError) || error.outcome !== 'unknown') throw error;
        throw this.#calls.explainTimeout(withoutRequestId(error, key));
      });
      if (succeeded) return value;
      const pauseMs = conflictBackoffMs(attempts, Math.random());
      if (pauseMs === null) {
        const text = `nothing was written: other clients changed ${describeKey(key)} during each of ${attempts} attempts; try again, or use increment or a lock`;
        throw new RelevoError('conflict', 'not-done', text);
      }
      await deadline.pause(pauseMs);
    }
  }
}

function describeWrongResult(value: unknown): string {
  return typeof value === 'number'
    ? `the function returned ${value}; for a missing key, it gets undefined`
    : 'the function has to return text, bytes or a number; use JSON.stringify for other values';
}

/** The caller cannot repeat the write of an update, so the error must not advise that. */
function withoutRequestId(error: RelevoError, key: Buffer): RelevoError {
  const text = `${error.reason}; ${describeKey(key)} may have been updated: read it before you try again`;
  return new RelevoError(error.code, 'unknown', text);
}
