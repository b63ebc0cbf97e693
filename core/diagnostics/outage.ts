/**
 * Tracks one outage: the time during which a process can't connect to another process. This class keeps the latest
 * cause, and decides when that cause is logged. So a long outage does not flood the log, and the start of a cluster
 * causes no warnings. Times are in ms.
 */
import type { Cause } from './connection-cause.js';

/** The last failed attempt to connect. */
export interface DialFailure {
  readonly message: string;
  /** True if the other side has rejected the handshake. The reason was logged at that time. */
  readonly isRejection: boolean;
  /**
   * True if the attempt timed out. At an open port, a timeout means that the other side is slow, and not that the setup
   * is wrong.
   */
  readonly isTimeout: boolean;
  /** The number of failed attempts in a row. */
  readonly count: number;
}

/**
 * Hosts start one after another, so an outage causes a warning only after this time, unless the cause is a
 * misconfiguration.
 */
const WARN_AFTER_MS = 60_000;
const WARNING_INTERVAL_MS = 600_000;
const LOGGED_CAUSES_MAX = 8;

export class Outage {
  readonly #startedAt: number;
  #cause: Cause | null = null;
  /** The number of failed attempts when the port was first seen open, or null while it is not open. */
  #failuresWhenPortOpened: number | null = null;
  /**
   * All causes logged so far. Remembering only the last cause is not enough, because a host that is down alternates
   * between two errors.
   */
  readonly #loggedCauses = new Set<string>();
  #warnedAt: number | null = null;

  constructor(now: number) {
    this.#startedAt = now;
  }

  /** The latest cause, or null if it is not known yet. */
  get cause(): Cause | null {
    return this.#cause;
  }

  /** True if a warning was logged. The log must then also say when the outage is over. */
  get hasWarned(): boolean {
    return this.#warnedAt !== null;
  }

  /**
   * Records a cause that a probe of the port has found. Returns the level at which to log the cause, or null if no line
   * is due.
   */
  recordProbe(cause: Cause, now: number): 'info' | 'warn' | null {
    this.#failuresWhenPortOpened = null;
    return this.#recordCause(cause, now);
  }

  /**
   * Records that the port is open, so the cause is the error of the last attempt to connect. The port may have opened
   * during that attempt, so only the second failure from now on counts. Returns the level at which to log, or null.
   */
  recordOpenPort(failure: DialFailure | null, now: number): 'info' | 'warn' | null {
    const count = failure?.count ?? 0;
    // The minimum handles a count that has started again from 0.
    this.#failuresWhenPortOpened = Math.min(this.#failuresWhenPortOpened ?? count, count);
    if (failure === null || (!failure.isRejection && count < this.#failuresWhenPortOpened + 2)) {
      this.#cause = null;
      return null;
    }
    // A new rejection was already logged when it arrived.
    const isLogged = failure.isRejection && !this.#loggedCauses.has(failure.message);
    const level = this.#recordCause(
      { text: failure.message, isMisconfigured: !failure.isTimeout },
      now,
    );
    return isLogged ? null : level;
  }

  #recordCause(cause: Cause, now: number): 'info' | 'warn' | null {
    this.#cause = cause;
    const isNew =
      !this.#loggedCauses.has(cause.text) && this.#loggedCauses.size < LOGGED_CAUSES_MAX;
    if (isNew) this.#loggedCauses.add(cause.text);
    if (!cause.isMisconfigured && now - this.#startedAt < WARN_AFTER_MS)
      return isNew ? 'info' : null;
    if (!isNew && this.#warnedAt !== null && now - this.#warnedAt < WARNING_INTERVAL_MS)
      return null;
    this.#warnedAt = now;
    return 'warn';
  }
}
