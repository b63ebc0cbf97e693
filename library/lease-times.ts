/**
 * Says how long a holder may trust its lease, and when it must renew it. Times are in ms, on its monotonic clock.
 *
 * The leader measures a time to live with its own clock, and chrony slews even a monotonic clock by up to a twelfth. So
 * a holder that used the whole time could still work when the next one begins. The margin covers one such clock. It
 * does not cover two that are slewed in opposite directions, or a paused program.
 */
import type { LeaseId } from './types.js';

/** A slow holder needs 11/12, and a fast leader 12/13. The rest is for a late timer. */
const TRUSTED_SHARE = 0.9;
/** A lease outlives an outage of this share of its time to live, even if it begins just before a renewal. */
const OUTAGE_SHARE = 2 / 3;
/** A program begins to renew a lease soon after its grant, so only the newest ones matter. */
const KNOWN_LEASES_MAX = 10_000;

/** For a lease that had `leftMs` at the time `at` or later. */
export const trustedUntil = (at: number, leftMs: number): number => at + leftMs * TRUSTED_SHARE;

/** The time that a lease has at least left, if it had `leftMs` before `elapsedMs`. */
export const leftMsAfter = (elapsedMs: number, leftMs: number): number =>
  leftMs - elapsedMs / TRUSTED_SHARE;

/** It counts from the request. Otherwise, after a slow answer, the lease could expire during the pause. */
export const nextRenewalAt = (sentAt: number, ttlMs: number): number =>
  trustedUntil(sentAt, ttlMs) - ttlMs * OUTAGE_SHARE;

/** The leases that one client has granted or renewed. */
export class KnownLeases {
  readonly #trustedUntil = new Map<LeaseId, number>();

  onRenewed(lease: LeaseId, sentAt: number, ttlMs: number): void {
    this.#trustedUntil.delete(lease);
    this.#trustedUntil.set(lease, trustedUntil(sentAt, ttlMs));
    if (this.#trustedUntil.size <= KNOWN_LEASES_MAX) return;
    const [oldest = lease] = this.#trustedUntil.keys();
    this.#trustedUntil.delete(oldest);
  }

  /** Returns null for an unknown lease, and also after that time: another program may have renewed the lease. */
  trustedUntil(lease: LeaseId, now: number): number | null {
    const until = this.#trustedUntil.get(lease) ?? now;
    return until > now ? until : null;
  }
}
