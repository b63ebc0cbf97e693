/**
 * Polls the statuses and events of a running cluster, for `LiveSource`. It sends one request at a time, so a slow line
 * skips statuses. It reports the age of an old status, so that the dashboard never shows that as current.
 *
 * A stream of statuses would pile up in hidden buffers, and use one of a browser's six connections. The cost is that a
 * change shows up to a second later. For the same reasons, a watch of the Data view ends when it has reached the
 * present.
 */
import { batch } from '@preact/signals';
import type { ClusterStatus, FeedLine } from '#proto/generated/relevo/v1/status.js';
import { Refusal, type ProxyApi } from './proxy-api.js';
import type { SourceEvents } from './source.js';

/** The response of `/api/state` (server/status/status-updates.ts). */
interface StatusUpdate {
  readonly status: ClusterStatus;
  /** The statuses of elections since the last answer, oldest first. */
  readonly election: readonly ClusterStatus[];
  readonly feed: readonly FeedLine[];
  readonly cursor: string;
  /** True if the request lacked the token, so that the answer has no keys or values. */
  readonly isPicture: boolean;
}

/** The least time from one request to the next. */
const POLL_MS = 250;
const RETRY_MS = 500;
/** An older status does not count as the present. */
const AGE_MS_MAX = 3_000;
/** A connection can die without an error, for example when the Wi-Fi changes. */
const POLL_TIMEOUT_MS = 10_000;
const WATCHDOG_INTERVAL_MS = 500;

export class StatusPoller {
  readonly #api: ProxyApi;
  readonly #listener: SourceEvents;
  /** Whether the proxy accepted the viewer's token when the polls began. */
  readonly #hadToken: boolean;
  #abort = new AbortController();
  #watchdog: ReturnType<typeof setInterval> | undefined;
  /** When the polls began, or went on. The proxy was not silent while nobody asked it. */
  #startedAt = 0;
  /** When the newest status was requested. Its age counts from then, because it also ages on a slow line. */
  #requestedAt = performance.now();
  #cursor = '';
  #newestStatusMs = -Infinity;
  /** The dashboard's time minus the proxy's time, ms. It changes when the proxy restarts. */
  #clockOffsetMs = 0;
  /** The time of the last status before the proxy restarted. Feed lines (events) up to then are already shown. */
  #shownUntilMs = -Infinity;

  constructor(api: ProxyApi, listener: SourceEvents, hadToken: boolean) {
    this.#hadToken = hadToken;
    this.#api = api;
    this.#listener = listener;
    this.#start();
  }

  /** Goes on after `close`, with the events and elections that were missed. */
  resume(): void {
    this.#listener.unknown?.(this.#newestStatusMs + performance.now() - this.#requestedAt);
    this.#start();
  }

  #start(): void {
    this.#abort = new AbortController();
    this.#startedAt = performance.now();
    this.#watchdog = setInterval(() => this.#reportIfOld(), WATCHDOG_INTERVAL_MS);
    void this.#pollUntilClosed();
  }

  close(): void {
    clearInterval(this.#watchdog);
    this.#abort.abort();
  }

  async #pollUntilClosed(): Promise<void> {
    const { signal } = this.#abort;
    while (!signal.aborted) {
      const startedAt = performance.now();
      let nextAt = startedAt + POLL_MS;
      try {
        const update = await this.#request();
        signal.throwIfAborted();
        // A token that the proxy has made ends with its restart.
        if (update.isPicture && this.#hadToken) this.#listener.accessEnded();
        if (this.#cursor === '') void this.#loadPast();
        batch(() => this.#receive(update, startedAt));
      } catch (error) {
        this.#reportFailure(error, signal);
        nextAt = startedAt + RETRY_MS;
      }
      await new Promise((resolve) => setTimeout(resolve, Math.max(0, nextAt - performance.now())));
    }
  }

  #request(): Promise<StatusUpdate> {
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), POLL_TIMEOUT_MS);
    return this.#api
      .json<StatusUpdate>(`state?after=${this.#cursor}`, { signal: timeout.signal })
      .finally(() => clearTimeout(timer));
  }

  /** The past is large, so it loads after the first status, and no poll waits for it. */
  async #loadPast(): Promise<void> {
    const { signal } = this.#abort;
    const past = await this.#api.json<ClusterStatus[]>('past', { signal }).catch(() => []);
    if (!signal.aborted) this.#listener.past?.(past.map((status) => ({ status })));
  }

  #receive({ status, election, feed, cursor }: StatusUpdate, requestedAt: number): void {
    if (this.#cursor !== '' && instanceOf(cursor) !== instanceOf(this.#cursor)) {
      // The proxy has restarted, and its clock began again. Continue the dashboard's time without a jump.
      this.#shownUntilMs = this.#newestStatusMs;
      this.#clockOffsetMs = this.#newestStatusMs + requestedAt - this.#requestedAt - status.atMs;
    }
    this.#cursor = cursor;
    this.#requestedAt = requestedAt;

    this.#listener.error(null);
    this.#listener.silence(null);

    // Nodes send old events again to a restarted proxy.
    const lines = feed.map((line) => ({ ...line, atMs: line.atMs + this.#clockOffsetMs }));
    this.#listener.lines(lines.filter(({ atMs }) => atMs > this.#shownUntilMs));

    for (const each of [...election, status]) {
      const atMs = each.atMs + this.#clockOffsetMs;
      // Viewers share answers, so one may be a little older than the previous one.
      if (atMs < this.#newestStatusMs) continue;
      this.#newestStatusMs = atMs;
      this.#listener.frame({ status: { ...each, atMs } });
    }
    this.#reportIfOld();
  }

  #reportFailure(error: unknown, { aborted }: AbortSignal): void {
    if (aborted) return;
    const refusal = error instanceof Refusal ? error : null;
    this.#listener.error(refusal?.message ?? null);
    if (refusal?.isUnauthorised === true) this.#listener.accessEnded();
    this.#reportSilence();
  }

  #reportIfOld(): void {
    const sinceAt = Math.max(this.#requestedAt, this.#startedAt);
    if (performance.now() - sinceAt > AGE_MS_MAX) this.#reportSilence();
  }

  #reportSilence(): void {
    const ageMs = performance.now() - this.#requestedAt;
    batch(() => {
      this.#listener.silence(ageMs);
      this.#listener.unknown?.(this.#newestStatusMs + ageMs);
    });
  }
}

/** A cursor begins with a random id that changes with each start of the proxy. */
const instanceOf = (cursor: string): string | undefined => cursor.split('.', 1)[0];
