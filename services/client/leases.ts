/** Leases: keys with a time to live. */
import { setTimeout as sleep } from 'node:timers/promises';
import { RequestKind } from '../../core/call/frames.js';
import { Operation, type LeaseInfo } from '../../proto/generated/relevo/v1/kv.js';
import { type Calls, type CallSettings, TIMER_MS_MAX } from './calls.js';
import { RelevoError } from './error.js';
import { decoded, writtenAt, type Done } from './results.js';
import type {
  CallOptions,
  GrantOptions,
  KeptAlive,
  Lease,
  LeaseGranted,
  Leases,
  LeaseStatus,
  WriteOptions,
  Written,
} from './types.js';

type WireKind = NonNullable<Operation['kind']>;

/** A lease is kept alive three times in its time to live, so that two attempts may fail. */
const ATTEMPTS_PER_TERM = 3;
const RETRY_MS = 200;
/** How long the first keep-alive may take. Until then, the time to live is not known. */
const FIRST_MS = 30_000;

export class LeaseCalls implements Leases {
  readonly #calls: Calls;
  readonly #settingsOf: (options: WriteOptions) => CallSettings;

  constructor(calls: Calls, settingsOf: (options: WriteOptions) => CallSettings) {
    this.#calls = calls;
    this.#settingsOf = settingsOf;
  }

  async grant(ttl: number, options: GrantOptions = {}): Promise<LeaseGranted> {
    const value = {
      ttl: countOf(ttl, 'a time to live'),
      lease: countOf(options.lease ?? 0, 'a lease'),
    };
    return this.#call(RequestKind.write, { $case: 'leaseGrant', value }, options, (done) => {
      const { revision, ...granted } = decoded(done.payload, 'leaseGrant');
      return { ...writtenAt(done, revision), ...granted };
    });
  }

  async revoke(lease: number, options: WriteOptions = {}): Promise<Written> {
    const value = { lease: countOf(lease, 'a lease') };
    return this.#call(RequestKind.write, { $case: 'leaseRevoke', value }, options, (done) =>
      writtenAt(done, decoded(done.payload, 'leaseRevoke').revision),
    );
  }

  async keepAliveOnce(lease: number, options: CallOptions = {}): Promise<number> {
    const value = { lease: countOf(lease, 'a lease') };
    return this.#call(
      RequestKind.leaderRead,
      { $case: 'leaseKeepAlive', value },
      options,
      (done) => {
        return decoded(done.payload, 'leaseKeepAlive').ttl;
      },
    );
  }

  keepAlive(lease: number): KeptAlive {
    countOf(lease, 'a lease');
    const stopping = new AbortController();
    const ended = this.#keep(lease, stopping.signal);
    return { ended, stop: () => stopping.abort() };
  }

  /** Returns why the lease was lost; null if the caller stopped. */
  async #keep(lease: number, signal: AbortSignal): Promise<RelevoError | null> {
    const isStopped = (): boolean => signal.aborted;
    let aliveUntil = performance.now() + FIRST_MS;
    while (!isStopped()) {
      const sentAt = performance.now();
      let pauseMs = RETRY_MS;
      try {
        const timeoutMs = Math.max(1, Math.ceil(aliveUntil - sentAt));
        const ttlMs = (await this.keepAliveOnce(lease, { timeoutMs, signal })) * 1_000;
        // The lease lives at least so long from the time of the request.
        aliveUntil = sentAt + ttlMs;
        pauseMs = ttlMs / ATTEMPTS_PER_TERM;
      } catch (error) {
        if (isStopped()) break;
        if (!(error instanceof RelevoError)) throw error;
        const isOver = performance.now() + RETRY_MS >= aliveUntil;
        if (isOver || error.outcome === 'refused' || error.code === 'closed') return error;
      }
      await pause(pauseMs, signal);
    }
    return null;
  }

  async timeToLive(
    lease: number,
    options: CallOptions & { readonly keys?: boolean } = {},
  ): Promise<LeaseStatus | null> {
    const value = { lease: countOf(lease, 'a lease'), keys: options.keys === true };
    const query: WireKind = { $case: 'leaseTimeToLive', value };
    try {
      return await this.#call(RequestKind.leaderRead, query, options, (done) => {
        const status = decoded(done.payload, 'leaseTimeToLive');
        return { ...status, keys: status.keys.map((key) => new Uint8Array(key)) };
      });
    } catch (error) {
      if (error instanceof RelevoError && error.code === 'lease-not-found') return null;
      throw error;
    }
  }

  async list(options: CallOptions = {}): Promise<readonly Lease[]> {
    const leases: LeaseInfo[] = [];
    for (let more = true; more;) {
      const after = leases.at(-1);
      const query: WireKind = { $case: 'leaseList', value: after === undefined ? {} : { after } };
      const part = await this.#call(RequestKind.leaderRead, query, options, (done) =>
        decoded(done.payload, 'leaseList'),
      );
      leases.push(...part.leases);
      more = part.more;
    }
    return leases.map(({ lease, ttl }) => ({ lease, ttl }));
  }

  async #call<Result>(
    kind: number,
    operation: WireKind,
    options: WriteOptions,
    read: (done: Done) => Result,
  ): Promise<Result> {
    const payload = Operation.encode({ kind: operation }).finish();
    return this.#calls.call(kind, payload, this.#settingsOf(options), read);
  }
}

/** Throws a TypeError if it is no integer from 0 on. */
function countOf(value: number, what: string): number {
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw new TypeError(`${what} has to be a whole number from 0 on, not ${value}`);
}

/** Ends early when the signal is aborted. A timer can't wait as long as any lease, and an earlier keep-alive does no harm. */
function pause(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(Math.min(ms, TIMER_MS_MAX), undefined, { signal }).catch(() => undefined);
}
