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

/** When a PING was sent, and how many bytes of data were sent before it. */
export interface PingPosition {
  readonly sentAt: number;
  readonly bytes: number;
}

export class UploadProgress {
  readonly #pings: TokenBucket;
  #sentBytes = 0;
  #nextPingBytes = PING_DISTANCE_BYTES;
  /** Since when each answer has found more data on its way, or null if the last answer has found none. */
  #backlogSince: number | null = null;

  constructor(now: number) {
    this.#pings = new TokenBucket(PING_BURST, PINGS_PER_SECOND, now);
  }

  /** Counts sent data. Returns true if it is time to call `tryPing`. */
  count(bytes: number): boolean {
    this.#sentBytes += bytes;
    return this.#sentBytes >= this.#nextPingBytes;
  }

  /** Returns the position of a PING that must be sent now, or null if there were too many. */
  tryPing(now: number): PingPosition | null {
    this.#nextPingBytes = this.#sentBytes + PING_DISTANCE_BYTES;
    return this.#pings.tryTake(now) ? { sentAt: now, bytes: this.#sentBytes } : null;
  }

  /** Records the answer to a PING. Returns true if it shows the progress of a slow upload. */
  onAnswer({ sentAt, bytes }: PingPosition, now: number): boolean {
    const since = this.#backlogSince ?? sentAt;
    const hasBacklog = this.#sentBytes - bytes >= PING_DISTANCE_BYTES;
    this.#backlogSince = hasBacklog ? since : null;
    return (hasBacklog || since < sentAt) && now - since >= SLOW_UPLOAD_MS;
  }
}
