/**
 * The base class of `Relevo` and `Namespace`. It builds atomic updates, JSON values, locks and elections on their basic
 * methods (`Keys`), so that these features work in the same way inside a namespace.
 */
import { isUtf8 } from 'node:buffer';
import { checkArguments } from './argument-checks.js';
import { Election } from './election.js';
import { RelevoError } from './error.js';
import type { Leases } from './leases.js';
import {
  tryAcquire,
  acquire,
  runAsOwner,
  type HeldLock,
  type LockOptions,
  type Ownership,
} from './ownership.js';
import { describeKey } from './results.js';
import { KEYSPACE_SIGNATURES } from './signatures.js';
import type {
  CasOptions,
  Data,
  Keys,
  Pair,
  PutOptions,
  PutResult,
  ReadOptions,
  UpdateOptions,
  Value,
} from './types.js';
import { casTxn, type Updates } from './updates.js';

export abstract class Keyspace {
  static {
    checkArguments(this.prototype, KEYSPACE_SIGNATURES);
  }

  abstract readonly lease: Leases;
  /** @internal */
  abstract readonly updates: Updates;

  /**
   * Compare-and-set: writes `value` only if the key is as expected, and resolves with whether it did. `expected` is a
   * value; or a pair from `get`, if the key must not have changed since; or null or undefined, if the key must not
   * exist.
   */
  async cas(
    this: Keys,
    key: Data,
    expected: Value | Pair | null | undefined,
    value: Value,
    options: CasOptions = {},
  ): Promise<boolean> {
    const { lease, ...writeOptions } = options;
    return (await this.txn(casTxn(key, expected ?? null, value, lease), writeOptions)).succeeded;
  }

  /**
   * Replaces a text atomically, and resolves with the result of `change`. `change` gets undefined if the key does not
   * exist, and returns undefined to write nothing. `change` runs again if another client has changed the key meanwhile,
   * so it should have no side effects. An error, also one with the outcome `unknown`, ends the call without a retry.
   * Rejects with the code `wrong-value` if the value is not UTF-8, or if `change` returns NaN.
   *
   * The updates of one client take turns for each key. So `change` should be quick, and must not update the same key.
   */
  update<Result extends Value | undefined>(
    this: Keys & Keyspace,
    key: Data,
    change: (text: string | undefined) => Result | Promise<Result>,
    options: UpdateOptions = {},
  ): Promise<Result> {
    const compute = (pair: Pair | null): Result | Promise<Result> => {
      if (pair === null || isUtf8(pair.value)) return change(pair?.text);
      throw wrongValueError(pair, 'is not UTF-8 text; change it with get and cas');
    };
    return this.updates.run(this, key, compute, options);
  }

  /**
   * Adds the whole number `by` to a counter, as an `update`, and resolves with the sum. A key that does not exist counts
   * as 0. Rejects with the code `wrong-value` if the value or the sum is not a whole number between -2^53 and 2^53.
   */
  increment(
    this: Keys & Keyspace,
    key: Data,
    by = 1,
    options: UpdateOptions = {},
  ): Promise<number> {
    const compute = (pair: Pair | null): number => {
      if (pair === null) return by;
      const count = /^-?\d+$/.test(pair.text) ? Number(pair.text) : NaN;
      if (Number.isSafeInteger(count) && Number.isSafeInteger(count + by)) return count + by;
      throw wrongValueError(
        pair,
        `is not a whole number that stays below 2^53 if ${by} is added; change it with update`,
      );
    };
    return this.updates.run(this, key, compute, options);
  }

  /** Writes a value as JSON. Rejects with a `TypeError` if JSON can't express it. */
  async putJson(
    this: Keys,
    key: Data,
    value: unknown,
    options: PutOptions = {},
  ): Promise<PutResult> {
    // `JSON.stringify` would silently write these as `{}`.
    const lossyType = [Promise, Map, Set].find((type) => value instanceof type);
    const text = lossyType ? undefined : (JSON.stringify(value) as string | undefined);
    if (text !== undefined) return this.put(key, text, options);
    const type = lossyType?.name ?? typeof value;
    throw new TypeError(`a value of the type ${type} cannot be written as JSON`);
  }

  /**
   * Reads a value as JSON. Resolves with undefined if the key does not exist. Rejects with a `SyntaxError` if the value
   * is not valid JSON. Nothing checks that the value has the type `Type`.
   */
  async getJson<Type = unknown>(
    this: Keys,
    key: Data,
    options: ReadOptions = {},
  ): Promise<Type | undefined> {
    return (await this.get(key, options))?.json() as Type | undefined;
  }

  /**
   * Resolves when this program holds the lock. Waiters, including etcd's clients, get the lock in order of arrival. The
   * lock is not reentrant: a second call waits until the first caller releases the lock.
   */
  lock(this: Keys & Keyspace, name: string, options?: LockOptions): Promise<Ownership>;
  /**
   * Waits for the lock, runs `work`, releases the lock, and settles like `work`. If the lock is lost meanwhile,
   * `lock.signal` tells `work` to stop. If `work` resolves although the lock may have been lost, the call rejects with
   * the code `not-owner` and the outcome `unknown`.
   */
  lock<Result>(
    this: Keys & Keyspace,
    name: string,
    work: (lock: HeldLock) => Result | Promise<Result>,
    options?: LockOptions,
  ): Promise<Result>;
  lock(
    this: Keys & Keyspace,
    name: string,
    workOrOptions: LockOptions | ((lock: HeldLock) => unknown) = {},
    options: LockOptions = {},
  ): Promise<unknown> {
    const candidacy = { keys: this, leases: this.lease, name, value: '' };
    return typeof workOrOptions === 'function'
      ? runAsOwner(candidacy, workOrOptions, options)
      : acquire(candidacy, workOrOptions);
  }

  /** Like `lock`, but resolves with null instead of waiting if somebody else holds the lock. */
  tryLock(
    this: Keys & Keyspace,
    name: string,
    options: LockOptions = {},
  ): Promise<Ownership | null> {
    return tryAcquire({ keys: this, leases: this.lease, name, value: '' }, options);
  }

  /** Returns a handle for the election with this name. It sends no request. */
  election(this: Keys & Keyspace, name: string): Election {
    return new Election(this, this.lease, name);
  }
}

/** The message leaves out the value, which may be a secret. */
const wrongValueError = ({ key }: Pair, problem: string): RelevoError =>
  new RelevoError('wrong-value', 'refused', `the value of ${describeKey(key)} ${problem}`);
