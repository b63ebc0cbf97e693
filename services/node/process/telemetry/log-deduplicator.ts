/**
 * Limits repeated log texts. For example, a node that rejects an old leader makes this decision at each heartbeat. The
 * first `LOGGED_EACH` times are logged, later ones every 10 s, with the number of those left out.
 */

const LOGGED_EACH = 3;
const QUIET_MS = 10_000;
/** The maximum number of texts that are remembered; the oldest are dropped. */
const KEPT = 64;

interface RepeatCount {
  times: number;
  /** The number of times since the text was last logged. */
  omitted: number;
  loggedAt: number;
}

export class LogDeduplicator {
  readonly #heard = new Map<string, RepeatCount>();

  /** Returns the text to log, or null to leave it out. `now`: ms. */
  tell(text: string, now: number): string | null {
    const heard = this.#heard.get(text);
    if (heard === undefined || (heard.omitted === 0 && now - heard.loggedAt >= QUIET_MS)) {
      this.#heard.delete(text);
      this.#heard.set(text, { times: 1, omitted: 0, loggedAt: now });
      const [oldest = ''] = this.#heard.keys();
      if (this.#heard.size > KEPT) this.#heard.delete(oldest);
      return text;
    }
    heard.times += 1;
    const isDue = heard.times <= LOGGED_EACH || now - heard.loggedAt >= QUIET_MS;
    if (!isDue) {
      heard.omitted += 1;
      return null;
    }
    const more =
      heard.omitted === 0 ? '' : ` (and ${heard.omitted} times since the last such line)`;
    heard.omitted = 0;
    heard.loggedAt = now;
    return text + more;
  }
}
