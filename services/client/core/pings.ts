/**
 * Finds out whether a silent peer is still there. A host that vanishes closes no connection, and a call may take long at a healthy
 * peer. So the client sends a ping, which the peer answers at once. Times are ms.
 */
import { Stopwatch } from '../../../core/failure-detector/stopwatch.js';

/** The silence before a ping, while calls wait for their answers, and while only watches are open. */
const CALLS_QUIET_MS = 200;
const WATCHES_QUIET_MS = 500;
const TIMEOUT_MS_MIN = 400;
const TIMEOUT_MS_MAX = 40_000;
/** The timeout is this many times the longest recent delay. */
const DELAY_FACTOR = 3;
const DELAY_HALF_LIFE_MS = 10_000;
/** A ping waits behind the requests before it. This is the speed of a link of 100 Mbit/s. */
const BYTES_PER_MS = 12_500;
/** A peer that still answers after this many timeouts shows that the network is not just slow. */
const TIMEOUTS_UNTIL_TRUSTED = 4;

export class Pings {
  #connectedAt = 0;
  #quietSince = 0;
  /** Null: no ping is waited for. */
  #ping: { readonly stopwatch: Stopwatch; readonly timeoutMs: number } | null = null;
  /** The longest time from a ping to the next answer, and when it was measured. */
  #delayMs = 0;
  #delayAt = 0;
  /** Doubles with each peer in a row that was too slow. */
  #patience = 1;

  connected(now: number): void {
    this.#connectedAt = now;
    this.restart(now);
  }

  /** The silence begins now. */
  restart(now: number): void {
    this.#quietSince = now;
    this.#ping = null;
  }

  /** The peer has answered a ping or a call. */
  heard(now: number): void {
    const stopwatch = this.#ping?.stopwatch;
    stopwatch?.step(now);
    if (stopwatch !== undefined && stopwatch.elapsedMs > this.#recentDelayMs(now)) {
      this.#delayMs = stopwatch.elapsedMs;
      this.#delayAt = now;
    }
    const trustedAt = this.#connectedAt + TIMEOUTS_UNTIL_TRUSTED * TIMEOUT_MS_MIN * this.#patience;
    if (now >= trustedAt) this.#patience = 1;
    this.restart(now);
  }

  get isAwaited(): boolean {
    return this.#ping !== null;
  }

  /**
   * When to send a ping, or to call `isOverdue` if one is awaited. `hasCalls`: calls wait for their answers; otherwise only
   * watches are open.
   */
  dueAt(hasCalls: boolean): number {
    const quietMs = hasCalls ? CALLS_QUIET_MS : WATCHES_QUIET_MS;
    return this.#ping?.stopwatch.nextStepAt ?? this.#quietSince + quietMs;
  }

  /** `bytes`: the size of the requests in flight. */
  sent(bytes: number, now: number): void {
    const expectedMs = (TIMEOUT_MS_MIN + Math.floor(bytes / BYTES_PER_MS)) * this.#patience;
    const timeoutMs = Math.max(expectedMs, DELAY_FACTOR * this.#recentDelayMs(now));
    this.#ping = { stopwatch: new Stopwatch(now), timeoutMs };
  }

  /** Whether the peer should be given up. The next one then gets more time. */
  isOverdue(now: number): boolean {
    if (this.#ping === null) return false;
    const { stopwatch, timeoutMs } = this.#ping;
    stopwatch.step(now);
    if (!stopwatch.hasReached(timeoutMs)) return false;
    this.#patience = Math.min(2 * this.#patience, TIMEOUT_MS_MAX / TIMEOUT_MS_MIN);
    return true;
  }

  #recentDelayMs(now: number): number {
    return this.#delayMs / 2 ** Math.floor((now - this.#delayAt) / DELAY_HALF_LIFE_MS);
  }
}
