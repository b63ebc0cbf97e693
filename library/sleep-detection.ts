/**
 * Detects that the computer was suspended, so that `Calls` replaces a session that may have expired. Some monotonic
 * clocks (Linux) stop during sleep, so no timer seems overdue afterwards, but the wall clock has jumped ahead. A person
 * who changes the wall clock causes a false alarm, which only costs a new session.
 */

/** Normal corrections of the clock (NTP) are smaller. */
const SLEPT_MS_MIN = 5_000;

/** Compares two measurements of how far the wall clock is ahead of the monotonic clock. */
export function hasSlept(aheadBeforeMs: number, aheadNowMs: number): boolean {
  return aheadNowMs - aheadBeforeMs >= SLEPT_MS_MIN;
}
