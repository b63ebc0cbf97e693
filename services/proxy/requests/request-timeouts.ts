/**
 * Ends the requests whose time is over, in the queue and at the nodes, for the dispatcher. One sweep over all requests
 * replaces a timer for each. Times are milliseconds on the router's clock.
 */
import { check } from '#core/invariants/checks.js';
import type { RouterParts } from '../router-parts.js';
import type { RouterConfig } from '../types.js';
import type { ClientCalls } from './client-calls.js';
import { timedOut } from './error-replies.js';
import type { PendingRequest } from './pending-request.js';

/** A timeout may be late by this time, so that one sweep finds many expired requests. */
const SWEEP_INTERVAL_MS_MIN = 10;
/** With very many requests, sweeps are rarer, so that they leave time for other work. */
const SWEPT_REQUESTS_PER_MS_MAX = 200;

/** What one sweep has found so far. */
interface Sweep {
  expiredCount: number;
  /** The earliest expiry among the requests that stay. */
  nextExpiry: number;
}

export class RequestTimeouts {
  #sweepAt = Infinity;

  constructor(
    private readonly config: RouterConfig,
    private readonly parts: RouterParts,
    private readonly clients: ClientCalls,
    private readonly counters: { timedOut: number },
  ) {}

  /** When `sweep` is due. */
  get deadline(): number {
    return this.#sweepAt;
  }

  setExpiry(pending: PendingRequest, time: number): void {
    pending.expiresAt = time;
    if (time < this.#sweepAt) this.#sweepAt = time;
  }

  /** Fails the requests that have timed out, up to the limit for one event. */
  sweep(now: number): void {
    const { queue, health } = this.parts;
    const sweep: Sweep = { expiredCount: 0, nextExpiry: Infinity };

    const expired = queue.removeUnless((each) => this.#sweepOne(each, sweep, now) === 'stays');
    for (const pending of expired) this.#timeOut(pending, now);

    for (const { requests } of health.nodes) {
      for (const [, pending] of requests.calls.open) {
        if (this.#sweepOne(pending, sweep, now) === 'stays') continue;
        this.#timeOut(pending, now);
        requests.withdraw(pending);
      }
    }

    const isDone = sweep.expiredCount <= this.config.queueRequestsAtOnce;
    const pauseMs = isDone ? queue.length / SWEPT_REQUESTS_PER_MS_MAX : 0;
    this.#sweepAt = Math.max(sweep.nextExpiry, now + Math.max(SWEEP_INTERVAL_MS_MIN, pauseMs));
  }

  /** The pause after a sweep depends on the length that the queue had then, which is at most `arrivalCount`. */
  checkInvariants(swept: readonly PendingRequest[], arrivalCount: number, now: number): void {
    const pauseMsMax = SWEEP_INTERVAL_MS_MIN + arrivalCount / SWEPT_REQUESTS_PER_MS_MAX;
    if (this.#sweepAt <= now + pauseMsMax) return;
    for (const { expiresAt } of swept)
      check('the router sweeps when a request expires', this.#sweepAt <= expiresAt);
  }

  /**
   * Extends the time of a request that may wait longer, and records the request in `sweep`. Above the limit for one
   * event, an expired request stays until the next sweep.
   */
  #sweepOne(pending: PendingRequest, sweep: Sweep, now: number): 'stays' | 'times-out' {
    if (pending.expiresAt <= now && this.#waitsForBusyNode(pending)) {
      pending.expiresAt = Math.min(pending.deadline, now + this.config.queueTimeoutMs);
    }

    if (pending.expiresAt <= now) {
      sweep.expiredCount += 1;
      if (sweep.expiredCount <= this.config.queueRequestsAtOnce) return 'times-out';
    }

    if (pending.expiresAt < sweep.nextExpiry) sweep.nextExpiry = pending.expiresAt;
    return 'stays';
  }

  /** QUEUE_TIMEOUT is for outages. A request that only waits for its turn may use all of its own timeout. */
  #waitsForBusyNode({ type, losses }: PendingRequest): boolean {
    const { writes, reads } = this.parts;
    if (losses !== null) return false;
    return type === 'write' ? writes.writer !== null : reads.candidates(type).length > 0;
  }

  #timeOut(pending: PendingRequest, now: number): void {
    const { health, writes } = this.parts;
    if (!pending.isSettled) this.counters.timedOut += 1;
    this.clients.settle(
      pending,
      timedOut(pending, writes.writer !== null, health, this.config),
      now,
    );
  }
}
