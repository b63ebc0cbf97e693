/**
 * Counts the work that `Replica` does in one event. One unit is a visited key or 256 bytes (`core/kv/work.ts`). The
 * node cannot handle other events meanwhile, so too much work would delay heartbeats. Each kind of work has a limit,
 * which the simulator checks (`simulator/cluster/invariants/bounded-work.ts`).
 */
import { unitsOf, type WorkCounter } from '#core/kv/index.js';
import { commandBytes, type Entry } from '#core/raft/index.js';

/** The units of work of one event, by kind. */
export interface WorkDone {
  /** Lines restored from the leader's snapshot. */
  restored: number;
  /** Requests received, and snapshot chunks sent or received. */
  received: number;
  /** Entries written to the log or sent to other nodes, as the maximum over the event's Raft steps. */
  replicated: number;
  /** Entries applied, and old versions removed by compaction. */
  applied: number;
  /** Keys read to answer reads, and the bytes of all replies. */
  answered: number;
  /** Lines written to this node's own snapshot. */
  saved: number;
}

const noWork = (): WorkDone => ({
  restored: 0,
  received: 0,
  replicated: 0,
  applied: 0,
  answered: 0,
  saved: 0,
});

export class EventWork {
  #done = noWork();
  readonly #counter: WorkCounter;
  /** The counter's total when `countAs` last assigned work to a kind. */
  #assignedTotal: number;
  /** The units of the entries that the current Raft step has replicated. */
  #stepUnits = 0;

  /** The store and the restorer of an incoming snapshot add their work to the same `counter`. */
  constructor(counter: WorkCounter) {
    this.#counter = counter;
    this.#assignedTotal = counter.total;
  }

  /** The work of the current event so far, or of the last event. */
  get done(): Readonly<WorkDone> {
    return this.#done;
  }

  beginEvent(): void {
    this.#done = noWork();
    this.#assignedTotal = this.#counter.total;
  }

  beginRaftStep(): void {
    this.#stepUnits = 0;
  }

  /** Assigns the work counted since the last call to this kind. */
  countAs(kind: keyof WorkDone): void {
    const { total } = this.#counter;
    if (total === this.#assignedTotal) return;
    this.#done[kind] += total - this.#assignedTotal;
    this.#assignedTotal = total;
  }

  /** Counts work outside the state, such as bytes that were read, copied or sent. Each call costs at least one unit. */
  countBytes(bytes: number): void {
    this.#counter.total += 1 + unitsOf(bytes);
  }

  countReplicated(entries: readonly Entry[]): void {
    for (const entry of entries) this.#stepUnits += 1 + unitsOf(commandBytes(entry.body));
    this.#done.replicated = Math.max(this.#done.replicated, this.#stepUnits);
  }

  countReplies(units: number): void {
    this.#done.answered += units;
  }

  /** Runs a check that reads the store, and leaves the counter as it was. */
  withoutCounting(read: () => void): void {
    const { total } = this.#counter;
    try {
      read();
    } finally {
      this.#counter.total = total;
    }
  }
}

export function totalWork(done: WorkDone): number {
  return (
    done.restored + done.received + done.replicated + done.applied + done.answered + done.saved
  );
}
