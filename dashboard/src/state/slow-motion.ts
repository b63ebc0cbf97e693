/**
 * Slows the playground and its playback down while messages travel. Messages take milliseconds and timers take seconds,
 * so no constant speed would let the user follow both.
 */

/** At normal speed, a message stays visible for at least this long. */
const VISIBLE_MS_MIN = 120;

/**
 * Returns a factor for the speed, from 0 to 1. `travelMs` is the travel time of the fastest message in flight, or
 * Infinity if there is none. A speed above real time is never reduced.
 */
export function slowMotionFactor(speed: number, travelMs: number): number {
  return speed > 1 ? 1 : Math.min(1, travelMs / VISIBLE_MS_MIN);
}
