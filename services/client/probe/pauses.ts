/**
 * Measures the pauses that `relevo probe` reports. A pause is the time from a request until the next successful answer,
 * so it shows how long a failover blocks a client. Times are in milliseconds.
 */
import type { ProbeEvent } from './events.js';

/** A shorter wait is reported only if the leader has changed. */
export const PAUSE_MS_MIN = 250;
/** The first write also connects and opens a session, so it is a pause only if it takes longer than this. */
const FIRST_WRITE_MS_MAX = 1_000;
/** The status may show a new leader this much later than the wait that its election caused. */
const STATUS_DELAY_MS_MAX = 1_000;

export class Pauses {
  #longestMs = 0;
  #waitingSince: number | null = null;
  /** The waits that ended within `STATUS_DELAY_MS_MAX`. */
  #recentWaits: { readonly endedAt: number; readonly ms: number }[] = [];
  #hasNewLeader = false;
  #isFirstWrite = true;

  /** Returns the longest wait so far, including one that has not ended yet. */
  longestMs(now: number): number {
    return Math.max(this.#longestMs, this.waitingMs(now));
  }

  waitingMs(now: number): number {
    return Math.round(now - (this.#waitingSince ?? now));
  }

  /** Starts a wait. After a failed request, the earlier wait continues. */
  onRequest(now: number): void {
    this.#waitingSince ??= now;
  }

  onLeaderChange(): void {
    this.#hasNewLeader = true;
  }

  /** Ends the wait. Returns an event if the wait was long, or if the leader has changed. */
  onSuccess(now: number): ProbeEvent[] {
    const waitedMs = this.waitingMs(now);
    const ms = this.#isFirstWrite && waitedMs <= FIRST_WRITE_MS_MAX ? 0 : waitedMs;
    this.#isFirstWrite = false;
    this.#longestMs = Math.max(this.#longestMs, ms);
    this.#waitingSince = null;
    this.#recentWaits = [
      ...this.#recentWaits.filter(({ endedAt }) => now - endedAt <= STATUS_DELAY_MS_MAX),
      { endedAt: now, ms },
    ];
    const hadNewLeader = this.#hasNewLeader;
    this.#hasNewLeader = false;
    if (ms >= PAUSE_MS_MIN) return [{ event: 'pause', ms }];
    if (!hadNewLeader) return [];
    // The status reports a new leader late, so the longest recent wait is taken as the pause of that election.
    const longest = Math.max(...this.#recentWaits.map((wait) => wait.ms));
    // A long wait was already reported when it ended.
    return longest < PAUSE_MS_MIN ? [{ event: 'pause', ms: longest }] : [];
  }
}
