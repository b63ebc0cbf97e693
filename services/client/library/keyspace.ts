/**
 * The base class of `Relevo` and `Namespace`. It builds JSON values, locks and elections on their basic methods
 * (`Keys`), so that these work in the same way inside a namespace.
 */
import { checkArguments } from './argument-checks.js';
import { Election } from './election.js';
import type { Leases } from './leases.js';
import { tryAcquire, acquire, type LockOptions, type Ownership } from './ownership.js';
import { KEYSPACE_SIGNATURES } from './signatures.js';
import type { Data, Keys, PutOptions, PutResult, ReadOptions } from './types.js';

export abstract class Keyspace {
  static {
    checkArguments(this.prototype, KEYSPACE_SIGNATURES);
  }

  abstract readonly lease: Leases;

  /** Writes a value as JSON. Rejects with a `TypeError` if JSON can't express it. */
  async putJson(
    this: Keys,
    key: Data,
    value: unknown,
    options: PutOptions = {},
  ): Promise<PutResult> {
    const text = JSON.stringify(value) as string | undefined;
    if (text === undefined)
      throw new TypeError(`a value of the type ${typeof value} cannot be written as JSON`);
    return this.put(key, text, options);
  }

  /**
   * Reads a value as JSON. Resolves with undefined if the key does not exist. Rejects with a `SyntaxError` if the value
   * is not valid JSON.
   */
  async getJson(this: Keys, key: Data, options: ReadOptions = {}): Promise<unknown> {
    return (await this.get(key, options))?.json();
  }

  /**
   * Resolves when this program holds the lock. Waiters, including etcd's clients, get it in order of arrival. It is not
   * reentrant: a second call waits for the first one to release.
   */
  lock(this: Keys & Keyspace, name: string, options: LockOptions = {}): Promise<Ownership> {
    return acquire({ keys: this, leases: this.lease, name, value: '' }, options);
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
