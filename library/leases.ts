/** Implements `client.lease` on etcd's Lease API, including the loop that keeps a lease alive across failovers. */
import type { LeaseDescription } from '#proto/generated/messages.js';
import { sleepUnlessAborted, TIMER_MS_MAX } from '#runtime/timers/timers.js';
import { asOneCall, callMethod, createReader } from './call-method.js';
import type { Calls } from './calls.js';
import { checkArguments } from './argument-checks.js';
import { RelevoError } from './error.js';
import { keysOfLease } from './large-responses.js';
import { KnownLeases, nextRenewalAt, trustedUntil } from './lease-times.js';
import { normalizeLeaseId } from './requests.js';
import { LEASE_SIGNATURES } from './signatures.js';
import type {
  CallOptions,
  GrantOptions,
  KeptAlive,
  Lease,
  LeaseGranted,
  LeaseId,
  LeaseStatus,
  WriteOptions,
  Written,
} from './types.js';

const RETRY_MS = 200;
/** How long the first keep-alive may take, if the time that the lease has left is not known. */
const FIRST_KEEP_ALIVE_TIMEOUT_MS = 30_000;

/**
 * The methods of `relevo.lease`. The keys of a lease are deleted when the lease is revoked, or when its time to live
 * passes without a keep-alive.
 *
 * @interface
 */
export type Leases = Pick<LeaseCalls, keyof LeaseCalls>;

export class LeaseCalls {
  static {
    checkArguments(this.prototype, LEASE_SIGNATURES);
  }

  readonly #calls: Calls;
  readonly #known = new KnownLeases();

  /** @internal */
  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Creates a lease with a time to live of `ttl` whole seconds. The cluster raises a time that is too short to outlive
   * an election. By default, it also chooses the id.
   *
   * @throws `lease-exists` if the id in the option `lease` is in use. `lease-ttl-too-large` above 9 billion seconds.
   * `no-space` if there is no memory for more leases.
   * @example
   * ```ts
   * const { lease } = await relevo.lease.grant(10);
   * await relevo.put('services/mail/1', '10.0.0.7:25', { lease });
   * ```
   */
  async grant(ttl: number, options: GrantOptions = {}): Promise<LeaseGranted> {
    // With the id 0, the cluster chooses one.
    const request = { TTL: ttl, ID: normalizeLeaseId(options.lease ?? 0) };
    const sentAt = performance.now();
    const { response, metadata } = await callMethod(this.#calls, 'LeaseGrant', request, options);
    this.#known.onRenewed(response.ID, sentAt, response.TTL * 1_000);
    return withJsonLease({ ...metadata, lease: response.ID, ttl: response.TTL });
  }

  /**
   * Ends the lease, and deletes all its keys in one revision.
   *
   * @throws `lease-not-found` if the lease has ended. `invalid` if the id stands for a key's `ttl`.
   */
  async revoke(lease: LeaseId, options: WriteOptions = {}): Promise<Written> {
    const request = { ID: normalizeLeaseId(lease) };
    return (await callMethod(this.#calls, 'LeaseRevoke', request, options)).metadata;
  }

  /**
   * Renews the lease, and returns its time to live in seconds.
   *
   * @throws `lease-not-found` if the lease has ended. `invalid` if the id stands for a key's `ttl`.
   */
  async keepAliveOnce(lease: LeaseId, options: CallOptions = {}): Promise<number> {
    const request = { ID: normalizeLeaseId(lease) };
    const sentAt = performance.now();
    const { response } = await callMethod(this.#calls, 'LeaseKeepAlive', request, options);
    this.#known.onRenewed(request.ID, sentAt, response.TTL * 1_000);
    if (response.TTL > 0) return response.TTL;
    const text = `lease ${lease} has expired or was revoked; grant a new one`;
    throw new RelevoError('lease-not-found', 'refused', text);
  }

  /**
   * Renews the lease about four times per time to live, until `stop` is called or the lease is lost. It counts as lost
   * after nine tenths of its time without a renewal, because clocks differ. A loss is not thrown: `ended` resolves with
   * the error.
   *
   * `leftMs` is the milliseconds that the lease has left now. The client knows them if it has just granted or renewed
   * the lease. Otherwise the first keep-alive may take 30 s by default.
   *
   * @example
   * ```ts
   * const { lease } = await relevo.lease.grant(10);
   * const kept = relevo.lease.keepAlive(lease);
   * void kept.ended.then((lost) => lost && console.error(lost.message));
   * // When the service stops:
   * kept.stop();
   * await relevo.lease.revoke(lease);
   * ```
   */
  keepAlive(lease: LeaseId, leftMs?: number): KeptAlive {
    const id = normalizeLeaseId(lease);
    const now = performance.now();
    const until =
      leftMs === undefined ? this.#known.trustedUntil(id, now) : trustedUntil(now, leftMs);
    const controller = new AbortController();
    const ended = this.#runKeepAliveLoop(
      id,
      until ?? now + FIRST_KEEP_ALIVE_TIMEOUT_MS,
      controller.signal,
    );
    const stop = (): void => controller.abort();
    return { ended, stop, [Symbol.dispose]: stop };
  }

  /** Returns why the lease was lost; null if the caller stopped. */
  async #runKeepAliveLoop(
    lease: LeaseId,
    firstDeadline: number,
    signal: AbortSignal,
  ): Promise<RelevoError | null> {
    const isStopped = (): boolean => signal.aborted;
    let aliveUntil = firstDeadline;
    while (!isStopped()) {
      const sentAt = performance.now();
      let pauseMs = RETRY_MS;
      try {
        const timeoutMs = Math.min(TIMER_MS_MAX, Math.max(1, Math.ceil(aliveUntil - sentAt)));
        const ttlMs = (await this.keepAliveOnce(lease, { timeoutMs, signal })) * 1_000;
        // The server renewed the lease after `sentAt`.
        aliveUntil = trustedUntil(sentAt, ttlMs);
        pauseMs = nextRenewalAt(sentAt, ttlMs) - performance.now();
      } catch (error) {
        if (isStopped()) break;
        if (!(error instanceof RelevoError)) throw error;
        const expiresBeforeRetry = performance.now() + RETRY_MS >= aliveUntil;
        if (expiresBeforeRetry || error.outcome === 'refused' || error.code === 'closed')
          return error;
      }
      // Even a timer of 0 ms waits for a turn of the event loop, which can take long in a busy program.
      if (pauseMs > 0) await sleepUnlessAborted(pauseMs, signal, this.#calls.lifeCycle.closed);
    }
    return null;
  }

  /**
   * Reads the remaining seconds of a lease, and with `keys: true` also its keys. Resolves with null if the lease has
   * ended.
   *
   * @throws `permission-denied` if you ask for keys that the user may not read.
   */
  async timeToLive(
    lease: LeaseId,
    options: CallOptions & { readonly keys?: boolean | undefined } = {},
  ): Promise<LeaseStatus | null> {
    const ID = normalizeLeaseId(lease);
    const shared = asOneCall(this.#calls, options);
    // Read the keys first. If the lease ends meanwhile, the result is then null instead of an incomplete list.
    const found = options.keys ? await keysOfLease(ID, createReader(this.#calls, shared)) : [];
    const { response } = await callMethod(this.#calls, 'LeaseTimeToLive', { ID }, shared);
    // etcd's API reports a lease that has ended with a TTL of -1.
    if (response.TTL < 0) return null;
    const keys = found.map((key) => Buffer.from(key));
    return withJsonLease({
      lease: response.ID,
      ttl: response.TTL,
      grantedTtl: response.grantedTTL,
      keys,
    });
  }

  /**
   * Lists all leases in the order in which they were granted. In front of etcd, they are sorted by id. Each `ttl` is
   * the granted time in seconds, not the remaining time.
   *
   * @throws `permission-denied` if a lease has keys that the user may not read.
   */
  async list(options: CallOptions = {}): Promise<readonly Lease[]> {
    const shared = asOneCall(this.#calls, options);
    const leases: LeaseDescription[] = [];
    for (let more = true; more;) {
      const request = { after: leases.at(-1) };
      const { response } = await callMethod(this.#calls, 'ListLeases', request, shared);
      leases.push(...response.leases);
      more = response.more;
    }
    return leases.map(({ lease, ttl }) => withJsonLease({ lease, ttl }));
  }
}

/**
 * `JSON.stringify` throws for a bigint. So if the result's lease id is a bigint, this adds a `toJSON` that writes the
 * id as text.
 */
function withJsonLease<Result extends { readonly lease?: LeaseId }>(result: Result): Result {
  if (typeof result.lease !== 'bigint') return result;
  const value = (): object => ({ ...result, lease: String(result.lease) });
  return Object.defineProperty(result, 'toJSON', { value });
}
