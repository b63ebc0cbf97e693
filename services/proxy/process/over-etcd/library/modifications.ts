/**
 * Builds `Modify` (extensions.proto) from etcd's calls: a read and a grant if they are needed, and a transaction.
 * A lease that the key leaves stays until its end, because revoking it could delete other keys.
 */
import { METHODS, type NewResponse, type RequestOf } from '#core/api/methods.js';
import { addToCounter, holdsFor, parseRequest } from '#core/kv/index.js';
import { decode, type Int64 } from '#core/protobuf/index.js';
import { CompareResult, CompareTarget } from '#proto/generated/messages.js';
import { findCode } from '#services/proxy/over-etcd/library/error-codes.js';
import { apiError } from '../../api/errors.js';
import type { ApiCall } from '../../api/handler.js';
import { toFailure, type ApiClient } from './api-client.js';

type Request = RequestOf<'Modify'>;
type Response = NewResponse<'Modify'>;

/** etcd checks its own limits. */
const NO_LIMITS = { requestBytesMax: Infinity, txnOperationsMax: Infinity };

export class Modifications {
  /**
   * For each key, the newest write that reads it first. Such writes take turns, so they conflict
   * only with other proxies.
   */
  readonly #newest = new Map<string, Promise<unknown>>();

  constructor(private readonly api: ApiClient) {}

  /** Rejects like an endpoint of the API. */
  async answer(payload: Uint8Array, call: ApiCall): Promise<Response> {
    const parsed = parseRequest(METHODS.Modify, payload, NO_LIMITS);
    if (parsed.kind === 'refused') throw apiError(parsed.code, parsed.message);
    const request = decode(METHODS.Modify.request, payload);
    const { key } = request;
    if (!needsRead(request)) return this.#write(request, call);
    const written = Promise.allSettled([this.#newest.get(key)]).then(() =>
      this.#write(request, call),
    );
    this.#newest.set(key, written);
    return written.finally(() => {
      if (this.#newest.get(key) === written) this.#newest.delete(key);
    });
  }

  async #write(request: Request, call: ApiCall): Promise<Response> {
    while (!call.signal.aborted) {
      const response = await this.#attempt(request, call);
      if (response !== null) return response;
    }
    throw apiError('cancelled');
  }

  /** Returns null if somebody has changed the key since it was read, or if the new lease has ended in a stall. */
  async #attempt(request: Request, call: ApiCall): Promise<Response | null> {
    const { api } = this;
    const { key, add, compare } = request;
    const ttl = leaseSecondsOf(request);
    const [current] = needsRead(request) ? (await api.call('Range', { key }, call)).kvs : [];
    const sum = add === undefined ? 0 : addToCounter(key, current?.value, Number(add));
    if (typeof sum !== 'number') throw apiError(sum.code, sum.message);
    const value = add === undefined ? request.value : String(sum);
    const oldLease = current?.lease ?? 0;
    const granted =
      ttl > 0 && oldLease === 0 ? (await api.call('LeaseGrant', { TTL: ttl }, call)).ID : 0;
    const unchanged = {
      key,
      target: CompareTarget.MOD,
      result: CompareResult.EQUAL,
      modRevision: current?.modRevision ?? 0,
    };
    const txn = {
      compare: needsRead(request) ? [...compare, unchanged] : compare,
      success: [
        {
          requestPut: {
            key,
            value,
            ignoreValue: value === undefined,
            lease: granted || request.lease || oldLease,
          },
        },
      ],
      // These tell which comparison has failed. The proxy could not rebuild the lost response of a nested transaction.
      failure: compare.map((each) => ({ requestRange: { key: each.key } })),
    };
    const response = await api.call('Txn', txn, call).catch(async (error: unknown) => {
      const failure = toFailure(error);
      if (failure.outcome !== 'refused') throw error;
      if (granted !== 0 && findCode(failure) === 'lease-not-found') return null;
      // etcd may apply a write that it refuses for lack of space.
      if (findCode(failure) !== 'no-space') await this.#revokeUnused(granted, call);
      throw error;
    });
    if (response === null) return null;
    const { header, succeeded, responses } = response;
    if (succeeded) return { header, succeeded, sum };
    await this.#revokeUnused(granted, call);
    const failedCompare = compare.findIndex(
      (each, at) => !holdsFor(each, responses[at]?.responseRange?.kvs[0]),
    );
    return failedCompare < 0 ? null : { header, failedCompare };
  }

  /** If this fails, the lease expires. */
  async #revokeUnused(ID: Int64, call: ApiCall): Promise<void> {
    if (ID !== 0) await this.api.call('LeaseRevoke', { ID }, call).catch(() => undefined);
  }
}

/** Whether the write depends on the key's number, or keeps its lease. */
const needsRead = (request: Request): boolean =>
  request.add !== undefined || (leaseSecondsOf(request) === 0 && request.lease === 0);

/** etcd's leases have whole seconds. */
const leaseSecondsOf = ({ ttl, ttlMs }: Request): number => ttl + Math.ceil(ttlMs / 1_000);
