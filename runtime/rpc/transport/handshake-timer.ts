/**
 * Limits the time of each step in the handshake of a `MessageStream`. It also records the waits in `ConnectTimeout`, so
 * that a slow server gets more time in the next attempt.
 */
import type { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';

/** The handshake timeout counts timer ticks, so a long pause of this process counts as only one tick. */
const TICKS_PER_TIMEOUT = 5;
const TIMEOUT_TEXTS = {
  host: (ms: number) => `its host did not answer within ${ms} ms`,
  server: (ms: number) =>
    `its port is open, but no greeting came within ${ms} ms: the process is overloaded or paused, or the network is slow`,
  client: (ms: number) =>
    `no greeting came within ${ms} ms; the first message of a stream has to carry one`,
};

/** A client waits first for the `host`, and then for each step of the `server`. A server waits for the `client`. */
type Party = keyof typeof TIMEOUT_TEXTS;

export class HandshakeTimer {
  readonly #timeout: ConnectTimeout;
  readonly #expired: (details: string) => void;
  #interval: NodeJS.Timeout | undefined;
  #longestStepMs = 0;

  /** `expired` gets the explanation for the user, and must stop the timer. */
  constructor(timeout: ConnectTimeout, expired: (details: string) => void) {
    this.#timeout = timeout;
    this.#expired = expired;
  }

  /** Starts the timeout of the next step. Only the timeout for a server adapts to earlier attempts. */
  waitFor(awaited: Party): void {
    this.stop();

    const timeoutMs = awaited === 'server' ? this.#timeout.ms : this.#timeout.firstMs;
    let ticks = 0;
    this.#interval = setInterval(() => {
      ticks += 1;
      this.#longestStepMs = Math.max(this.#longestStepMs, (ticks * timeoutMs) / TICKS_PER_TIMEOUT);
      if (ticks < TICKS_PER_TIMEOUT) return;

      if (awaited === 'server') this.#timeout.record(timeoutMs);
      this.#expired(TIMEOUT_TEXTS[awaited](timeoutMs));
    }, timeoutMs / TICKS_PER_TIMEOUT);
  }

  /** Stops the timer after a successful handshake, and records the longest step. */
  complete(): void {
    this.stop();
    this.#timeout.record(this.#longestStepMs);
  }

  stop(): void {
    clearInterval(this.#interval);
  }
}
