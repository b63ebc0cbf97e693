/**
 * Keeps false warnings out of the log of a proxy that starts. The proxy may start before its nodes, and it connects
 * to them in any order. So it is normal that it has no leader at first, or that a follower answers before the leader.
 * The back end warns about real connection problems. All times are in ms.
 */
import type { RouterReport } from '../types.js';

/** The start ends when the proxy reaches a leader, or after this time. */
const START_MS_MAX = 60_000;

export class StartFilter {
  #startEndsAt: number;
  #hasShownCutOff = false;

  constructor(now: number) {
    this.#startEndsAt = now + START_MS_MAX;
  }

  /** Call it for each report, in order. `no-warning` means that the report is true, but is no reason to worry. */
  classify(report: RouterReport, now: number): 'show' | 'no-warning' | 'hide' {
    if (report.type === 'leader') this.#startEndsAt = -Infinity;
    const isStarting = now < this.#startEndsAt;
    if (report.type === 'cut-off') {
      // The end of a cut-off is shown only if its beginning was.
      const isShown = report.reason === null ? this.#hasShownCutOff : !isStarting;
      this.#hasShownCutOff = isShown;
      return isShown ? 'show' : 'hide';
    }
    if (!isStarting) return 'show';
    if (report.type === 'through-follower' || report.type === 'no-leader') return 'hide';
    // A node that starts is busy, so its messages may be late.
    return report.type === 'health' && report.health === 'silent' ? 'no-warning' : 'show';
  }
}
