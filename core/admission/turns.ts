/**
 * Shares the processor of a server among the addresses of its callers, in *rounds*.
 *
 * In one turn of its event loop, Node reads megabytes from a caller. But it accepts only one connection, and grpc-js
 * sends only one message of a stream. So if a flood makes every turn long, the calls of all others wait for seconds.
 * Here each address may begin a fixed amount of work in a round. Between two rounds the process *rests*: it runs some
 * turns that have only the work that is already begun, and that of light callers. A process without such work loses
 * only microseconds. Work that exceeds a round is a debt, which its address pays in the next rounds (deficit round robin).
 */

/** The work of one address in a round. The unit is one small request on a session. */
export const ROUND_COST = 1_024;
/** A call of gRPC or HTTP costs this much more. */
export const CALL_COST = 1;
/** And so much more if grpc-js serves it, or if the proxy passes it on as a call to etcd. */
export const SLOW_CALL_COST = 24;
/** No task costs more, so that a very large request does not stop its address for long. */
export const COST_MAX = 16 * ROUND_COST;
/** The rest begins early, so that an ordinary load is in the next round before it would have to wait. */
const REST_FROM_COST = ROUND_COST / 2;

interface Task {
  readonly cost: number;
  readonly run: () => void;
}

export class Turns {
  readonly #rest: (done: () => void) => void;
  readonly #spent = new Map<string, number>();
  /** The tasks by address and by connection. The connections of an address are served round-robin. */
  readonly #waiting = new Map<string, Map<string, Set<Task>>>();
  #spentByAll = 0;

  constructor(rest: (done: () => void) => void) {
    this.#rest = rest;
  }

  /** Returns true, and counts the cost, if this address may begin more work now. Otherwise call `wait`. */
  tryTake(address: string, cost: number): boolean {
    if (this.#waiting.has(address) || !this.#hasRoom(address)) return false;
    this.#spend(address, cost);
    return true;
  }

  /** Calls `run` now if this address may begin more work, and otherwise in its turn. Returns what `wait` returns. */
  take(address: string, connection: string, cost: number, run: () => void): () => void {
    if (!this.tryTake(address, cost)) return this.wait(address, connection, cost, run);
    run();
    return () => undefined;
  }

  /** Calls `run` in its turn, unless the returned function is called first. `run` must not throw. */
  wait(address: string, connection: string, cost: number, run: () => void): () => void {
    const connections = this.#waiting.get(address) ?? new Map<string, Set<Task>>();
    const tasks = connections.get(connection) ?? new Set<Task>();
    const task = { cost, run };
    this.#waiting.set(address, connections.set(connection, tasks.add(task)));
    return () => {
      if (tasks.delete(task) && tasks.size === 0) connections.delete(connection);
    };
  }

  #hasRoom(address: string): boolean {
    return (this.#spent.get(address) ?? 0) < ROUND_COST;
  }

  #spend(address: string, cost: number): void {
    this.#spent.set(address, (this.#spent.get(address) ?? 0) + Math.min(cost, COST_MAX));
    this.#addToRound(cost);
  }

  #addToRound(cost: number): void {
    const wasResting = this.#spentByAll >= REST_FROM_COST;
    this.#spentByAll += cost;
    if (!wasResting && this.#spentByAll >= REST_FROM_COST) this.#rest(() => this.#beginRound());
  }

  #beginRound(): void {
    let debts = 0;
    for (const [address, spent] of this.#spent) {
      if (spent <= ROUND_COST) this.#spent.delete(address);
      else {
        this.#spent.set(address, spent - ROUND_COST);
        debts += spent - ROUND_COST;
      }
    }
    this.#spentByAll = 0;
    // Otherwise a round in which no address may begin anything would never end.
    this.#addToRound(debts);
    for (const [address, connections] of this.#waiting) {
      // A connection that is added again moves to the end, where this loop finds it again.
      for (const [connection, tasks] of connections) {
        if (!this.#hasRoom(address)) break;
        const task = tasks.values().next().value as Task;
        tasks.delete(task);
        connections.delete(connection);
        if (tasks.size > 0) connections.set(connection, tasks);
        this.#spend(address, task.cost);
        task.run();
      }
      if (connections.size === 0) this.#waiting.delete(address);
    }
  }
}
