/**
 * The data browser's client for a running cluster, Relevo or etcd. It uses etcd's JSON gateway, where bytes are base64,
 * 64-bit numbers are text, and default values are left out. Each method rejects as `ProxyApi.json` does.
 */
import { Refusal, type ProxyApi } from '../sources/proxy-api.js';
import { endOfPrefix, type Bytes } from './bytes.js';
import { rangeFields, toPair, type Fields, type KeyValue } from './etcd-json.js';
import { watchFrom } from './etcd-watch.js';
import {
  addLease,
  COUNT_ONLY,
  intersectRanges,
  NO_LEASE,
  singleKey,
  type KeyRange,
  type KeyStore,
  type Pair,
  type Query,
  type RangeResult,
} from './key-store.js';
import { SILENCE_MS, watchBriefly, type WatchUpdate } from './short-watch.js';

const PERMISSION_DENIED = 7;
export const PERMISSIONS_TTL_MS = 10_000;
/** Longer keys would make the request for the stamps too large. Their revisions are shown without a user. */
const STAMP_KEY_BYTES_MAX = 8_192;
const CALL_TIMEOUT_MS = 10_000;
/** Reads wait while there is no leader. Of a browser's six connections, the status and a write each need one. */
const OPEN_READS_MAX = 4;
const ALL_KEYS: KeyRange = { from: '', to: null };

interface RangeResponse {
  readonly header: Fields<'revision'>;
  readonly kvs?: readonly KeyValue[];
  readonly count?: string;
}

interface TxnResponse {
  readonly header: Fields<'revision'>;
  readonly succeeded?: true;
  readonly responses?: readonly { readonly response_delete_range?: Fields<'deleted'> }[];
}

/** A write without its guard. Both methods take the guard in the field `compare`, and answer with `succeeded`. */
type Change = readonly [path: 'kv/txn' | 'relevo/kv/modify', fields: object];

const inTransaction = (operation: object): Change => ['kv/txn', { success: [operation] }];

/** A revision, and some keys that it has changed. Its user is told only to those who may read such a key. */
export interface ChangedKeys {
  readonly revision: number;
  readonly keys: readonly Bytes[];
}

export interface Stamp {
  readonly revision: number;
  readonly time?: Date | undefined;
  readonly user?: string | undefined;
}

export interface Lease {
  /** The remaining time in seconds. It is negative if the lease has ended. */
  readonly ttl: number;
  readonly grantedTtl: number;
  readonly keys: readonly Bytes[];
}

export interface Member {
  readonly ID: string;
  readonly name?: string;
  readonly peerURLs?: readonly string[];
  readonly clientURLs?: readonly string[];
  readonly isLearner?: boolean;
}

export interface Permission extends KeyRange {
  readonly type: 'READ' | 'WRITE' | 'READWRITE';
}

/** A write keeps the key's lease or deadline, removes it, or gives the key a new time to live. */
export type Lifetime = 'keep' | 'remove' | { readonly ttlMs: number };

export type Alarm = Fields<'memberID' | 'alarm'>;

export class Etcd implements KeyStore {
  readonly #api: ProxyApi;
  /** The ranges that the user may read. All keys are assumed readable until etcd refuses a range. */
  #readableRanges: readonly KeyRange[] = [ALL_KEYS];
  /** Infinity until permissions are loaded. They expire, because no error reveals a newly granted permission. */
  #permissionsExpireAt = Infinity;
  #openReads = 0;
  readonly #waitingReads: (() => void)[] = [];

  constructor(api: ProxyApi) {
    this.#api = api;
  }

  /** Reads the keys of the range that the user may read. Resolves with null if the query's revision is compacted. */
  async range(query: Query): Promise<RangeResult | null> {
    try {
      return await this.#readWithCurrentPermissions(query);
    } catch (error) {
      if (isCompacted(error)) return null;
      throw error;
    }
  }

  /**
   * etcd refuses a whole range if the user may not read a part of it. For a user who may read only `app/mine/`:
   * 1. The first read asks for all of `app/`, and etcd refuses it.
   * 2. This loads the permissions, and retries with `app/mine/`. Later reads ask only for that part.
   * 3. The user gets all of `app/`. No read fails, so the new keys appear when the loaded permissions expire.
   */
  async #readWithCurrentPermissions(query: Query): Promise<RangeResult> {
    if (performance.now() > this.#permissionsExpireAt) await this.#loadPermissions();

    try {
      return await this.#readPermittedParts(query);
    } catch (error) {
      if (!isDenied(error) || this.#api.login.peek() === null) throw error;
      await this.#loadPermissions();
      return this.#readPermittedParts(query);
    }
  }

  async #readPermittedParts(query: Query): Promise<RangeResult> {
    const parts = intersectRanges(query, this.#readableRanges);
    if (parts.length === 0) {
      // Even an empty result needs the store's revision, so request one permitted key to get it.
      const [permitted = ALL_KEYS] = this.#readableRanges;
      const result = await this.#range({ ...singleKey(permitted.from), limit: COUNT_ONLY });
      return { ...result, count: 0 };
    }

    let all: RangeResult = { revision: 0, count: 0, pairs: [] };
    for (const part of parts) {
      // When the limit is used up, this is 0, which is `COUNT_ONLY`. The remaining parts then add only to the count.
      const limit = query.limit - all.pairs.length;
      const result = await this.#range({ ...query, ...part, limit });
      const pairs = [...all.pairs, ...result.pairs];
      all = { revision: all.revision || result.revision, count: all.count + result.count, pairs };
    }
    return all;
  }

  async #range(
    { limit, revision, withValues, withLease, ...range }: Query,
    order: Fields<'sort_target' | 'sort_order'> = {},
  ): Promise<RangeResult> {
    const request = {
      ...rangeFields(range),
      ...order,
      // Relevo and etcd 3.7 leave out the leases together with the values, unless they sort by value.
      ...(withLease && { sort_target: 'VALUE' }),
      limit,
      revision,
      count_only: limit === COUNT_ONLY,
      keys_only: withValues !== true,
    };

    const { header, count = 0, kvs = [] } = await this.#readRange(request);
    return { revision: Number(header.revision), count: Number(count), pairs: kvs.map(toPair) };
  }

  /** A read-only cluster refuses a range with a key whose time to live has ended, unless it names the revision. */
  async #readRange(request: object): Promise<RangeResponse> {
    try {
      return await this.#read('kv/range', request);
    } catch (error) {
      if (!(error instanceof Refusal && error.isReadOnly)) throw error;
    }
    // This read needs no key, and no right.
    const { header } = await this.#read<RangeResponse>('relevo/revision/describe');
    return this.#read('kv/range', { ...request, revision: header.revision });
  }

  /** Rejects if the user may not read the key. For `range`, such a key is only missing. */
  async checkReadable(key: Bytes): Promise<void> {
    await this.#range({ ...singleKey(key), limit: COUNT_ONLY });
  }

  /** Returns the prefixes that the user's roles let the user read, in order. */
  async readablePrefixes(): Promise<Bytes[]> {
    if (this.#api.login.peek() === null) return [''];
    await this.#loadPermissions();
    const whole = this.#readableRanges.filter(({ from, to }) => to === endOfPrefix(from));
    return [...new Set(whole.map(({ from }) => from))].sort();
  }

  /** Resolves with null without a login. */
  async writableRanges(): Promise<readonly KeyRange[] | null> {
    if (this.#api.login.peek() === null) return null;
    return (await this.#readPermissions()).filter(({ type }) => type !== 'READ');
  }

  async #readPermissions(): Promise<readonly Permission[]> {
    const roles = await this.userRoles(this.#api.login.peek()?.name ?? '');
    return (await Promise.all(roles.map((role) => this.rolePermissions(role)))).flat();
  }

  async #loadPermissions(): Promise<void> {
    this.#readableRanges = (await this.#readPermissions()).filter(({ type }) => type !== 'WRITE');
    this.#permissionsExpireAt = performance.now() + PERMISSIONS_TTL_MS;
  }

  async followDeletions(
    key: Bytes,
    revision: number,
    onDeleted: (revisions: readonly number[]) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const request = { key: btoa(key), filters: ['NOPUT'] };
    const { revision: newest } = await this.#range({ ...singleKey(key), limit: COUNT_ONLY });
    if (revision > newest) return;

    await watchBriefly(
      (stop) => watchFrom(this.#api, request, revision, stop),
      { newest, silenceMs: SILENCE_MS.withProgress, signal },
      ({ events }) => {
        if (events.length > 0) onDeleted(events.map(({ modRevision }) => modRevision));
      },
    );
  }

  watchPrefix(prefix: Bytes, revision: number, signal: AbortSignal): AsyncGenerator<WatchUpdate> {
    const range = rangeFields({ from: prefix, to: endOfPrefix(prefix) });
    return watchFrom(this.#api, { ...range, fragment: true, prev_kv: true }, revision, signal);
  }

  /** Reads the times and users of revisions. Only Relevo's own nodes have them. */
  async stamps(changes: readonly ChangedKeys[]): Promise<Stamp[]> {
    const revisions = changes.map(({ revision, keys }) => ({
      revision,
      key: btoa(keys.find((key) => key.length <= STAMP_KEY_BYTES_MAX) ?? ''),
    }));
    const { stamps } = await this.#read<{ stamps: Fields<'revision' | 'time_ms' | 'user'>[] }>(
      'relevo/revision/describe',
      { revisions },
    );
    return stamps.map(({ revision, time_ms, user }) => ({
      revision: Number(revision),
      time: time_ms === undefined ? undefined : new Date(Number(time_ms)),
      user,
    }));
  }

  /** Resolves with the saved version, or with null if the key differs from `expected` (null for a new key). */
  put(
    key: Bytes,
    value: Bytes,
    expected: Pair | null,
    lifetime: Lifetime = 'keep',
  ): Promise<Pair | null> {
    const guard = { target: 'MOD', result: 'EQUAL', mod_revision: expected?.modRevision ?? 0 };
    return this.#put(guard, key, value, expected, lifetime);
  }

  /**
   * Writes over any value, however often it changes. Resolves with null only if the key has got a time limit since
   * `seen`, or has ended with its limit. The write would then have another lifetime than the user expects.
   */
  overwrite(
    key: Bytes,
    value: Bytes,
    seen: Pair | null,
    lifetime: Lifetime = 'keep',
  ): Promise<Pair | null> {
    const guard =
      (seen?.lease ?? NO_LEASE) === NO_LEASE
        ? { target: 'LEASE', result: 'EQUAL', lease: NO_LEASE }
        : { target: 'CREATE', result: 'GREATER', create_revision: 0 };
    return this.#put(guard, key, value, seen, lifetime);
  }

  async #put(
    guard: object,
    key: Bytes,
    value: Bytes,
    expected: Pair | null,
    lifetime: Lifetime,
  ): Promise<Pair | null> {
    const fields = { key: btoa(key), value: btoa(value) };
    const keepsLease = expected !== null && expected.lease !== NO_LEASE && lifetime === 'keep';
    const change: Change =
      typeof lifetime === 'object'
        ? ['relevo/kv/modify', { ...fields, ttl_ms: lifetime.ttlMs }]
        : inTransaction({ request_put: { ...fields, ignore_lease: keepsLease } });
    const answer = await this.#write([{ ...rangeFields(singleKey(key)), ...guard }], change);
    if (answer === null) return null;

    const revision = Number(answer.header.revision);
    const { createRevision = revision, version = 0 } = expected ?? {};
    const lease = keepsLease ? expected.lease : NO_LEASE;
    const saved = {
      key,
      value,
      createRevision,
      modRevision: revision,
      version: version + 1,
      lease,
    };
    // The leader chooses the deadline. The write has succeeded, even if this read fails.
    return typeof lifetime === 'object' ? addLease(this, saved).catch(() => saved) : saved;
  }

  /** Counts the keys that `delete` would delete. Unlike `range`, it rejects if the user may not read them all. */
  count(prefix: Bytes): Promise<RangeResult> {
    return this.#range({ from: prefix, to: endOfPrefix(prefix), limit: COUNT_ONLY });
  }

  /** Reads the oldest keys with a prefix, without values. Rejects if the user may not read them all. */
  oldest(prefix: Bytes, limit: number): Promise<RangeResult> {
    const order = { sort_target: 'CREATE', sort_order: 'ASCEND' };
    return this.#range({ from: prefix, to: endOfPrefix(prefix), limit }, order);
  }

  /**
   * Resolves with the number of deleted keys, or with null if a key of the range was created after `seenRevision`.
   * Without that revision, it deletes whatever is there.
   */
  async delete(range: KeyRange, seenRevision: number | null): Promise<number | null> {
    const fields = rangeFields(range);
    const guards =
      seenRevision === null
        ? []
        : [{ ...fields, target: 'CREATE', result: 'LESS', create_revision: seenRevision + 1 }];
    const answer = await this.#write(guards, inTransaction({ request_delete_range: fields }));
    return answer && Number(answer.responses?.[0]?.response_delete_range?.deleted ?? 0);
  }

  /** Resolves with null if a guard does not hold. */
  async #write(guards: readonly object[], [path, fields]: Change): Promise<TxnResponse | null> {
    const body = { compare: guards, ...fields };
    const answer = await this.#api.json<TxnResponse>(`v3/${path}`, {
      body,
      changes: true,
      timeoutMs: CALL_TIMEOUT_MS,
    });
    return answer.succeeded ? answer : null;
  }

  /** Returns the ids of all leases, in decimal. */
  async leases(): Promise<readonly string[]> {
    const { leases = [] } = await this.#read<{ leases?: { ID: string }[] }>('kv/lease/leases');
    return leases.map(({ ID }) => ID).sort();
  }

  async lease(ID: string, withKeys = false): Promise<Lease> {
    type Response = Fields<'TTL' | 'grantedTTL'> & { keys?: string[] };
    const request = { ID, keys: withKeys };
    const {
      TTL = 0,
      grantedTTL = 0,
      keys = [],
    } = await this.#read<Response>('kv/lease/timetolive', request);
    return { ttl: Number(TTL), grantedTtl: Number(grantedTTL), keys: keys.map((key) => atob(key)) };
  }

  async members(): Promise<readonly Member[]> {
    return (await this.#read<{ members?: Member[] }>('cluster/member/list')).members ?? [];
  }

  async alarms(): Promise<readonly Alarm[]> {
    return (await this.#read<{ alarms?: Alarm[] }>('maintenance/alarm')).alarms ?? [];
  }

  async users(): Promise<readonly string[]> {
    return (await this.#read<{ users?: string[] }>('auth/user/list')).users ?? [];
  }

  async userRoles(name: string): Promise<readonly string[]> {
    return (await this.#read<{ roles?: string[] }>('auth/user/get', { name })).roles ?? [];
  }

  async rolePermissions(role: string): Promise<readonly Permission[]> {
    if (role === 'root') return [{ ...ALL_KEYS, type: 'READWRITE' }];

    type WirePermission = Fields<'key' | 'range_end'> & { permType?: Permission['type'] };
    const { perm = [] } = await this.#read<{ perm?: WirePermission[] }>('auth/role/get', { role });
    return perm.map(({ key = '', range_end = '', permType: type = 'READ' }) => {
      const [from, end] = [atob(key), atob(range_end)];
      return end === ''
        ? { ...singleKey(from), type }
        : { from, to: end === '\0' ? null : end, type };
    });
  }

  /** Sends a request that changes nothing. It first waits for one of the `OPEN_READS_MAX` places. */
  async #read<Response>(path: string, body: object = {}): Promise<Response> {
    if (this.#openReads < OPEN_READS_MAX) this.#openReads += 1;
    else await new Promise<void>((resolve) => this.#waitingReads.push(resolve));

    try {
      return await this.#api.json(`v3/${path}`, { body, timeoutMs: CALL_TIMEOUT_MS });
    } finally {
      // A waiting read takes over this place, so the count stays the same.
      const startNext = this.#waitingReads.shift();
      if (startNext === undefined) this.#openReads -= 1;
      else startNext();
    }
  }
}

export const isDenied = (error: unknown): boolean =>
  error instanceof Refusal && error.code === PERMISSION_DENIED;

const isCompacted = (error: unknown): boolean =>
  error instanceof Refusal && error.message.includes('has been compacted');

/** Formats the id of a lease or a member as etcd's tools do. The command `relevo` takes it in decimal. */
export const hexId = (decimal: string): string => BigInt(decimal).toString(16);
