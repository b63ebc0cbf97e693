/** The valid values of each duration that the library takes, and the time that a call has left. */
import { performance } from 'node:perf_hooks';
import { TIMER_MS_MAX } from '#runtime/timers/timers.js';
import { numeric, optional } from './argument-checks.js';

/** In other libraries, 0 means either no limit or no time at all. */
export const TIMEOUT = optional(
  numeric('milliseconds, more than 0 and at most 24 days', (ms) => ms > 0 && ms <= TIMER_MS_MAX),
);

export const CLOSE_TIMEOUT = optional(
  numeric('milliseconds from 0 on, or Infinity', (ms) => ms >= 0),
);

/** Other stores read 0 as "for ever". Here it would delete the key at once. */
export const KEY_TTL = numeric(
  'a number of seconds above 0',
  (ttl) => Number.isFinite(ttl) && ttl > 0,
);

export const LOCK_TTL = numeric(
  'a whole number of seconds from 1 on',
  (ttl) => Number.isSafeInteger(ttl) && ttl > 0,
);

export const LEASE_TTL = numeric(
  'a whole number of seconds',
  (ttl) => Number.isSafeInteger(ttl) && ttl >= 0,
);

/** The time that a lease has left is negative after a slow grant. */
export const LEASE_TIME_LEFT = optional(numeric('milliseconds', (ms) => !Number.isNaN(ms)));

/** Throws a `TypeError` for an invalid `timeoutMs`. This covers the methods that `signatures.ts` does not list. */
export function checkTimeout(timeoutMs: number | undefined): void {
  const problem = TIMEOUT(timeoutMs);
  if (problem !== null) throw new TypeError(`timeoutMs${problem}`);
}

/** Returns the timeout of a request that must end at this time. It is never 0, which would select the default. */
export const timeoutUntil = (endsAt: number): number => Math.max(1, endsAt - performance.now());
