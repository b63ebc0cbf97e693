/**
 * A semaphore for each connection, so that one with thousands of calls can't delay the others. All clients share one
 * queue to the back end, and each connection gets a fixed number of *slots* in it. Further requests wait here, where
 * cancelling is cheap. Each method has its own slots, so that many puts do not delay the renewal of a lease.
 */

/** The limit for all connections together. Limiting open calls is not enough: one stream can send many requests. */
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
  readonly #slotsPerConnection: number;
  #waitingCount = 0;

  constructor(slotsPerConnection: number) {
    this.#slotsPerConnection = slotsPerConnection;
  }

  /** Takes a slot, and returns false if none is free. The caller must free it with `release`. */
  tryAcquire(connection: string): boolean {
    const slots = this.#byConnection.get(connection);
    if (slots === undefined) this.#byConnection.set(connection, { running: 1, waiting: null });
    else if (slots.running < this.#slotsPerConnection) slots.running += 1;
    else return false;
    return true;
  }

  /**
   * Queues a request after `tryAcquire` has failed, and calls `start` once it has a slot. Returns false, and queues
   * nothing, if `WAITING_MAX` is reached and this connection's queue is at least as long as the average.
   */
  wait(connection: string, start: () => void): boolean {
    const slots = this.#byConnection.get(connection);
    if (slots === undefined) return false;
    const waiting = (slots.waiting ??= new Set());
    const isAtLeastAverage = waiting.size * this.#byConnection.size >= this.#waitingCount;
    if (this.#waitingCount >= WAITING_MAX && isAtLeastAverage) return false;
    waiting.add(start);
    this.#waitingCount += 1;
    return true;
  }

  /** Ends a wait. Returns false if the request was not waiting. */
  cancel(connection: string, start: () => void): boolean {
    const wasWaiting = this.#byConnection.get(connection)?.waiting?.delete(start) ?? false;
    if (wasWaiting) this.#waitingCount -= 1;
    return wasWaiting;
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
