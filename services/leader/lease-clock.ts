/**
 * Lets a key's time to live survive a failover. While such keys exist, the leader logs how much time it has seen pass: one entry in
 * each interval, for all keys. A new leader subtracts that time (`core/kv/lease-table.ts`).
 *
 * The logged clock never runs faster than real time, because a leader continues from a reading that is already in the past. It stands
 * still without a leader, and a failover loses the time since the last entry. No wall clock is used.
 */
import type { Command } from '#core/kv/index.js';

export interface LoggedClock {
  /** The newest reading that is applied, in ms. */
  readonly leaseClockMs: number;
  readonly ownLeaseCount: number;
}

export class LeaseClock {
  /** The time of this leader at which the clock showed 0. It is fixed, so that the delays of the entries do not add up. */
  #origin: number | null = null;
  #dueAt: number;

  constructor(
    private readonly intervalMs: number,
    now: number,
  ) {
    this.#dueAt = now + intervalMs;
  }

  /** Returns the entry to propose, if one is due. The entries of earlier leaders must be applied. */
  poll({ leaseClockMs, ownLeaseCount }: LoggedClock, now: number): Command[] {
    this.#origin ??= now - leaseClockMs;
    if (now < this.#dueAt) return [];
    this.#dueAt = now + this.intervalMs;
    return ownLeaseCount === 0 ? [] : [{ kind: 'lease-clock', ms: Math.floor(now - this.#origin) }];
  }
}
