/**
 * The streams to all open pages (server-sent events). All pages get the same text, which is made once: at most ten
 * times a second, and under load a third of that. Each event has the whole status, and the lines since the last event.
 * Its id is `epoch.lines`, so that a page that lost its connection can continue where it was. A page that reads slowly
 * misses statuses, but no line that is still kept.
 */
import type { ServerResponse } from 'node:http';
import { randomBytes } from 'node:crypto';
import { UpdateThrottle } from '../../runtime/lifecycle/index.js';
import type { ClusterWatch } from './cluster-watch.js';
import { StatusHistory } from './status-history.js';

const EVERY_MS = 100;
/** How often a comment is sent, so that nothing on the way to the browser closes the stream as idle. */
const PING_MS = 15_000;
/** How long the watch continues after the last page has closed, so that a page that is reloaded finds the feed. */
const LINGER_MS = 5_000;
export const VIEWERS_MAX = 32;
/** Then the page opens a new stream, and its user is checked again. */
const ADMITTED_MS = 60_000;
/** The last event of such a stream. Without it, the page would report that the proxy does not answer. */
const RENEW = 'event: renew\ndata:\n\n';

interface Viewer {
  readonly response: ServerResponse;
  /** Until when a login was checked; -Infinity: there was none. */
  readonly admittedUntil: number;
  /** How many lines of the feed it has got. */
  told: number;
  isFull: boolean;
}

export class EventStreams {
  readonly #watch: ClusterWatch;
  readonly #needsUser: () => boolean;
  /** Identifies this process, because another process has other lines. */
  readonly #epoch = randomBytes(4).toString('hex');
  readonly #viewers = new Set<Viewer>();
  readonly #throttle = new UpdateThrottle();
  readonly #history = new StatusHistory();
  #timer: NodeJS.Timeout | undefined;
  #pings: NodeJS.Timeout | undefined;
  #linger: NodeJS.Timeout | undefined;

  /** `needsUser`: authentication is enabled. */
  constructor(watch: ClusterWatch, needsUser: () => boolean) {
    this.#watch = watch;
    this.#needsUser = needsUser;
  }

  get size(): number {
    return this.#viewers.size;
  }

  /** `lastId`: the id of the last event that the page got; empty: none. */
  add(response: ServerResponse, lastId: string): void {
    const admittedUntil = this.#needsUser() ? performance.now() + ADMITTED_MS : -Infinity;
    const viewer: Viewer = { response, admittedUntil, told: this.#toldBy(lastId), isFull: false };
    this.#viewers.add(viewer);
    this.#wake();
    response.on('drain', () => {
      viewer.isFull = false;
    });
    response.on('close', () => {
      this.#viewers.delete(viewer);
      if (this.#viewers.size === 0) this.#rest();
    });
    response.write('retry: 500\n\n');
    this.#tell(new Map(), viewer);
  }

  /** Earlier statuses, recorded while a page was open: a JSON array. */
  get past(): Buffer {
    return this.#history.text;
  }

  /** The data of one event, for clients that poll instead of keeping a stream. */
  snapshot(): string {
    this.#wake();
    return this.#text(0);
  }

  close(): void {
    for (const { response } of this.#viewers) response.end();
    this.#viewers.clear();
    this.#sleep();
  }

  #wake(): void {
    this.#watch.begin();
    clearTimeout(this.#linger);
    this.#linger = undefined;
    this.#timer ??= setInterval(() => this.#tellAll(), EVERY_MS);
    this.#pings ??= setInterval(() => {
      for (const { response, isFull } of this.#viewers) if (!isFull) response.write(': ping\n\n');
    }, PING_MS);
    // If a client that polls does not return soon, the watch ends.
    if (this.#viewers.size === 0) this.#rest();
  }

  #toldBy(lastId: string): number {
    const [epoch, lines] = lastId.split('.');
    return epoch === this.#epoch && /^\d{1,15}$/.test(lines ?? '') ? Number(lines) : 0;
  }

  #rest(): void {
    this.#linger ??= setTimeout(() => this.#sleep(), LINGER_MS).unref();
  }

  #sleep(): void {
    clearInterval(this.#timer);
    clearInterval(this.#pings);
    clearTimeout(this.#linger);
    this.#timer = undefined;
    this.#pings = undefined;
    this.#linger = undefined;
    this.#watch.end();
  }

  #tellAll(): void {
    if (this.#viewers.size === 0 || this.#throttle.shouldSkip(this.#watch.newestIndex)) return;
    this.#history.see(() => this.#watch.status(), performance.now());
    // Nearly all pages need the same text, because they have the same lines.
    const texts = new Map<number, string>();
    const needsUser = this.#needsUser();
    for (const viewer of this.#viewers) {
      if (viewer.response.writableEnded) continue;
      // The page opens a new stream, and its login is checked again.
      if (needsUser && performance.now() >= viewer.admittedUntil) viewer.response.end(RENEW);
      else if (!viewer.isFull) this.#tell(texts, viewer);
    }
  }

  #tell(texts: Map<number, string>, viewer: Viewer): void {
    const text = texts.get(viewer.told) ?? this.#text(viewer.told);
    texts.set(viewer.told, text);
    viewer.told = this.#watch.said;
    viewer.isFull = !viewer.response.write(`id: ${this.#epoch}.${viewer.told}\ndata: ${text}\n\n`);
  }

  #text(told: number): string {
    const feed = this.#watch.feedSince(told);
    return JSON.stringify({
      status: this.#watch.status(),
      feed,
      from: this.#watch.said - feed.length,
    });
  }
}
