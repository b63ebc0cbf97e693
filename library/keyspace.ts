/**
 * The base class of `Relevo` and `Namespace`. It builds atomic updates, JSON values, locks and elections on their basic
 * methods (`Keys`), so that these features work in the same way inside a namespace.
 */
import { isUtf8 } from 'node:buffer';
import { checkArguments } from './argument-checks.js';
import { asOneCall } from './call-method.js';
import { Election } from './election.js';
import { hasCode, RelevoError } from './error.js';
import { toFullKey } from './full-keys.js';
import { ownHolderName } from './holder.js';
import type { Leases } from './leases.js';
import { Mirror } from './mirror.js';
import type { Ownership } from './candidate.js';
import type { ClientLocks } from './client-locks.js';
import { tryAcquire, acquire, runAsOwner, type HeldLock, type LockOptions } from './ownership.js';
import { Registration, type RegisterOptions } from './registration.js';
import type { SettingsSchema } from './settings/schema.js';
import { Settings, type SettingsOptions } from './settings/settings.js';
import { describeKey } from './utf8.js';
import { KEYSPACE_SIGNATURES } from './signatures.js';
import type {
  CallOptions,
  Data,
  GuardedOptions,
  Keys,
  ModifyOptions,
  Pair,
  PutOptions,
  PutResult,
  ReadOptions,
  UpdateOptions,
  Value,
} from './types.js';
import { toCompare, type Updates } from './updates.js';

export abstract class Keyspace {
  static {
    checkArguments(this.prototype, KEYSPACE_SIGNATURES);
  }

  abstract readonly lease: Leases;
  /** @internal */
  abstract readonly updates: Updates;
  /** @internal */
  abstract readonly locks: ClientLocks;

  abstract namespace(prefix: Data): Keys;

  /**
   * Compare-and-set: writes `value` only if the key is as expected, and resolves with whether it did. `expected` is a
   * value; or a pair from `get`, if the key must not have changed since; or null or undefined, if the key must not
   * exist. The key keeps its time to live, unless you give `ttl` (in seconds) or `lease`.
   *
   * @throws The errors of {@link Relevo.put | put}.
   * @example
   * ```ts
   * const isCreated = await relevo.cas('order/7', null, 'placed');
   * const isPaid = await relevo.cas('order/7', 'placed', 'paid');
   * ```
   */
  async cas(
    key: Data,
    expected: Value | Pair | null | undefined,
    value: Value,
    options: ModifyOptions = {},
  ): Promise<boolean> {
    const fullKey = toFullKey(this, key);
    const change = { value, expected: toCompare(fullKey, expected ?? null) };
    return (await this.updates.modify(fullKey, change, options)).succeeded;
  }

  /**
   * Replaces a text atomically, and resolves with the result of `change`. `change` gets undefined if the key does not
   * exist, and returns undefined to write nothing. `change` runs again if another client has changed the key meanwhile,
   * so it should have no side effects. An error, also one with the outcome `unknown`, ends the call without a retry.
   * The key keeps its time to live, unless you give `ttl` (in seconds) or `lease`.
   *
   * The updates of one client take turns for each key. So `change` should be quick, and must not update the same key.
   *
   * @throws `conflict` after 20 conflicts, with growing pauses; nothing is written then. `wrong-value` if the value is
   * not UTF-8, or if the result of `change` is not text, bytes or a finite number. An error of `change` is passed on.
   * It can also fail like {@link Relevo.put | put}.
   * @example
   * ```ts
   * const doubled = await relevo.update('stock/tea', (text) => Number(text ?? 1) * 2);
   * ```
   */
  update<Result extends Value | undefined>(
    this: Keys & Keyspace,
    key: Data,
    change: (text: string | undefined) => Result | Promise<Result>,
    options: UpdateOptions = {},
  ): Promise<Result> {
    const compute = (pair: Pair | null): Result | Promise<Result> => {
      if (pair === null || isUtf8(pair.value)) return change(pair?.text);
      const text = `the value of ${describeKey(pair.key)} is not UTF-8 text; change it with get and cas`;
      throw new RelevoError('wrong-value', 'refused', text);
    };
    return this.updates.run(this, key, compute, options);
  }

  /**
   * Adds the whole number `by` (default 1) to a counter, in one request, and resolves with the sum. A key that does not
   * exist counts as 0. The option `ttl` (in seconds) applies only if the key does not expire yet.
   *
   * @throws `wrong-value` if the value or the sum is not a whole number between -2^53 and 2^53. It can also fail like
   * {@link Relevo.put | put}.
   * @example
   * ```ts
   * // A rate limit: the counter disappears a minute after its first hit.
   * const hits = await relevo.increment('hits/ada', 1, { ttl: 60 });
   * ```
   */
  async increment(key: Data, by = 1, options: ModifyOptions = {}): Promise<number> {
    return (await this.updates.modify(toFullKey(this, key), { add: by }, options)).sum;
  }

  /**
   * Lets the key expire `ttl` seconds from now, and keeps its value. Watches see a put. Resolves with false,
   * and creates nothing, if the key does not exist, or if its time has passed.
   *
   * @throws A `TypeError` unless `ttl` is above 0. It can also fail like {@link Relevo.put | put}.
   * @example
   * ```ts
   * const exists = await relevo.expire('session/7', 3600);
   * ```
   */
  async expire(key: Data, ttl: number, options: GuardedOptions = {}): Promise<boolean> {
    try {
      await this.updates.modify(toFullKey(this, key), {}, { ...options, ttl });
      return true;
    } catch (error) {
      if (hasCode(error, 'key-not-found')) return false;
      throw error;
    }
  }

  /**
   * Resolves with the whole seconds that the key has left, and at least 1: Infinity if it does not expire, and null if
   * it does not exist. `expiresAt` of a pair has the exact time.
   *
   * @throws Only the {@link RelevoError | errors of every call}.
   * @example
   * ```ts
   * const seconds = await relevo.timeToLive('session/7');
   * ```
   */
  async timeToLive(
    this: Keys & Keyspace,
    key: Data,
    options: CallOptions = {},
  ): Promise<number | null> {
    const copy = Buffer.from(key);
    const shared = asOneCall(this.locks.calls, options);
    // If the lease has ended between the two reads, the key was deleted or written again.
    for (let ended: Pair['lease'] = 0; ;) {
      const pair = await this.get(copy, shared);
      if (pair === null) return null;
      if (pair.lease === 0) return Infinity;
      if (pair.lease === ended) return 1;
      const status = await this.lease.timeToLive(pair.lease, shared);
      if (status !== null) return Math.max(1, status.ttl);
      ended = pair.lease;
    }
  }

  /**
   * Writes a value as JSON, with the options and defaults of `put`.
   *
   * @throws A `TypeError` if JSON can't express the value, such as undefined or a `Map`. It can also fail like
   * {@link Relevo.put | put}.
   * @example
   * ```ts
   * await relevo.putJson('shop/prices', { tea: 3 });
   * ```
   */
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
   * Reads a value as JSON. Resolves with undefined if the key does not exist. Nothing checks that the value has the
   * type `Type`.
   *
   * @throws A `SyntaxError` if the value is not valid JSON. It can also fail like {@link Relevo.get | get}.
   * @example
   * ```ts
   * const prices = await relevo.getJson<{ tea: number }>('shop/prices');
   * ```
   */
  async getJson<Type = unknown>(
    this: Keys,
    key: Data,
    options: ReadOptions = {},
  ): Promise<Type | undefined> {
    return (await this.get(key, options))?.json() as Type | undefined;
  }

  /**
   * Keeps a live copy of the keys below `prefix` in memory, and resolves when that copy is complete.
   * `timeoutMs` applies to this first read, whose errors reject the call. `signal` also stops the copy later.
   *
   * @throws A `TypeError` unless `prefix` is empty, or ends with a slash.
   * @example
   * ```ts
   * const settings = await relevo.mirror('staging/');
   * console.log(settings.get('db/port') ?? '5432');
   * settings.on('change', (changes) => console.log(changes.join()));
   * settings.on('error', (error) => console.error(error.message));
   * ```
   */
  async mirror(this: Keys & Keyspace, prefix: Data, options: CallOptions = {}): Promise<Mirror> {
    const keys = prefix.length === 0 ? this : this.namespace(prefix);
    return Mirror.open(keys, this.updates.clientClosing, options);
  }

  /**
   * Reads the keys below the prefixes as one nested object, checks it with a schema, and follows the changes. A later
   * prefix wins. Keys with a lease or a time to live are left out. The schema gets a stored JSON list as a list, and
   * any other value as text. `timeoutMs` applies to the first reads. `signal` also stops the following later.
   *
   * @throws A {@link SettingsError} for a wrong value, or for a prefix without keys that is not in the option
   * `optional`. A `TypeError` unless each prefix is empty, or ends with a slash.
   * @example
   * ```ts
   * // Such as zod's z.object({ db: z.object({ port: z.coerce.number().positive() }) })
   * declare const schema: import('relevo').SettingsSchema<{ db: { port: number } }>;
   *
   * const settings = await relevo.settings(['base/', 'staging/'], schema);
   * console.log(settings.value.db.port);
   * settings.on('invalid', (error) => console.error(error.message));
   * ```
   */
  async settings<Output>(
    this: Keys & Keyspace,
    prefixes: string | readonly string[],
    schema: SettingsSchema<Output>,
    options: SettingsOptions = {},
  ): Promise<Settings<Output>> {
    return Settings.open(this, [prefixes].flat(), schema, this.updates.clientClosing, options);
  }

  /**
   * Announces a service: the key exists while this program runs, and comes back after an outage. With the option
   * `check`, it exists only while the service is healthy. Resolves when the key is written, or the first check has
   * failed. Only until then can an error reject the call. `signal` also ends the registration later.
   *
   * @throws The errors of {@link Relevo.put | put}.
   * @example
   * ```ts
   * const registration = await relevo.register('services/mail/1', '10.0.0.7:25');
   * // Before the service stops:
   * await registration.stop();
   * ```
   */
  async register(
    this: Keys & Keyspace,
    key: Data,
    value: Value,
    options: RegisterOptions = {},
  ): Promise<Registration> {
    return Registration.open(this, key, value, options);
  }

  /**
   * Resolves when this program holds the lock. Waiters, including etcd's clients, get the lock in order of arrival. The
   * lock is not reentrant: a second call waits until the first caller releases the lock. A lock with a longer name,
   * such as `name/part`, is independent. The lock's key has the value `HOST pid 1234`.
   *
   * By default, the wait has no limit and outlives an outage, but it fails like any call if the client has never
   * connected. If this program dies, the lock ends after `ttl` seconds (default 10).
   *
   * @throws `timeout` after `timeoutMs`; the message names the holder. `key-in-use` if an ordinary key is directly
   * below `name/`, because that key would block the lock. `not-owner` if somebody deletes this waiter's key.
   * `no-space` if the store is full.
   * @example
   * ```ts
   * const lock = await relevo.lock('report', { timeoutMs: 60_000 });
   * try {
   *   await relevo.put('report-state', 'done', { lock });
   * } finally {
   *   await lock.release();
   * }
   * ```
   */
  lock(this: Keys & Keyspace, name: string, options?: LockOptions): Promise<Ownership>;
  /**
   * Waits for the lock, runs `work`, releases the lock, and settles like `work`. If the lock is lost meanwhile, or the
   * client closes, `lock.signal` tells `work` to stop. `timeoutMs` limits only the wait.
   *
   * @throws `not-owner`, with the outcome `unknown`, if `work` resolves although the lock may have been lost. The wait
   * can fail as without `work`.
   * @example
   * ```ts
   * await relevo.lock('report', async (lock) => {
   *   await relevo.increment('reports-written', 1, { lock });
   * });
   * ```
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
    return takeLock(acquire, this, name, workOrOptions, options);
  }

  /**
   * Like `lock`, but resolves with null instead of waiting if somebody else holds the lock. During an outage, it fails
   * like any call.
   *
   * @throws The errors of {@link Relevo.lock | lock}.
   */
  tryLock(this: Keys & Keyspace, name: string, options?: LockOptions): Promise<Ownership | null>;
  /**
   * Like `lock`, but resolves with null, and does not run `work`, if somebody else holds the lock.
   *
   * @throws The errors of {@link Relevo.lock | lock}.
   * @example
   * ```ts
   * const result = await relevo.tryLock('cleanup', (lock) => relevo.delete({ prefix: 'tmp/' }, { lock }));
   * if (result === null) console.log('another program is cleaning up');
   * ```
   */
  tryLock<Result>(
    this: Keys & Keyspace,
    name: string,
    work: (lock: HeldLock) => Result | Promise<Result>,
    options?: LockOptions,
  ): Promise<Result | null>;
  tryLock(
    this: Keys & Keyspace,
    name: string,
    workOrOptions: LockOptions | ((lock: HeldLock) => unknown) = {},
    options: LockOptions = {},
  ): Promise<unknown> {
    return takeLock(tryAcquire, this, name, workOrOptions, options);
  }

  /**
   * Returns a handle for the election with this name. It sends no request.
   *
   * @throws A `TypeError` for an empty name.
   * @example
   * ```ts
   * const leader = await relevo.election('scheduler').leader();
   * ```
   */
  election(this: Keys & Keyspace, name: string): Election {
    return new Election(this, this.lease, this.locks, name);
  }
}

async function takeLock(
  take: typeof tryAcquire,
  keys: Keys & Keyspace,
  name: string,
  workOrOptions: LockOptions | ((lock: HeldLock) => unknown),
  options: LockOptions,
): Promise<unknown> {
  const candidacy = { keys, leases: keys.lease, locks: keys.locks, name, value: ownHolderName() };
  if (typeof workOrOptions !== 'function') return take(candidacy, workOrOptions);
  const lock = await take(candidacy, options);
  return lock && runAsOwner(candidacy, lock, workOrOptions);
}
