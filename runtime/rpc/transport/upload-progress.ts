/**
 * Shows that an upload advances. The sender's own buffers prove nothing, and a flow-control window opens only after a
 * MiB. So the sender puts PINGs between its data. The answer to a PING proves that the other process has read all bytes
 * before it, and any HTTP/2 server gives that answer. Times are ms of one monotonic clock.
 */
import { TokenBucket } from '#core/collections/token-bucket.js';

/** The least distance between two PINGs. At 1 Mbit/s, these bytes take 130 ms. */
export const PING_DISTANCE_BYTES = 16 * 1024;
/** A fast line gets fewer PINGs, well below what a server takes for a flood (`ControlFrameLimiter`). */
const PING_BURST = 128;
const PINGS_PER_SECOND = 20;
/** An upload is reported only after this time. So a fast line reports nothing, and delays no failure detector. */
const SLOW_UPLOAD_MS = 100;
/** If a PING waits longer behind our data, the line is slow. */
const QUEUED_MS_MAX = 500;

export interface UploadPorts {
  /** Sends a PING. `done` is called later, also if the PING has failed, unless the connection has closed. */
  ping(done: (isAnswered: boolean) => void): void;
  /** The server has read another part of a slow upload. */
  advanced(): void;
  now(): number;
  /** Measures the line. If it counts only the wait for I/O, a busy process does not look like a slow line. */
  lineMs(): number;
}

/** The line has carried `bytes` in `ms`. The round trip does not count, because a long line is not a slow one. */
export type LineListener = (bytes: number, ms: number) => void;

export class UploadProgress {
  unansweredPings = 0;
  isLineSlow = false;
  readonly #ports: UploadPorts;
  readonly #onPingEnded: LineListener;
  readonly #pings: TokenBucket;
  #sentBytes = 0;
  #nextPingBytes = PING_DISTANCE_BYTES;
  /** Since when each answer has found more data on its way, or null if the last answer has found none. */
  #backlogSince: number | null = null;
  /** The last answer, and the shortest round trip. Both times are by `lineMs`. */
  #lastAnswer = { at: 0, bytes: 0 };
  #roundTripMsMin = Infinity;

  constructor(ports: UploadPorts, onPingEnded: LineListener) {
    this.#ports = ports;
    this.#onPingEnded = onPingEnded;
    this.#pings = new TokenBucket(PING_BURST, PINGS_PER_SECOND, ports.now());
  }

  /** Counts sent data, and sends a PING if one is due. */
  onSent(bytes: number): void {
    const position = (this.#sentBytes += bytes);
    if (position < this.#nextPingBytes) return;
    this.#nextPingBytes = position + PING_DISTANCE_BYTES;
    const [sentAt, lineSentAt] = [this.#ports.now(), this.#ports.lineMs()];
    if (!this.#pings.tryTake(sentAt)) return;

    this.unansweredPings += 1;
    this.#ports.ping((isAnswered) => {
      this.unansweredPings -= 1;
      if (isAnswered) this.#measureLine(position, lineSentAt);
      else this.#onPingEnded(0, 0);
      if (isAnswered && this.#showsSlowUpload(position, sentAt)) this.#ports.advanced();
    });
  }

  #measureLine(bytes: number, sentAt: number): void {
    const [at, last] = [this.#ports.lineMs(), this.#lastAnswer];
    this.#lastAnswer = { at, bytes };
    this.#roundTripMsMin = Math.min(this.#roundTripMsMin, at - sentAt);
    const earliestAt = sentAt + this.#roundTripMsMin;
    this.isLineSlow = at > earliestAt + QUEUED_MS_MAX;
    this.#onPingEnded(bytes - last.bytes, at - Math.max(last.at, earliestAt));
  }

  #showsSlowUpload(position: number, sentAt: number): boolean {
    const since = this.#backlogSince ?? sentAt;
    const hasBacklog = this.#sentBytes - position >= PING_DISTANCE_BYTES;
    this.#backlogSince = hasBacklog ? since : null;
    return (hasBacklog || since < sentAt) && this.#ports.now() - since >= SLOW_UPLOAD_MS;
  }
}
