/** The proxy's event stream about the running cluster. It reconnects, and reports when the proxy is silent. */
import type { ClusterStatus, FeedLine } from '../../../proto/generated/relevo/v1/status.js';
import { partsOf, Refusal, type ProxyApi } from './proxy-api.js';
import type { SourceEvents } from './source.js';

interface LiveEvent {
  readonly status: ClusterStatus;
  readonly feed: readonly FeedLine[];
}

/** Even under load, the proxy sends about three statuses a second. */
const SILENT_MS = 3_000;
const AGAIN_MS = 500;
const LOOK_EVERY_MS = 500;

/** It reads server-sent events with `fetch`, because an `EventSource` can't send the login in a header. */
export class LiveStream {
  readonly #api: ProxyApi;
  readonly #events: SourceEvents;
  readonly #end = new AbortController();
  readonly #watchdog = setInterval(() => this.#look(), LOOK_EVERY_MS);
  #heardAt = performance.now();
  #lastId = '';
  /** The time of the newest status, ms. */
  #atMs = 0;
  /** The dashboard's time minus the proxy's time, ms. It changes when the proxy restarts. */
  #aheadMs = 0;
  /** Events up to this time are already shown. They came from the proxy before its restart. */
  #knownMs = -Infinity;

  constructor(api: ProxyApi, events: SourceEvents) {
    this.#api = api;
    this.#events = events;
    void this.#follow();
  }

  close(): void {
    clearInterval(this.#watchdog);
    this.#end.abort();
  }

  async #follow(): Promise<void> {
    const { signal } = this.#end;
    for (;;) {
      const ending = await this.#read(signal).catch((error: unknown) => error);
      if (signal.aborted) return;
      if (ending === 'renew') continue;
      if (ending instanceof Refusal && ending.needsLogin) this.#events.loginEnded();
      else if (ending instanceof Refusal) this.#events.trouble(ending.message);
      this.#events.silence(performance.now() - this.#heardAt);
      await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
    }
  }

  /** `renew`: the proxy has ended the stream to check the rights of the user again. */
  async #read(signal: AbortSignal): Promise<'renew' | 'ended'> {
    const response = await this.#api.open(`events?last=${this.#lastId}`, { signal });
    this.#events.trouble(null);
    for await (const event of partsOf(response, '\n\n')) {
      if (event.startsWith('event: renew')) return 'renew';
      const [, id, data] = /^id: (\S+)\ndata: (.*)$/s.exec(event) ?? [];
      if (id !== undefined && data !== undefined && !signal.aborted) this.#heard(data, id);
    }
    return 'ended';
  }

  #heard(data: string, lastEventId: string): void {
    const { status, feed } = JSON.parse(data) as LiveEvent;
    const now = performance.now();
    const epochOf = (id: string): string => id.split('.', 1)[0] ?? '';
    if (this.#lastId !== '' && epochOf(lastEventId) !== epochOf(this.#lastId)) {
      // The proxy has restarted, and its clock began again. Continue the dashboard's time without a jump.
      this.#knownMs = this.#atMs;
      this.#aheadMs = this.#atMs + now - this.#heardAt - status.atMs;
    }
    this.#lastId = lastEventId;
    this.#heardAt = now;
    this.#atMs = status.atMs + this.#aheadMs;
    this.#events.silence(null);
    // Nodes send old events again to a restarted proxy.
    const lines = feed.map((line) => ({ ...line, atMs: line.atMs + this.#aheadMs }));
    this.#events.lines(lines.filter(({ atMs }) => atMs > this.#knownMs));
    this.#events.frame({ status: { ...status, atMs: this.#atMs } });
  }

  #look(): void {
    const silentMs = performance.now() - this.#heardAt;
    if (silentMs > SILENT_MS) this.#events.silence(silentMs);
  }
}
