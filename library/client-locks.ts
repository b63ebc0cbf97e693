import type { Calls } from './calls.js';

/** The locks and elections of a client and its namespaces: what `close` must end or wait for. */
export class ClientLocks {
  /** One for each `acquire` or `tryAcquire` that is still trying to win. */
  readonly waits = new Set<AbortController>();
  /** One for each `work` that `runAsOwner` runs under a lock. */
  readonly runningWork = new Set<Promise<unknown>>();
  /** One for each waiter, owner and registration, until its end. It stops that one, and returns its revocation. */
  readonly candidates = new Set<() => () => Promise<unknown>>();
  /** @internal */
  readonly calls: Calls;
  #isClosed = false;

  /** @internal */
  constructor(calls: Calls) {
    this.calls = calls;
  }

  /** Whether the client closes, or has closed. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Ends the waits, and signals the owners. Returns the `runningWork`, and `release`, which revokes the owners' leases.
   * Until then, they are renewed. Call it only after that work and the writes in flight have ended. Otherwise:
   * 1. A job under a lock sends a write, and the program closes the client.
   * 2. The lease is revoked at once, so another program wins the lock.
   * 3. The job's write arrives while the new owner works.
   */
  close() {
    this.#isClosed = true;
    for (const wait of this.waits) wait.abort();
    const revocations = [...this.candidates].map((handleClose) => handleClose());
    return {
      runningWork: [...this.runningWork],
      release: () => Promise.allSettled(revocations.map((revoke) => revoke())),
    };
  }
}
