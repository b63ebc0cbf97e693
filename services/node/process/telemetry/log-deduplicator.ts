/**
 * Keeps repeated texts from flooding the log of a node. For example, a node that rejects an old leader makes this
 * decision at each heartbeat. The first three occurrences are logged. After that, one line in 10 s says how many
 * were left out.
 */

const ALWAYS_LOGGED_COUNT = 3;
const INTERVAL_MS = 10_000;
/** The maximum number of texts that are remembered; the oldest are dropped. */
const TEXTS_MAX = 64;

interface RepeatCount {
  occurrences: number;
  /** The number of times since the text was last logged. */
  omitted: number;
  loggedAt: number;
}

export class LogDeduplicator {
  readonly #counts = new Map<string, RepeatCount>();

  /** Returns the text to log, or null to leave it out. `now` is in ms. */
  filter(text: string, now: number): string | null {
    const count = this.#counts.get(text);
    // The count starts over for a text that has not occurred for a whole interval.
    if (count === undefined || (count.omitted === 0 && now - count.loggedAt >= INTERVAL_MS)) {
      this.#counts.delete(text);
      this.#counts.set(text, { occurrences: 1, omitted: 0, loggedAt: now });
      const [oldest = ''] = this.#counts.keys();
      if (this.#counts.size > TEXTS_MAX) this.#counts.delete(oldest);
      return text;
    }
    count.occurrences += 1;
    const isDue = count.occurrences <= ALWAYS_LOGGED_COUNT || now - count.loggedAt >= INTERVAL_MS;
    if (!isDue) {
      count.omitted += 1;
      return null;
    }
    const suffix =
      count.omitted === 0 ? '' : ` (and ${count.omitted} times since the last such line)`;
    count.omitted = 0;
    count.loggedAt = now;
    return text + suffix;
  }
}
