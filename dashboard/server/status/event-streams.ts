/**
 * Sends the state of the cluster to all open dashboards, as server-sent events. Each event has the whole status, and
 * the new lines of the feed (the list of what happened in the cluster). It is encoded once for all viewers: ten times a
 * second, less often under load, and more often when an election begins.
 *
 * The id of an event is `instanceId.lineCount`, so a viewer that reconnects continues where it was. A slow viewer skips
 * statuses, but still gets every feed line that the server has kept.
 */
import { randomBytes } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { UpdateThrottle } from '#runtime/lifecycle/index.js';
import type { ClusterWatch } from './cluster-watch.js';
import { StatusHistory } from './status-history.js';

const TICK_MS = 20;
const TICKS_PER_UPDATE = 5;
/** An election can fit between two updates. To show the queue fill, each of its first ticks sends an update. */
const ELECTION_TICKS = 10;
const RECONNECT_MS = 500;
/** The interval of keep-alive comments, which stop reverse proxies from closing the stream as idle. */
const PING_MS = 15_000;
/** The watch continues this long after the last dashboard has closed, so that a reload does not interrupt it. */
const LINGER_MS = 5_000;
export const VIEWERS_MAX = 32;
/** A user who loses the right to see the cluster keeps an open stream for about this long. */
const LOGIN_CHECK_MS = 1_000;
/**
 * Ends a stream whose login is no longer valid. Without it, the dashboard would report that the proxy does not answer.
 */
const RENEW_EVENT = 'event: renew\ndata:\n\n';

interface Viewer {
  readonly response: ServerResponse;
  /** Null without a login. The stream then ends once authentication is enabled. */
  readonly checkLogin: (() => Promise<boolean>) | null;
  /** Infinity while a check runs. */
  nextCheckAt: number;
  sentLines: number;
  isBufferFull: boolean;
}

export class EventStreams {
  readonly #watch: ClusterWatch;
  readonly #requiresLogin: () => boolean;
  /** Identifies this run of the proxy. A line count from another run is not valid here. */
  readonly #instanceId = randomBytes(4).toString('hex');
  readonly #viewers = new Set<Viewer>();
  readonly #throttle = new UpdateThrottle();
  readonly #history = new StatusHistory();
  #ticks = 0;
  #ticksWithoutLeader = 0;
  #updateTimer: NodeJS.Timeout | undefined;
  #pingTimer: NodeJS.Timeout | undefined;
  #lingerTimer: NodeJS.Timeout | undefined;

  constructor(watch: ClusterWatch, requiresLogin: () => boolean) {
    this.#watch = watch;
    this.#requiresLogin = requiresLogin;
  }

  get size(): number {
    return this.#viewers.size;
  }

  /**
   * Starts a stream. `lastId` is the id of the last event that this dashboard has received, or empty. `checkLogin` says
   * whether the viewer may still see the cluster; if it rejects, the stream ends too.
   */
  add(response: ServerResponse, lastId: string, checkLogin: Viewer['checkLogin'] = null): void {
    const viewer: Viewer = {
      response,
      checkLogin,
      nextCheckAt: performance.now() + LOGIN_CHECK_MS,
      sentLines: this.#parseEventId(lastId),
      isBufferFull: false,
    };
    this.#viewers.add(viewer);
    this.#start();
    response.on('drain', () => {
      viewer.isBufferFull = false;
    });
    response.on('close', () => {
      this.#viewers.delete(viewer);
      if (this.#viewers.size === 0) this.#scheduleStop();
    });
    response.write(`retry: ${RECONNECT_MS}\n\n`);
    this.#send(new Map(), viewer);
  }

  /** The earlier statuses as a JSON array. */
  get historyJson(): Buffer {
    return this.#history.json;
  }

  /** Returns the data of one event, for clients that poll instead of keeping a stream. */
  snapshot(): string {
    this.#start();
    return this.#encodeEvent(0);
  }

  close(): void {
    for (const { response } of this.#viewers) response.end();
    this.#viewers.clear();
    this.#stop();
  }

  #start(): void {
    this.#watch.start();
    clearTimeout(this.#lingerTimer);
    this.#lingerTimer = undefined;
    this.#updateTimer ??= setInterval(() => this.#tick(), TICK_MS);
    this.#pingTimer ??= setInterval(() => {
      for (const { response, isBufferFull } of this.#viewers)
        if (!isBufferFull) response.write(': ping\n\n');
    }, PING_MS);
    // If a client that polls does not return soon, the watch ends.
    if (this.#viewers.size === 0) this.#scheduleStop();
  }

  /** Returns the line count in the id, or 0 if the id is invalid or from another run. */
  #parseEventId(lastId: string): number {
    const [instanceId, lines] = lastId.split('.');
    return instanceId === this.#instanceId && /^\d{1,15}$/.test(lines ?? '') ? Number(lines) : 0;
  }

  #scheduleStop(): void {
    this.#lingerTimer ??= setTimeout(() => this.#stop(), LINGER_MS).unref();
  }

  #stop(): void {
    clearInterval(this.#updateTimer);
    clearInterval(this.#pingTimer);
    clearTimeout(this.#lingerTimer);
    this.#updateTimer = undefined;
    this.#pingTimer = undefined;
    this.#lingerTimer = undefined;
    this.#watch.stop();
  }

  #tick(): void {
    if (this.#viewers.size === 0) return;
    const { hasLeader, highestCommitIndex } = this.#watch;
    // The first tick with a new leader belongs to the election too.
    const isUrgent = hasLeader
      ? this.#ticksWithoutLeader > 0
      : this.#ticksWithoutLeader < ELECTION_TICKS;
    this.#ticksWithoutLeader = hasLeader ? 0 : this.#ticksWithoutLeader + 1;
    const isDue = ++this.#ticks % TICKS_PER_UPDATE === 0;
    if ((isDue && !this.#throttle.shouldSkip(highestCommitIndex)) || isUrgent) this.#broadcast();
  }

  #broadcast(): void {
    this.#history.record(() => this.#watch.status(), performance.now());
    // Nearly all viewers need the same text, because they have received the same lines.
    const textsBySentLines = new Map<number, string>();
    const requiresLogin = this.#requiresLogin();
    for (const viewer of this.#viewers) {
      if (viewer.response.writableEnded) continue;
      if (requiresLogin && viewer.checkLogin === null) viewer.response.end(RENEW_EVENT);
      else if (!viewer.isBufferFull) this.#send(textsBySentLines, viewer);
      if (requiresLogin && performance.now() >= viewer.nextCheckAt)
        void endIfLoginIsInvalid(viewer);
    }
  }

  #send(textsBySentLines: Map<number, string>, viewer: Viewer): void {
    const text = textsBySentLines.get(viewer.sentLines) ?? this.#encodeEvent(viewer.sentLines);
    textsBySentLines.set(viewer.sentLines, text);
    viewer.sentLines = this.#watch.lineCount;
    viewer.isBufferFull = !viewer.response.write(
      `id: ${this.#instanceId}.${viewer.sentLines}\ndata: ${text}\n\n`,
    );
  }

  #encodeEvent(sentLines: number): string {
    const feed = this.#watch.feedSince(sentLines);
    return JSON.stringify({
      status: this.#watch.status(),
      feed,
      from: this.#watch.lineCount - feed.length,
    });
  }
}

async function endIfLoginIsInvalid(viewer: Viewer): Promise<void> {
  viewer.nextCheckAt = Infinity;
  const isValid = await viewer.checkLogin?.().catch(() => false);
  if (isValid === true) viewer.nextCheckAt = performance.now() + LOGIN_CHECK_MS;
  else if (!viewer.response.writableEnded) viewer.response.end(RENEW_EVENT);
}
