/**
 * The failure detector of `ClientSession`. A host that vanishes closes no connection, and a call may take long even at
 * a healthy proxy. So after a short time without replies the client sends a ping, which a live peer answers at once.
 *
 * On a slow line, the ping or its answer waits behind the client's own data. So the timeout counts only the time in
 * which the link moves no bytes. All times are in milliseconds.
 */
import { Stopwatch } from '#core/failure-detector/stopwatch.js';

/** A ping is sent after this time without replies. The second value applies while only watches are open. */
const IDLE_MS_WITH_CALLS = 200;
const IDLE_MS_WITH_WATCHES = 500;
const TIMEOUT_MS_MIN = 400;
const TIMEOUT_MS_MAX = 40_000;
/** The timeout is at least this multiple of the longest recent round-trip time (RTT). */
const RTT_FACTOR = 3;
const RTT_HALF_LIFE_MS = 10_000;
/** The assumed bandwidth (100 Mbit/s), to estimate how long a ping is queued behind earlier requests. */
const BYTES_PER_MS = 12_500;
/** The backoff ends when a connection has worked for this many times the length of the timeout. */
const BACKOFF_RESET_TIMEOUTS = 4;

export class Pings {
  #connectedAt = 0;
  #idleSince = 0;
  /** The ping that awaits its answer, or null. `bytes` is the size of the requests that were in flight before it. */
  #pendingPing: {
    readonly stopwatch: Stopwatch;
    readonly timeoutMs: number;
    readonly bytes: number;
  } | null = null;
  #isOverdue = false;
  /** The longest wait for an answer or for progress while a ping was pending, and when it was measured. */
  #peakRttMs = 0;
  #peakRttAt = 0;
  /**
   * The factor for the timeout. It doubles whenever a ping times out, so that a slow network causes no endless
   * failovers.
   */
  #backoffFactor = 1;

  /** `rttMs` is the round trip that the handshake has measured. */
  onConnected(rttMs: number, now: number): void {
    this.#recordRtt(rttMs, now);
    this.#connectedAt = now;
    this.restart(now);
  }

  /** Forgets the pending ping, and restarts the time until the next ping. */
  restart(now: number): void {
    this.#idleSince = now;
    this.#pendingPing = null;
    this.#isOverdue = false;
  }

  /** Records that the peer has answered a ping or a call. */
  onReply(now: number): void {
    this.#recordWait(now);
    const backoffResetAt =
      this.#connectedAt + BACKOFF_RESET_TIMEOUTS * TIMEOUT_MS_MIN * this.#backoffFactor;
    if (now >= backoffResetAt) this.#backoffFactor = 1;
    this.restart(now);
  }

  /**
   * Records that the link has moved bytes, in either direction. The timeout of the pending ping starts again. The next
   * ping is not postponed, because a proxy that is cut off from its nodes still reads.
   */
  onProgress(now: number): void {
    if (this.#pendingPing === null) return;
    this.#recordWait(now);
    this.#isOverdue = false;
    this.onPingSent(this.#pendingPing.bytes, now);
  }

  get isPending(): boolean {
    return this.#pendingPing !== null;
  }

  /** Whether the pending ping has timed out. Its answer may still come, if the session keeps the connection. */
  get isOverdue(): boolean {
    return this.#isOverdue;
  }

  /** Returns when the next ping or `checkTimeout` is due. `hasCalls` is false if only watches are open. */
  dueAt(hasCalls: boolean): number {
    if (this.#isOverdue) return Infinity;
    const idleMs = hasCalls ? IDLE_MS_WITH_CALLS : IDLE_MS_WITH_WATCHES;
    return this.#pendingPing?.stopwatch.nextStepAt ?? this.#idleSince + idleMs;
  }

  /** Starts the timeout of a ping. `bytes` is the size of the requests in flight, which may delay the ping. */
  onPingSent(bytes: number, now: number): void {
    const expectedMs = (TIMEOUT_MS_MIN + Math.floor(bytes / BYTES_PER_MS)) * this.#backoffFactor;
    const timeoutMs = Math.max(expectedMs, RTT_FACTOR * this.#decayedPeakRttMs(now));
    this.#pendingPing = { stopwatch: new Stopwatch(now), timeoutMs, bytes };
  }

  /** Advances the stopwatch. If the ping has timed out, doubles the timeout for the next peer and returns true. */
  checkTimeout(now: number): boolean {
    if (this.#pendingPing === null) return false;
    const { stopwatch, timeoutMs } = this.#pendingPing;
    stopwatch.step(now);
    if (!stopwatch.hasReached(timeoutMs)) return false;
    this.#backoffFactor = Math.min(2 * this.#backoffFactor, TIMEOUT_MS_MAX / TIMEOUT_MS_MIN);
    this.#isOverdue = true;
    return true;
  }

  #recordWait(now: number): void {
    if (this.#pendingPing === null) return;
    const { stopwatch } = this.#pendingPing;
    stopwatch.step(now);
    // An overdue answer may end a stall. If it counted in full, each stall would triple the time to notice the next.
    const rttMsMax = this.#isOverdue ? TIMEOUT_MS_MIN : Infinity;
    this.#recordRtt(Math.min(stopwatch.elapsedMs, rttMsMax), now);
  }

  #recordRtt(rttMs: number, now: number): void {
    if (rttMs <= this.#decayedPeakRttMs(now)) return;
    this.#peakRttMs = rttMs;
    this.#peakRttAt = now;
  }

  /** The peak decays over time, so that one slow answer does not lengthen the timeout forever. */
  #decayedPeakRttMs(now: number): number {
    return this.#peakRttMs / 2 ** Math.floor((now - this.#peakRttAt) / RTT_HALF_LIFE_MS);
  }
}
