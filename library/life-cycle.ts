/** Closes a client in order, so that no call takes effect after its lock is released. */
import { once, setMaxListeners } from 'node:events';
import process from 'node:process';
import { sleepUnlessAborted } from '#runtime/timers/timers.js';
import type { SessionEvent } from './session/session-types.js';

/**
 * `close` goes through all phases in this order. An abort goes from any phase to `closed`.
 *
 *   phase          waits for                            new calls
 *   open           `close`                              all
 *   finishing      lock functions, updates, histories   all
 *   draining       the calls that have begun            those that keep and release locks
 *   releasing      the locks' release, long answers     those that keep and release locks
 *   disconnecting  the end of the session               none: the session refuses them
 *   closed                                              none
 */
type Phase = 'open' | 'finishing' | 'draining' | 'releasing' | 'disconnecting' | 'closed';

export class LifeCycle {
  readonly #toSession: (event: SessionEvent) => void;
  #phase: Phase = 'open';
  /** These announce that the phase has left `open`, and that it has reached `closed`. */
  readonly #announcements = { closing: new AbortController(), closed: new AbortController() };
  /** The callers of `close`. The client aborts when none of them has time left. */
  #closersWithTimeLeft = 0;
  /** The calls that have begun, and wait for a reply or for a login. */
  #awaitedCount = 0;
  #onIdle: (() => void) | null = null;
  readonly #longAnswers = new Set<Promise<unknown>>();

  constructor(toSession: (event: SessionEvent) => void) {
    this.#toSession = toSession;
    // Each waiting update, each lease that is kept alive, and each watch that waits for a login listens.
    setMaxListeners(0, this.closed, this.closing);
  }

  /** It is aborted when the client begins to close. */
  get closing(): AbortSignal {
    return this.#announcements.closing.signal;
  }

  /** It is aborted when the connection is closed for good. Timers must end then. */
  get closed(): AbortSignal {
    return this.#announcements.closed.signal;
  }

  get acceptsAllCalls(): boolean {
    return this.#phase === 'open' || this.#phase === 'finishing';
  }

  /** Whether a call may go on, because the client accepts it, or has accepted it earlier. */
  accepts({ hasBegun }: { readonly hasBegun?: boolean }): boolean {
    return this.acceptsAllCalls || hasBegun === true;
  }

  /** The locks are not released before the matching `endAwaited`. */
  beginAwaited(): void {
    this.#awaitedCount += 1;
  }

  endAwaited(): void {
    this.#awaitedCount -= 1;
    if (this.#awaitedCount === 0) this.#onIdle?.();
  }

  /**
   * The caller of a long answer sets the pace, and may take longer than `close` has. Such a call only reads, so the
   * locks do not wait for it.
   */
  addLongAnswer<Result>(result: Promise<Result>): Promise<Result> {
    this.#longAnswers.add(result);
    return result.finally(() => this.#longAnswers.delete(result));
  }

  /**
   * Ends the watches. Waits for `work`, during which calls are still allowed, then for the pending calls, and then for
   * `releaseLocks`. Long answers come last. After that it ends the session and the connection. `releaseLocks` may only
   * revoke leases, which can be kept alive until it has ended. Neither may reject. It aborts when the `timeoutMs` of
   * all its callers has passed.
   */
  async close(
    timeoutMs: number,
    releaseLocks: () => Promise<unknown>,
    work: Promise<unknown> | null,
  ): Promise<void> {
    if (this.#phase === 'closed') return;
    const closed = once(this.closed, 'abort');
    if (this.#phase === 'open') void this.#closeInOrder(releaseLocks, work);

    this.#closersWithTimeLeft += 1;
    await sleepUnlessAborted(timeoutMs, this.closed);
    this.#closersWithTimeLeft -= 1;
    if (this.#closersWithTimeLeft === 0) this.#toSession({ type: 'abort' });
    await closed;
  }

  /** The session has settled all its calls, and has hung up. */
  onSessionClosed(): void {
    this.#onIdle?.();
    this.#phase = 'closed';
    this.#announcements.closing.abort();
    this.#announcements.closed.abort();
  }

  /** An abort may come during any wait. The remaining transitions then do nothing, but the locks still end. */
  async #closeInOrder(
    releaseLocks: () => Promise<unknown>,
    work: Promise<unknown> | null,
  ): Promise<void> {
    this.#enter('finishing');
    this.#announcements.closing.abort();
    this.#toSession({ type: 'end-watches' });
    if (work !== null) await work;

    await this.#drain();

    this.#enter('releasing');
    await releaseLocks();
    await Promise.allSettled(this.#longAnswers);

    if (this.#enter('disconnecting')) this.#toSession({ type: 'close' });
  }

  /** Returns false if the client has closed meanwhile. */
  #enter(phase: Phase): boolean {
    if (this.#phase === 'closed') return false;
    this.#phase = phase;
    return true;
  }

  /**
   * Waits for the calls that have begun. Such a call always waits for a reply or for a login, except for the moment in
   * which it goes from one to the next. So a count of 0 is not enough:
   * 1. A put is refused because its token has expired. The count falls to 0.
   * 2. A few promises later, the put begins to wait for a new login.
   *
   * A tick that a promise schedules runs after all other promises. If the count is still 0 then, no call is left.
   */
  async #drain(): Promise<void> {
    if (!this.#enter('draining')) return;
    do {
      await new Promise<void>((onIdle) => {
        this.#onIdle = onIdle;
        if (this.#awaitedCount === 0) onIdle();
      });
      await new Promise((resolve) => process.nextTick(resolve));
    } while (this.#awaitedCount > 0 && !this.closed.aborted);
  }
}
