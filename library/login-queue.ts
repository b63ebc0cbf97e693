/**
 * Holds calls until their client has logged in, for the first time or again. Without a token, they could run as the
 * user of the client's certificate. They share one request, but each has its own timeout and signal.
 */
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import { shouldRetryLogin } from './session/retry-policy.js';
import type { CancelSignal } from './calls.js';
import { RelevoError } from './error.js';
import type { LifeCycle } from './life-cycle.js';

const RETRY_MS = 200;

interface Waiter {
  readonly timeoutMs: number;
  readonly settle: (result: boolean | Error) => void;
}

export class LoginQueue {
  readonly #logIn: (signal: AbortSignal) => Promise<void>;
  readonly #waiters = new Set<Waiter>();
  readonly #closing: AbortSignal;
  readonly #closed: AbortSignal;
  /** Cancels the current attempt. It is null if nothing runs. */
  #attempt: AbortController | null = null;

  constructor(logIn: (signal: AbortSignal) => Promise<void>, { closing, closed }: LifeCycle) {
    this.#logIn = logIn;
    this.#closing = closing;
    this.#closed = closed;
    closing.addEventListener('abort', () => this.#cancelIfUseless());
  }

  /** Resolves with true after the login, or with false if the timeout or the signal ends the wait. */
  wait(timeoutMs: number, signal: CancelSignal | undefined): Promise<boolean> {
    if (signal?.aborted) return Promise.resolve(false);
    return new Promise((resolve, reject) => {
      const settle = (result: boolean | Error): void => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', giveUp);
        this.#waiters.delete(waiter);
        this.#cancelIfUseless();
        if (typeof result === 'boolean') resolve(result);
        else reject(result);
      };
      const giveUp = (): void => settle(false);
      signal?.addEventListener('abort', giveUp);
      const timer = timeoutMs === Infinity ? undefined : setTimeout(giveUp, timeoutMs);
      const waiter = { timeoutMs, settle };
      this.#waiters.add(waiter);
      if (this.#attempt === null) void this.#run();
    });
  }

  /** In an open client, an attempt outlives its waiters. Otherwise calls with short timeouts would never log in. */
  #cancelIfUseless(): void {
    if (this.#closing.aborted && this.#waiters.size === 0) this.#attempt?.abort();
  }

  async #run(): Promise<void> {
    while (this.#waiters.size > 0) {
      this.#attempt = new AbortController();
      const { signal } = this.#attempt;
      try {
        await this.#logIn(signal);
        for (const { settle } of this.#waiters) settle(true);
      } catch (error) {
        for (const { timeoutMs, settle } of this.#waiters) {
          if (error instanceof RelevoError && shouldRetryLogin(error, timeoutMs)) continue;
          settle(error as Error);
        }
        await sleepUnlessAborted(RETRY_MS, signal, this.#closed);
      }
    }
    this.#attempt = null;
  }
}
