/** Runs a cluster for many simulated hours, and prints how large everything was early and late. */
import { grown, liveLong, show } from '../experiments/long-life.js';

/** Returns the exit status. */
export function runLife(hours: number): number {
  const life = liveLong(hours);
  const { early, late, calls, failed, events } = life;
  for (const [name, most] of late) {
    console.log(
      `${name.padEnd(26)}${show(early.get(name) ?? 0).padStart(12)}${show(most).padStart(12)}`,
    );
  }
  const growth = grown(life);
  if (growth.length > 0) console.log(`this has grown:\n  ${growth.join('\n  ')}`);
  console.log(
    `${String(hours)} simulated hours, ${String(events)} events, ${String(calls)} calls, ` +
      `${String(failed)} without an answer; ` +
      `the maximum in the second and in the last quarter: ` +
      (growth.length > 0 ? 'NOT flat' : 'flat'),
  );
  return growth.length > 0 ? 1 : 0;
}
