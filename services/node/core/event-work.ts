/**
 * Counts the work of one event, in units (`core/kv/work.ts`), because the node can't handle other events meanwhile.
 * Each kind of work has a limit, which the simulator checks (`simulator/cluster/invariants/bounded-work.ts`).
 */
import { unitsOf, type WorkCounter } from '../../../core/kv/index.js';
import type { Entry } from '../../../core/raft/index.js';

export interface WorkDone {
  /** Restoring a state that another node sent. */
  restored: number;
  /** Requests received, and snapshot chunks sent or received. */
  received: number;
  /** Entries written to the log or sent to other nodes, in the largest step of Raft: usually an event has one. */
  replicated: number;
  /** Entries applied, and old versions removed by compaction. */
  applied: number;
  /** Keys read to answer reads, and the bytes of all replies. */
  answered: number;
  /** Lines written to this node's own snapshot. */
  saved: number;
}

const NO_WORK: WorkDone = Object.freeze({
  restored: 0,
  received: 0,
  replicated: 0,
  applied: 0,
  answered: 0,
  saved: 0,
});

export interface EventWork {
  /** The work of the current event so far, or of the last one. */
  readonly done: WorkDone;
  /** Counts the work on the state, and on snapshots that are being received. */
  readonly counter: WorkCounter;
  /** The work that `countAs` has assigned to a kind. */
  counted: number;
  /** The entries of the current step of Raft, in units. */
  step: number;
}

export function eventWork(counter: WorkCounter): EventWork {
  return { done: { ...NO_WORK }, counter, counted: counter.total, step: 0 };
}

export function beginEvent(work: EventWork): void {
  Object.assign(work.done, NO_WORK);
  work.counted = work.counter.total;
}

/** Assigns the work counted since the last call to this kind. */
export function countAs(work: EventWork, kind: keyof WorkDone): void {
  const { total } = work.counter;
  work.done[kind] += total - work.counted;
  work.counted = total;
}

/** Counts work outside the state, such as bytes that were read, copied or sent. */
export function countBytes({ counter }: EventWork, bytes: number): void {
  counter.total += 1 + unitsOf(bytes);
}

export function countReplicated(work: EventWork, entries: readonly Entry[]): void {
  for (const entry of entries) work.step += 1 + unitsOf(bytesOf(entry));
  work.done.replicated = Math.max(work.done.replicated, work.step);
}

export function totalOf(done: WorkDone): number {
  return (
    done.restored + done.received + done.replicated + done.applied + done.answered + done.saved
  );
}

export function bytesOf({ body }: Entry): number {
  return body.kind === 'command' ? (body.length ?? body.text.length) : 0;
}
