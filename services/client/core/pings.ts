/**
 * The failure detector of `ClientSession`. A host that vanishes closes no connection, and a call may take long even at
 * a healthy proxy. So after a short time without replies the client sends a ping, which a live peer answers at once.
 * All times are in milliseconds.
 */
import { Stopwatch } from '../../../core/failure-detector/stopwatch.js';

/** A ping is sent after this time without replies. The second value applies while only watches are open. */
const CALLS_QUIET_MS = 200;
const WATCHES_QUIET_MS = 500;
const TIMEOUT_MS_MIN = 400;
const TIMEOUT_MS_MAX = 40_000;
/** The timeout is this many times the longest recent delay. */
const DELAY_FACTOR = 3;
const DELAY_HALF_LIFE_MS = 10_000;
/** A ping waits behind the requests before it. This is the speed of a link of 100 Mbit/s. */
const BYTES_PER_MS = 12_500;
/** The backoff ends when a connection has worked for this many times the length of the timeout. */
const BACKOFF_RESET_TIMEOUTS = 4;

export class Pings {
  #connectedAt = 0;
  #quietSince = 0;
  /** The ping that awaits its answer, or null. */
  #ping: { readonly stopwatch: Stopwatch; readonly timeoutMs: number } | null = null;
  /** The longest time from a ping to the next answer, and when it was measured. */
  #delayMs = 0;
  #delayAt = 0;
  /** This factor of the timeout doubles with each peer in a row that was too slow. */
  #backoffFactor = 1;

  onConnected(now: number): void {
    this.#connectedAt = now;
    this.restart(now);
  }

  /** Forgets the pending ping, and restarts the time until the next one. */
  restart(now: number): void {
    this.#quietSince = now;
    this.#ping = null;
  }

  /** Records that the peer has answered a ping or a call. */
  onReply(now: number): void {
    const stopwatch = this.#ping?.stopwatch;
    stopwatch?.step(now);
    if (stopwatch !== undefined && stopwatch.elapsedMs > this.#recentDelayMs(now)) {
      this.#delayMs = stopwatch.elapsedMs;
      this.#delayAt = now;
    }
    const backoffResetAt =
      this.#connectedAt + BACKOFF_RESET_TIMEOUTS * TIMEOUT_MS_MIN * this.#backoffFactor;
    if (now >= backoffResetAt) this.#backoffFactor = 1;
    this.restart(now);
  }

  get isAwaited(): boolean {
    return this.#ping !== null;
  }

  /** Returns when the next ping or `checkTimeout` is due. `hasCalls` is false if only watches are open. */
  dueAt(hasCalls: boolean): number {
    const quietMs = hasCalls ? CALLS_QUIET_MS : WATCHES_QUIET_MS;
    return this.#ping?.stopwatch.nextStepAt ?? this.#quietSince + quietMs;
  }

  /** Starts the timeout of a ping. `bytes` is the size of the requests in flight, which may delay it. */
  onPingSent(bytes: number, now: number): void {
    const expectedMs = (TIMEOUT_MS_MIN + Math.floor(bytes / BYTES_PER_MS)) * this.#backoffFactor;
    const timeoutMs = Math.max(expectedMs, DELAY_FACTOR * this.#recentDelayMs(now));
    this.#ping = { stopwatch: new Stopwatch(now), timeoutMs };
  }

  /** Advances the stopwatch. If the ping has timed out, doubles the timeout for the next peer and returns true. */
  checkTimeout(now: number): boolean {
    if (this.#ping === null) return false;
    const { stopwatch, timeoutMs } = this.#ping;
    stopwatch.step(now);
    if (!stopwatch.hasReached(timeoutMs)) return false;
    this.#backoffFactor = Math.min(2 * this.#backoffFactor, TIMEOUT_MS_MAX / TIMEOUT_MS_MIN);
    return true;
  }

  /** The longest delay decays over time, so that one slow answer does not lengthen the timeout forever. */
  #recentDelayMs(now: number): number {
    return this.#delayMs / 2 ** Math.floor((now - this.#delayAt) / DELAY_HALF_LIFE_MS);
  }
}
