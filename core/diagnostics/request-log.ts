/**
 * Reports the requests that failed or were slow. A fault can affect thousands of requests at once, so only the first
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

  add(report: Report): void {
    this.#reported += 1;
    if (this.#reported > REPORTS_PER_WINDOW) this.#omitted += 1;
    else this.#report(report);
  }

  /** Call it at `windowEnd`. */
  nextWindow(now: number): void {
    if (this.#omitted > 0) this.#report({ type: 'more-requests', requests: this.#omitted });
    this.windowEnd = now + WINDOW_MS;
    this.#reported = 0;
    this.#omitted = 0;
  }
}

/** The ids of sessions are secret from here on. Lower ones follow from the epoch and the index of an entry, in a cluster without users. */
export const SECRET_SESSIONS_FROM = 2 ** 52;

/** `session:sequence` for a log; undefined if the request has no id. Of a secret session it has only the last digits. */
export function loggedRequestId(session: number, sequence: number): string | undefined {
  if (session === 0 || sequence === 0) return undefined;
  const shown = session < SECRET_SESSIONS_FROM ? session : `...${String(session).slice(-4)}`;
  return `${shown}:${sequence}`;
}
