/**
 * Receives the statuses and events of a running cluster from `/api/events`, for `LiveSource`. It reconnects when the
 * stream breaks, and reports a silent proxy, so that the dashboard never shows an old state as current.
 */
import type { ClusterStatus, FeedLine } from '#proto/generated/relevo/v1/status.js';
import { Refusal, splitStream, type ProxyApi } from './proxy-api.js';
import type { SourceEvents } from './source.js';

interface StatusUpdate {
  readonly status: ClusterStatus;
  readonly feed: readonly FeedLine[];
}

/** Even under load, the proxy sends about three statuses a second. */
const SILENCE_TIMEOUT_MS = 3_000;
const RECONNECT_MS = 500;
const WATCHDOG_INTERVAL_MS = 500;

/** It reads server-sent events with `fetch`, because an `EventSource` can't send the login in a header. */
export class LiveStream {
  readonly #api: ProxyApi;
  readonly #listener: SourceEvents;
  readonly #abort = new AbortController();
  readonly #watchdog = setInterval(() => this.#checkSilence(), WATCHDOG_INTERVAL_MS);
  #receivedAt = performance.now();
  #lastId = '';
  #newestStatusMs = 0;
  /** The dashboard's time minus the proxy's time, ms. It changes when the proxy restarts. */
  #clockOffsetMs = 0;
  /** The time of the last status before the proxy restarted. Feed lines (events) up to then are already shown. */
  #shownUntilMs = -Infinity;

  constructor(api: ProxyApi, listener: SourceEvents) {
    this.#api = api;
    this.#listener = listener;
    void this.#readAndReconnect();
  }

  close(): void {
    clearInterval(this.#watchdog);
    this.#abort.abort();
  }

  async #readAndReconnect(): Promise<void> {
    const { signal } = this.#abort;
    for (;;) {
      const endReason = await this.#read(signal).catch((error: unknown) => error);
      if (signal.aborted) return;
      if (endReason === 'renew') continue;
      const refusal = endReason instanceof Refusal ? endReason : null;
      this.#listener.error(refusal?.message ?? null);
      if (refusal?.isUnauthorised === true) this.#listener.accessEnded();
      this.#listener.silence(performance.now() - this.#receivedAt);
      await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
    }
  }

  /** Reads the stream until it ends. Returns `renew` if the proxy has ended it because it needs a new login. */
  async #read(signal: AbortSignal): Promise<'renew' | 'ended'> {
    const response = await this.#api.open(`events?last=${this.#lastId}`, { signal });
    this.#listener.error(null);
    for await (const event of splitStream(response, '\n\n')) {
      if (event.startsWith('event: renew')) return 'renew';
      const [, id, data] = /^id: (\S+)\ndata: (.*)$/s.exec(event) ?? [];
      if (id !== undefined && data !== undefined && !signal.aborted) this.#receive(data, id);
    }
    return 'ended';
  }

  #receive(data: string, eventId: string): void {
    const { status, feed } = JSON.parse(data) as StatusUpdate;
    const now = performance.now();
    // An event id begins with a random id that changes with each start of the proxy.
    const parseInstanceId = (id: string): string => id.split('.', 1)[0] ?? '';
    if (this.#lastId !== '' && parseInstanceId(eventId) !== parseInstanceId(this.#lastId)) {
      // The proxy has restarted, and its clock began again. Continue the dashboard's time without a jump.
      this.#shownUntilMs = this.#newestStatusMs;
      this.#clockOffsetMs = this.#newestStatusMs + now - this.#receivedAt - status.atMs;
    }
    this.#lastId = eventId;
    this.#receivedAt = now;
    this.#newestStatusMs = status.atMs + this.#clockOffsetMs;
    this.#listener.silence(null);
    // Nodes send old events again to a restarted proxy.
    const lines = feed.map((line) => ({ ...line, atMs: line.atMs + this.#clockOffsetMs }));
    this.#listener.lines(lines.filter(({ atMs }) => atMs > this.#shownUntilMs));
    this.#listener.frame({ status: { ...status, atMs: this.#newestStatusMs } });
  }

  #checkSilence(): void {
    const silentMs = performance.now() - this.#receivedAt;
    if (silentMs > SILENCE_TIMEOUT_MS) this.#listener.silence(silentMs);
  }
}
