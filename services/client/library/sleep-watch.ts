/**
 * Notices that the computer has slept. Some monotonic clocks (Linux) stop during sleep, so nothing seems overdue
 * afterwards, but the wall clock is ahead of them. A person who changes the wall clock causes a false alarm, which only
 * costs a new session.
 */

/** Normal corrections of the clock (NTP) are smaller. */
const SLEPT_MS_MIN = 5_000;

/** Both arguments: how far the wall clock is ahead of the monotonic clock, at two times. */
export function hasSlept(aheadBeforeMs: number, aheadNowMs: number): boolean {
  return aheadNowMs - aheadBeforeMs >= SLEPT_MS_MIN;
}
