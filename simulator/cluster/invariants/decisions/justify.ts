/**
 * Each decision that a process takes by itself has a reason in what that process has received, by its own clock. A
 * needless election, expiry or retry breaks no promise to a client, so no other property notices it.
 *
 * The rules ask only for the least that a decision needs. A process may wait longer, as adaptive timers do.
 */
import { PropertyBroken } from '../broken.js';

/** The failure detector and the stopwatch round by up to a millisecond. */
const ROUNDING_MS = 1.001;

export function hasReached(time: number, now: number): boolean {
  return now + ROUNDING_MS >= time;
}

/** Throws `PropertyBroken` unless `holds`. `name` is the process that has decided. */
export function justify(name: string, rule: string, holds: boolean): void {
  if (!holds) throw new PropertyBroken('justified decision', `${name} breaks this rule: ${rule}`);
}
