/** The time in which one connection is missing: what its cause is, and when the log says so. Times are in ms. */
import type { Cause } from './connection-cause.js';

/** The last failed attempt to connect. */
export interface DialFailure {
  readonly message: string;
  /** The other side has rejected us, and the log has its reason already. */
  readonly isRejection: boolean;
  /** The number of failed attempts in a row. */
  readonly count: number;
}

/** Hosts start one after another. After this time, a missing one is worth a warning. */
const PATIENCE_MS = 60_000;
const REPEAT_MS = 600_000;
const TEXTS_MAX = 8;

export class Outage {
  readonly #since: number;
  #cause: Cause | null = null;
  /** The number of failed attempts when the port was first seen open; null: it is not open. */
  #failuresAtOpening: number | null = null;
  /** Each text is logged once, because a host that is down is silent and without a route by turns. */
  readonly #logged = new Set<string>();
  #warnedAt: number | null = null;

  constructor(now: number) {
    this.#since = now;
  }

  /** Null: not known yet. */
  get cause(): Cause | null {
    return this.#cause;
  }

  /** If true, the log must also say when the outage is over. */
  get hasWarned(): boolean {
    return this.#warnedAt !== null;
  }

  /** The cause was found without the help of the dialler. Returns the level of the line to log; null: none is due. */
  found(cause: Cause, now: number): 'info' | 'warn' | null {
    this.#failuresAtOpening = null;
    return this.#note(cause, now);
  }

  /**
   * The port is open, so only the dialler knows the cause. The port may have opened a moment ago, while an attempt was
   * under way: only the second failure from now on counts. Returns the same as `found`.
   */
  portIsOpen(failure: DialFailure | null, now: number): 'info' | 'warn' | null {
    const count = failure?.count ?? 0;
    this.#failuresAtOpening = Math.min(this.#failuresAtOpening ?? count, count);
    if (failure === null || (!failure.isRejection && count < this.#failuresAtOpening + 2)) {
      this.#cause = null;
      return null;
    }
    const isLogged = failure.isRejection && !this.#logged.has(failure.message);
    const level = this.#note({ text: failure.message, isMistake: true }, now);
    return isLogged ? null : level;
  }

  #note(cause: Cause, now: number): 'info' | 'warn' | null {
    this.#cause = cause;
    const isNew = !this.#logged.has(cause.text) && this.#logged.size < TEXTS_MAX;
    if (isNew) this.#logged.add(cause.text);
    if (!cause.isMistake && now - this.#since < PATIENCE_MS) return isNew ? 'info' : null;
    if (!isNew && this.#warnedAt !== null && now - this.#warnedAt < REPEAT_MS) return null;
    this.#warnedAt = now;
    return 'warn';
  }
}
