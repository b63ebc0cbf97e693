/** The proxy's event stream about the running cluster. It reconnects, and reports when the proxy is silent. */
import type { ClusterStatus, FeedLine } from '../../../proto/generated/relevo/v1/status.js';
import type { SourceEvents } from './source.js';

interface LiveEvent {
  readonly status: ClusterStatus;
  readonly feed: readonly FeedLine[];
}

/** Even under load, the proxy sends about three statuses a second. */
const SILENT_MS = 3_000;
/** Wait before a reconnect. Browsers reconnect by themselves after a lost connection, but not after an error status. */
const AGAIN_MS = 2_000;
const LOOK_EVERY_MS = 500;

export class LiveStream {
  readonly #query: URLSearchParams;
  readonly #events: SourceEvents;
  readonly #watchdog: ReturnType<typeof setInterval>;
  #stream: EventSource;
  #heardAt = performance.now();
  #openedAt = performance.now();
  #lastId = '';
  /** The stream is opened again on request, and not after an error. */
  #isRenewing = false;
  /** The time of the newest status, ms. */
  #atMs = 0;
  /** The dashboard's time minus the proxy's time, ms. It changes when the proxy restarts. */
  #aheadMs = 0;
  /** Events up to this time are already shown. They came from the proxy before its restart. */
  #knownMs = -Infinity;

  constructor(token: string | null, events: SourceEvents) {
    this.#query = new URLSearchParams(token === null ? {} : { token });
    this.#events = events;
    this.#stream = this.#open();
    this.#watchdog = setInterval(() => {
      this.#look();
    }, LOOK_EVERY_MS);
  }

  close(): void {
    clearInterval(this.#watchdog);
    this.#stream.close();
  }

  #open(): EventSource {
    this.#openedAt = performance.now();
    this.#query.set('last', this.#lastId);
    const stream = new EventSource(`/api/events?${this.#query.toString()}`);
    stream.onmessage = (message: MessageEvent<string>) => {
      this.#heard(message);
    };
    // The proxy ends the stream to check the rights of the user again.
    stream.addEventListener('renew', () => {
      stream.close();
      this.#isRenewing = true;
      this.#stream = this.#open();
    });
    stream.onerror = () => {
      this.#events.silence(performance.now() - this.#heardAt);
    };
    return stream;
  }

  #heard({ data, lastEventId }: MessageEvent<string>): void {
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
    this.#isRenewing = false;
    this.#atMs = status.atMs + this.#aheadMs;
    this.#events.silence(null);
    // Nodes send old events again to a restarted proxy.
    const lines = feed.map((line) => ({ ...line, atMs: line.atMs + this.#aheadMs }));
    this.#events.lines(lines.filter(({ atMs }) => atMs > this.#knownMs));
    this.#events.frame({ status: { ...status, atMs: this.#atMs } });
  }

  #look(): void {
    const now = performance.now();
    const silentMs = now - this.#heardAt;
    const { readyState } = this.#stream;
    const isBroken = readyState !== EventSource.OPEN && !this.#isRenewing;
    if (isBroken || silentMs > SILENT_MS) this.#events.silence(silentMs);
    if (readyState === EventSource.CLOSED && now - this.#openedAt > AGAIN_MS) {
      this.#stream = this.#open();
    }
  }
}
