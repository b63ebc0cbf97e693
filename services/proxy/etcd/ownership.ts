/**
 * Decides who has a lock, or leads an election. Each candidate has a key below the name, and the oldest key wins. The keys
 * are those of etcd's Go client (concurrency/mutex.go, election.go), so that both exclude each other.
 */
import { status } from '@grpc/grpc-js';
import { NO_BYTES } from '../../../core/call/frames.js';
import {
  Headed,
  KeyValue,
  Keys,
  LeasedPut,
  LeaseGrantRequest,
  LeaseResponse,
  RangeResponse,
  TxnRequest,
  TxnResponse,
  type Header,
  type RequestOp,
} from '../../../proto/generated/etcd/passing.js';
import {
  Compare_CompareTarget as CompareTarget,
  RangeRequest,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  WatchCreateRequest,
} from '../../../proto/generated/etcd/rpc.js';
import { callerOf } from '../../../runtime/rpc/login.js';
import { endOfPrefix, type Calls } from '../../client/index.js';
import { equal } from './equal.js';
import { EtcdError } from './errors.js';
import type { Client, OwnApi } from './own-api.js';
import type { WatchCodec } from './watch-service.js';

/** In seconds, as in etcd: of a lease that the client did not choose. */
const LEASE_TTL = 60;

export interface Owner {
  readonly key: Uint8Array;
  /** The revision at which the key was created. */
  readonly created: number;
  readonly lease: string;
}

interface Candidates {
  /** Encoded, because the ids of leases may be above 2^53. */
  readonly oldestFirst: readonly Uint8Array[];
  readonly header: Header;
}

export class Ownership {
  readonly #api: OwnApi;
  readonly #watches: Calls;
  readonly #words: Pick<WatchCodec<unknown>, 'payloadFor' | 'decodeUpdate'>;

  constructor(
    api: OwnApi,
    watches: Calls,
    words: Pick<WatchCodec<unknown>, 'payloadFor' | 'decodeUpdate'>,
  ) {
    this.#api = api;
    this.#watches = watches;
    this.#words = words;
  }

  /** Waits until all older candidates are gone. `given`: the lease, or 0 for a new one. */
  async win(
    name: Uint8Array,
    given: string,
    value: Uint8Array,
    client: Client,
  ): Promise<Owner & { readonly header: Header }> {
    const lease = given === '0' ? await this.#grant(client) : given;
    const key = Buffer.concat([name, Buffer.from(`/${BigInt(lease).toString(16)}`)]);
    // Without the signal of the client: else nobody would know whether the key exists.
    const steady = { ...client, signal: undefined };
    const isMissing = equal(key, CompareTarget.CREATE, 'createRevision', 0);
    const put = putOf(key, value, lease);
    // With the same lease, a client may win again what it already has.
    const { succeeded: isNew, header: written } = await this.#txn(isMissing, put, steady, put);
    try {
      for (;;) {
        const { oldestFirst, header } = await this.candidates(name, client);
        const pairs = oldestFirst.map((pair) => KeyValue.decode(pair));
        const place = pairs.findIndex((each) => key.equals(each.key));
        const mine = pairs[place];
        if (mine === undefined) throw new EtcdError(status.UNKNOWN, 'mutex: session is expired');
        const before = pairs[place - 1];
        if (before === undefined) {
          if (client.signal?.aborted === true) throw new EtcdError(status.CANCELLED, 'cancelled');
          return { key, created: mine.createRevision, lease, header };
        }
        await this.changed({ key: before.key, rangeEnd: NO_BYTES }, header.revision, client);
      }
    } catch (error) {
      // Else the candidate would win later, and block all others. But another call for the same lease may have begun since:
      // then the key has changed. If this fails, its lease ends it.
      const isOurs = equal(key, CompareTarget.MOD, 'modRevision', written.revision);
      if (isNew) this.#txn(isOurs, deletionOf(key), steady).catch(() => undefined);
      throw error;
    }
  }

  /** `limit`: how many; 0: all. */
  async candidates(name: Uint8Array, client: Client, limit = 0): Promise<Candidates> {
    const order = { sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.CREATE };
    const range = { ...RangeRequest.decode(NO_BYTES), ...rangeOf(name), ...order, limit };
    const response = await this.#api('range', RangeRequest.encode(range).finish(), client);
    const { header, kvs } = RangeResponse.decode(response);
    return { oldestFirst: kvs, header: known(header) };
  }

  /** Puts the key of a candidate (null: deletes it), if it was created at this revision. */
  change(
    { key, created, lease }: Owner,
    value: Uint8Array | null,
    client: Client,
  ): Promise<{ readonly succeeded: boolean; readonly header: Header }> {
    const isSame = equal(key, CompareTarget.CREATE, 'createRevision', created);
    const operation = value === null ? deletionOf(key) : putOf(key, value, lease);
    return this.#txn(isSame, operation, client);
  }

  async delete(key: Uint8Array, client: Client): Promise<Header> {
    const message = Keys.encode({ key, rangeEnd: NO_BYTES }).finish();
    return known(Headed.decode(await this.#api('deleteRange', message, client)).header);
  }

  /** Waits until one of these keys has changed after this revision. It may also return earlier. */
  async changed(keys: Keys, revision: number, client: Client): Promise<void> {
    const request = {
      ...WatchCreateRequest.decode(NO_BYTES),
      ...keys,
      startRevision: revision + 1,
    };
    const caller = callerOf(client);
    const payload = this.#words.payloadFor(request);
    const { signal } = client;
    const stop = new AbortController();
    signal?.addEventListener('abort', () => stop.abort(), { signal: stop.signal });
    if (signal?.aborted === true) stop.abort();
    try {
      await new Promise<unknown>((resolve, reject) => {
        const take = (part: Uint8Array): void => {
          if (this.#words.decodeUpdate(part).events.length > 0) resolve(null);
        };
        this.#watches.watch(payload, stop.signal, take, caller).ended.then(resolve, reject);
      });
    } finally {
      stop.abort();
    }
  }

  async #txn(
    condition: Uint8Array,
    success: RequestOp,
    client: Client,
    failure?: RequestOp,
  ): Promise<{ readonly succeeded: boolean; readonly header: Header }> {
    const others = failure === undefined ? [] : [failure];
    const txn = { compare: [condition], success: [success], failure: others };
    const response = await this.#api('txn', TxnRequest.encode(txn).finish(), client);
    const { succeeded, header } = TxnResponse.decode(response);
    return { succeeded, header: known(header) };
  }

  async #grant(client: Client): Promise<string> {
    const message = LeaseGrantRequest.encode({ id: '0', ttl: LEASE_TTL }).finish();
    return LeaseResponse.decode(await this.#api('leaseGrant', message, client)).id;
  }
}

/** All candidates. */
export function rangeOf(name: Uint8Array): Keys {
  const key = Buffer.concat([name, Buffer.from('/')]);
  return { key, rangeEnd: endOfPrefix(key) };
}

function putOf(key: Uint8Array, value: Uint8Array, lease: string): RequestOp {
  return { request: { $case: 'put', value: LeasedPut.encode({ key, value, lease }).finish() } };
}

function deletionOf(key: Uint8Array): RequestOp {
  const value = Keys.encode({ key, rangeEnd: NO_BYTES }).finish();
  return { request: { $case: 'deleteRange', value } };
}

function known(header: Header | undefined): Header {
  if (header === undefined) throw new Error('there is no header in the response');
  return header;
}
