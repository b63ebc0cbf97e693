/**
 * Keeps a connection with thousands of calls from delaying other connections. It is a semaphore for each connection,
 * which limits/concurrency-limit.ts uses.
 *
 * The requests of all clients share one queue on their way to the back end. So each connection gets a fixed number of
 * *slots* there. Its other requests wait here, where they can be cancelled at no cost. Each method has its own slots,
 * so that many puts do not delay the renewal of a lease.
 */

/**
 * The limit for the waiting requests of all connections. The limit on open calls is not enough, because one stream can
 * send many requests.
 */
export const WAITING_MAX = 100_000;

/** The requests of one method on one connection. */
interface ConnectionSlots {
  running: number;
  /** The callbacks that start the waiting requests, the oldest first. The set is created when it is first needed. */
  waiting: Set<() => void> | null;
}

/** The slots of one method. */
export class CallSlots {
  /** The connections that have a running request. */
  readonly #byConnection = new Map<string, ConnectionSlots>();
  readonly #runningMax: number;
  #waiting = 0;

  /** `runningMax` is the number of slots of each connection. */
  constructor(runningMax: number) {
    this.#runningMax = runningMax;
  }

  /** Takes a slot, and returns false if none is free. The caller must free it with `release`. */
  tryAcquire(connection: string): boolean {
    const slots = this.#byConnection.get(connection);
    if (slots === undefined) this.#byConnection.set(connection, { running: 1, waiting: null });
    else if (slots.running < this.#runningMax) slots.running += 1;
    else return false;
    return true;
  }

  /**
   * Waits for a slot after `tryAcquire` has returned false, and then calls `start`. Returns false if too many requests
   * wait, and this connection has at least an average share of them.
   */
  wait(connection: string, start: () => void): boolean {
    const slots = this.#byConnection.get(connection);
    if (slots === undefined) return false;
    const waiting = (slots.waiting ??= new Set());
    const hasItsShare = waiting.size * this.#byConnection.size >= this.#waiting;
    if (this.#waiting >= WAITING_MAX && hasItsShare) return false;
    waiting.add(start);
    this.#waiting += 1;
    return true;
  }

  /** Ends a wait. Returns false if the request was not waiting. */
  cancel(connection: string, start: () => void): boolean {
    const hasWaited = this.#byConnection.get(connection)?.waiting?.delete(start) ?? false;
    if (hasWaited) this.#waiting -= 1;
    return hasWaited;
  }

  /** Frees a slot, or passes it to the connection's oldest waiting request. */
  release(connection: string): void {
    const slots = this.#byConnection.get(connection);
    if (slots === undefined) return;
    const next = slots.waiting?.values().next().value;
    if (next !== undefined) {
      this.cancel(connection, next);
      next();
    } else if (--slots.running === 0) this.#byConnection.delete(connection);
  }
}
