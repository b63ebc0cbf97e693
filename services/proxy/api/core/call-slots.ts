/**
 * Keeps a connection with thousands of calls from delaying other connections. The requests of all clients wait in one queue on
 * their way to the back end, so each connection may have only some requests of a method there. Its other ones wait here, where a
 * cancelled one costs nothing. Each method has its own turns, so that many puts do not delay the renewal of a lease.
 */

/** Of all connections. A stream may send many requests, so the memory of open calls does not limit them. */
export const WAITING_MAX = 100_000;

/** The requests of one method on one connection. */
interface Lane {
  running: number;
  /** The oldest first. Null: none has waited yet. */
  waiting: Set<() => void> | null;
}

/** The turns of one method. */
export class CallTurns {
  /** By connection. Each has a running request. */
  readonly #lanes = new Map<string, Lane>();
  readonly #runningMax: number;
  #waiting = 0;

  /** `runningMax`: how many requests of one connection may be on their way. */
  constructor(runningMax: number) {
    this.#runningMax = runningMax;
  }

  /** True: the request may run now, and `finished` must follow. */
  begin(connection: string): boolean {
    const lane = this.#lanes.get(connection);
    if (lane === undefined) this.#lanes.set(connection, { running: 1, waiting: null });
    else if (lane.running < this.#runningMax) lane.running += 1;
    else return false;
    return true;
  }

  /** After `begin` has returned false. `start` is called at its turn, and `finished` must follow. False: too many wait. */
  wait(connection: string, start: () => void): boolean {
    const lane = this.#lanes.get(connection);
    if (lane === undefined) return false;
    const waiting = (lane.waiting ??= new Set());
    const hasMost = waiting.size * this.#lanes.size >= this.#waiting;
    if (this.#waiting >= WAITING_MAX && hasMost) return false;
    waiting.add(start);
    this.#waiting += 1;
    return true;
  }

  /** False: it does not wait any more. */
  cancel(connection: string, start: () => void): boolean {
    const hasWaited = this.#lanes.get(connection)?.waiting?.delete(start) ?? false;
    if (hasWaited) this.#waiting -= 1;
    return hasWaited;
  }

  finished(connection: string): void {
    const lane = this.#lanes.get(connection);
    if (lane === undefined) return;
    const next = lane.waiting?.values().next().value;
    if (next !== undefined) {
      this.cancel(connection, next);
      next();
    } else if (--lane.running === 0) this.#lanes.delete(connection);
  }
}
