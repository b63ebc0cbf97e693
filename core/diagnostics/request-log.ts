/**
 * Limits the log lines about failed or slow requests. A fault can affect thousands of requests at once, so only the first
 * ones of each second are reported one by one, and the others are counted.
 */

const WINDOW_MS = 1_000;
const REPORTS_PER_WINDOW = 20;

/** How many failed or slow requests were not reported one by one. */
export interface MoreRequests {
  readonly type: 'more-requests';
  readonly requests: number;
}

export class RequestLog<Report> {
  readonly #report: (report: Report | MoreRequests) => void;
  /** When the current second ends. */
  windowEnd = 0;
  #reported = 0;
  #omitted = 0;

  constructor(report: (report: Report | MoreRequests) => void) {
    this.#report = report;
  }

  /** Passes the report on, or only counts it if this second has reached its limit. */
  add(report: Report): void {
    this.#reported += 1;
    if (this.#reported > REPORTS_PER_WINDOW) this.#omitted += 1;
    else this.#report(report);
  }

  /** Reports how many requests were omitted, and starts the next second. The owner calls this at `windowEnd`. */
  nextWindow(now: number): void {
    if (this.#omitted > 0) this.#report({ type: 'more-requests', requests: this.#omitted });
    this.windowEnd = now + WINDOW_MS;
    this.#reported = 0;
    this.#omitted = 0;
  }
}

/**
 * Session ids from this number on are secrets, and must not be logged. A cluster without users has lower ids, which
 * follow from the log entry that opened the session.
 */
export const SECRET_SESSIONS_FROM = 2 ** 52;

/** Formats `session:sequence`, with only the last digits of a secret session. 0 means that the request has no id. */
export function loggedRequestId(session: number, sequence: number): string | undefined {
  if (session === 0 || sequence === 0) return undefined;
  const printable = session < SECRET_SESSIONS_FROM ? session : `...${String(session).slice(-4)}`;
  return `${printable}:${sequence}`;
}
