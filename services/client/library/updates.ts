/**
 * The algorithm behind `update` and `increment`: read the key, compute, and write if the key is unchanged.
 * Only a failed comparison causes a retry, because only then it is certain that nothing was written.
 *
 * The updates of one client take turns for each key, so they never conflict with each other. Between clients, the loser
 * of a conflict gets the new value from its failed transaction, and retries at once. The winner must read before its
 * next update, so it cannot keep the key to itself.
 */
import { performance } from 'node:perf_hooks';
import { RelevoError } from './error.js';
import { toFullKey } from './full-keys.js';
import { describeKey } from './results.js';
import type {
  CallOptions,
  Compare,
  Data,
  Keys,
  LeaseId,
  Pair,
  Txn,
  UpdateOptions,
  Value,
} from './types.js';

/** Computes the new value of a key, or undefined to write nothing. */
type Compute<Result> = (current: Pair | null) => Result | Promise<Result>;

/** Builds the transaction of a compare-and-set. Without `lease`, a key that exists keeps its current lease. */
export function casTxn(
  key: Data,
  expected: Value | Pair | null,
  value: Value,
  lease: LeaseId | undefined,
): Txn {
  const keepLease = expected !== null && lease === undefined;
  return {
    compares: [toCompare(key, expected)],
    success: [{ kind: 'put', key, value, lease, keepLease }],
  };
}

function toCompare(key: Data, expected: Value | Pair | null): Compare {
  if (expected === null || (typeof expected === 'object' && 'modRevision' in expected)) {
    return { key, target: 'modRevision', result: 'equal', value: expected?.modRevision ?? 0 };
  }
  const value = typeof expected === 'number' ? String(expected) : expected;
  return { key, target: 'value', result: 'equal', value };
}

/** The updates of one client and its namespaces. */
export class Updates {
  readonly #defaultTimeoutMs: number;
  /** For each key with updates, a promise that resolves when all these updates have ended. */
  readonly #queues = new Map<string, Promise<void>>();

  constructor(defaultTimeoutMs: number) {
    this.#defaultTimeoutMs = defaultTimeoutMs;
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
    const limits = new Limits(key, options.timeoutMs ?? this.#defaultTimeoutMs, options.signal);
    const earlier = this.#queues.get(id);
    const result = limits
      .wait(earlier)
      .then(() => retryUntilWritten(keys, key, compute, options, limits));
    const all: Promise<void> = Promise.allSettled([earlier, result]).then(() => {
      if (this.#queues.get(id) === all) this.#queues.delete(id);
    });
    this.#queues.set(id, all);
    return result;
  }
}

async function retryUntilWritten<Result extends Value | undefined>(
  keys: Keys,
  key: Buffer,
  compute: Compute<Result>,
  { lease, lock }: UpdateOptions,
  limits: Limits,
): Promise<Result> {
  let current = await keys.get(key, limits.options());
  while (true) {
    const value = await limits.wait(compute(current));
    if (value === undefined) return value;
    if (typeof value === 'number' && !Number.isFinite(value)) {
      const text = `${describeKey(key)} was not updated: the function returned ${value}; for a missing key, it gets undefined`;
      throw new RelevoError('wrong-value', 'refused', text);
    }
    const { compares = [], success } = casTxn(key, current, value, lease);
    const txn: Txn = {
      compares: lock === undefined ? compares : [...compares, lock.isOwner],
      success,
      failure: [{ kind: 'range', key }],
    };
    const result = await keys.txn(txn, limits.options()).catch((error: unknown) => {
      throw withoutRequestId(error, key);
    });
    if (result.succeeded) return value;
    const [read] = result.results;
    if (result.pairsOmitted || read?.kind !== 'range') {
      current = await keys.get(key, limits.options());
    } else if (read.pairs[0]?.modRevision === current?.modRevision) {
      // The key is unchanged, so the other comparison has failed.
      const text = `${describeKey(key)} was not updated: this client no longer owns the lock`;
      throw new RelevoError('not-owner', 'refused', text);
    } else current = read.pairs[0] ?? null;
  }
}

/** The caller cannot repeat the transaction of an update, so the error must not advise that. */
function withoutRequestId(error: unknown, key: Buffer): unknown {
  if (!(error instanceof RelevoError) || error.outcome !== 'unknown') return error;
  const reason = error.message.replace(/;.*/, '');
  const text = `${reason}; ${describeKey(key)} may have been updated: read it before you try again`;
  return new RelevoError(error.code, 'unknown', text);
}

/** Applies the user's timeout and signal to a whole update. */
class Limits {
  readonly #deadline: number;

  constructor(
    private readonly key: Buffer,
    private readonly timeoutMs: number,
    private readonly signal: AbortSignal | undefined,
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
    return new Promise((resolve, reject) => {
      const stop = (): void => {
        cleanUp();
        reject(this.#error());
      };
      const cleanUp = (): void => {
        clearTimeout(timer);
        this.signal?.removeEventListener('abort', stop);
      };
      this.signal?.addEventListener('abort', stop);
      const timer = setTimeout(stop, Math.max(0, this.#deadline - performance.now()));
      Promise.resolve(pending).finally(cleanUp).then(resolve, reject);
      if (this.signal?.aborted) stop();
    });
  }

  #error(): RelevoError {
    const text = `${describeKey(this.key)} was not updated`;
    return this.signal?.aborted
      ? new RelevoError('cancelled', 'not-done', `${text}: the call was cancelled`)
      : new RelevoError('timeout', 'not-done', `${text} within ${this.timeoutMs} ms; try again`);
  }
}
