/**
 * The pending reads of this node. All reads that arrive together share one ReadIndex request to the leader
 * (dissertation, 6.4), and are answered when this node has applied the index that it returns. Reads that wait for a
 * revision are sorted by revision and by timeout, so that no event has to check all of them.
 */
import type { Operation, Query, SaveSnapshot, Watch } from '../../../../core/kv/index.js';
import type { Caller } from '../../../../core/session/frames.js';
import { Heap, type HeapEntry } from '../../../../core/collections/heap.js';
import { IdMap } from '../../../../core/collections/id-map.js';
import type { ConnectionId } from '../ports.js';
import { ReadShares } from './read-shares.js';
import { NODE_RULES, type NodeRules } from '../rules.js';

export interface WaitingRead {
  readonly connection: ConnectionId;
  /** The id of the request on its connection. */
  readonly id: number;
  readonly operation: Operation | Query | Watch | SaveSnapshot;
  readonly caller: Caller;
  /** The size of the request. */
  readonly bytes: number;
  readonly linearizable: boolean;
  /** The minimum revision of the state that may answer; 0: any. */
  readonly minRevision: number;
  /** When the read times out, ms. */
  readonly dueAt: number;
  /** The number of messages that may be sent before the client allows more; 0: no limit. */
  readonly credit: number;
}

/** Reads that share one ReadIndex request, and the earliest of their timeouts. */
interface Batch {
  reads: WaitingRead[];
  dueAt: number;
}

interface Confirmed extends Batch {
  readonly index: number;
  /** The number of its reads that were already taken out. */
  taken: number;
}

/** The places of a read in the two heaps, for its removal. */
interface Places {
  readonly byRevision: HeapEntry<WaitingRead>;
  readonly byTime: HeapEntry<WaitingRead>;
}

export class Reads {
  readonly #rules: NodeRules;
  /** Reads that arrived after the last ReadIndex request. */
  #collected: Batch = emptyBatch();
  /** Reads whose ReadIndex request is pending, by the id of the request. */
  readonly #asked = new IdMap<Batch>();
  /** Reads whose index the leader has returned, but this node had not applied yet, in ascending order of that index. */
  #confirmed: Confirmed[] = [];
  /** Reads that only wait for a revision. */
  readonly #byRevision = new Heap<WaitingRead>();
  readonly #byTime = new Heap<WaitingRead>();
  readonly #revisionWaiters = new Map<ConnectionId, Map<WaitingRead, Places>>();
  readonly #shares: ReadShares;
  #nextReadIndexId = 1;

  constructor(rules: NodeRules = NODE_RULES, shares = new ReadShares()) {
    this.#rules = rules;
    this.#shares = shares;
  }

  collect(read: WaitingRead): void {
    this.#enter(this.#collected, read);
  }

  /** Starts a ReadIndex request for all collected reads, and returns its id; null if there are none. */
  question(): number | null {
    if (this.#collected.reads.length === 0) return null;
    const id = this.#nextReadIndexId++;
    this.#asked.set(id, this.#collected);
    this.#collected = emptyBatch();
    return id;
  }

  /** The leader has returned the index. `next` returns the reads when it is applied. */
  confirmed(question: number, index: number): void {
    const batch = this.#asked.get(question);
    if (batch === undefined) return;
    this.#asked.delete(question);
    this.#confirmed.push({ index, taken: 0, reads: batch.reads, dueAt: batch.dueAt });
  }

  /** The ReadIndex request failed. Removes and returns its reads. */
  failed(question: number): WaitingRead[] {
    const batch = this.#asked.get(question);
    if (batch === undefined) return [];
    this.#asked.delete(question);
    return this.#leave(batch.reads);
  }

  /** Keeps the read until the state has its revision. */
  awaitRevision(read: WaitingRead): void {
    this.#shares.enter(read);
    const { connection, minRevision, dueAt } = read;
    const waiters = this.#revisionWaiters.get(connection) ?? new Map<WaitingRead, Places>();
    this.#revisionWaiters.set(connection, waiters);
    const byRevision = this.#byRevision.add(minRevision, read);
    waiters.set(read, { byRevision, byTime: this.#byTime.add(dueAt, read) });
  }

  /** Removes and returns a read that the state can answer at this index and revision; null if there is none. */
  next(appliedIndex: number, revision: number): WaitingRead | null {
    const { first } = this.#byRevision;
    if (first !== undefined && first.key <= revision) return this.#takeWaiter(first.item);
    for (let at = 0; at < this.#confirmed.length;) {
      const batch = this.#confirmed[at] as Confirmed;
      if (!this.#rules.mayAnswerRead(batch.index, appliedIndex)) at++;
      else {
        const read = this.#nextOf(batch, revision);
        if (read !== null) return read;
        this.#confirmed.splice(at, 1);
      }
    }
    return null;
  }

  /** Returns the next read of the batch. Reads whose revision does not exist here yet are moved to `awaitRevision`. */
  #nextOf(batch: Confirmed, revision: number): WaitingRead | null {
    while (batch.taken < batch.reads.length) {
      const read = batch.reads[batch.taken++] as WaitingRead;
      if (!this.#shares.leave(read)) continue;
      if (read.minRevision <= revision) return read;
      this.awaitRevision(read);
    }
    return null;
  }

  /** Removes and returns the reads that have timed out; all if `now` is Infinity. */
  expire(now: number): WaitingRead[] {
    const expired: WaitingRead[] = [];
    for (const batch of this.#batches()) {
      if (batch.dueAt > now) continue;
      expired.push(...this.#leave(batch.reads.filter(({ dueAt }) => dueAt <= now)));
      batch.reads = batch.reads.filter(({ dueAt }) => dueAt > now);
      batch.dueAt = batch.reads.reduce((least, { dueAt }) => Math.min(least, dueAt), Infinity);
    }
    for (let { first } = this.#byTime; first !== undefined && first.key <= now;) {
      expired.push(this.#takeWaiter(first.item));
      first = this.#byTime.first;
    }
    return expired;
  }

  /** Drops the reads of a closed connection. Reads in a batch stay there, and are skipped later. */
  forget(connection: ConnectionId): void {
    for (const read of [...(this.#revisionWaiters.get(connection)?.keys() ?? [])]) {
      this.#takeWaiter(read);
    }
    this.#shares.forget(connection);
  }

  #batches(): Batch[] {
    for (const batch of this.#confirmed) {
      if (batch.taken > 0) batch.reads = batch.reads.slice(batch.taken);
      batch.taken = 0;
    }
    return [this.#collected, ...this.#asked.values(), ...this.#confirmed];
  }

  #enter(batch: Batch, read: WaitingRead): void {
    this.#shares.enter(read);
    batch.reads.push(read);
    if (read.dueAt < batch.dueAt) batch.dueAt = read.dueAt;
  }

  /** Ends the wait of these reads. Returns those whose connection is still open. */
  #leave(reads: readonly WaitingRead[]): WaitingRead[] {
    return reads.filter((read) => this.#shares.leave(read));
  }

  #takeWaiter(read: WaitingRead): WaitingRead {
    const { connection } = read;
    const waiters = this.#revisionWaiters.get(connection);
    const places = waiters?.get(read);
    if (waiters === undefined || places === undefined) {
      throw new Error('a read waits for a revision on no connection');
    }
    this.#byRevision.remove(places.byRevision);
    this.#byTime.remove(places.byTime);
    waiters.delete(read);
    if (waiters.size === 0) this.#revisionWaiters.delete(connection);
    this.#shares.leave(read);
    return read;
  }
}

function emptyBatch(): Batch {
  return { reads: [], dueAt: Infinity };
}

/** A connection with more unsent bytes of replies than this gets no further message of a range or a watch. */
export const UNREAD_BYTES_MAX = 4 * 1024 * 1024;

/** Whether the client allows another message. `credit`: what is left. A read without any credit has no limit. */
export function hasCredit(open: { readonly read: WaitingRead; readonly credit: number }): boolean {
  return open.read.credit === 0 || open.credit > 0;
}
