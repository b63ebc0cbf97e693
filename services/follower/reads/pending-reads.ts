/**
 * Keeps the reads that cannot be answered yet, for `ReadHandler`. All reads that arrive together form a batch,
 * which shares one ReadIndex request to the leader (Raft dissertation, section 6.4). These reads are ready when this
 * node has applied the returned index. Reads that wait for a revision are in two heaps, by revision and by timeout, so
 * that no event has to check all of them.
 */
import type { Operation, Query, SaveSnapshot, Store, Watch } from '#core/kv/index.js';
import type { Caller } from '#core/envelope/frames.js';
import { Heap, type HeapEntry } from '#core/collections/heap.js';
import { IdMap } from '#core/collections/id-map.js';
import type { ConnectionId } from '#services/replica/ports.js';
import { NODE_RULES, type NodeRules } from '#services/replica/rules.js';
import { check, checkEqual, sumOf } from '#core/invariants/checks.js';

export interface WaitingRead {
  readonly connection: ConnectionId;
  /** The id of the request on its connection. */
  readonly id: number;
  readonly operation: Operation | Query | Watch | SaveSnapshot;
  readonly caller: Caller;
  readonly linearizable: boolean;
  /** The state must have at least this revision to answer. */
  readonly minRevision: number;
  /** When the read times out, in ms. */
  readonly dueAt: number;
  /** The number of messages that may be sent before the client allows more. 0 turns this flow control off. */
  readonly credit: number;
  /**
   * The read must see no key that is due at this time, in ms since 1970. It is the earliest time that a leader has
   * given since the read arrived. The newest one could starve the read, and so could the first if a clock steps back.
   */
  leaderTimeMs?: number | undefined;
}

/**
 * Whether flow control allows another message of a long range or a watch. `read.credit` is the initial credit, and
 * `credit` what remains.
 */
export function hasCredit(open: { readonly read: WaitingRead; readonly credit: number }): boolean {
  return open.read.credit === 0 || open.credit > 0;
}

/**
 * Returns the applied index, or 0 to make reads wait while a restored cluster (`epochs.source` is set) has not applied
 * its first `begin-epoch` command. That command compacts the revision at which a watch would begin.
 */
export function readableIndex({ epochs, appliedIndex }: Store): number {
  return epochs.source === undefined ? appliedIndex : 0;
}

/** Reads that share one ReadIndex request, and the earliest of their timeouts. */
interface Batch {
  reads: WaitingRead[];
  dueAt: number;
}

interface ConfirmedBatch extends Batch {
  readonly index: number;
  /**
   * How many reads at the start of `reads` were already returned by `next`. They stay in the array, so that `next` need
   * not shift it for each read. So call `#dropTakenReads` before any change to `reads`. Otherwise `expire`, for
   * example, would return a read that has its answer already.
   */
  takenCount: number;
}

/** The places of a read in the two heaps, for its removal. */
interface HeapEntries {
  readonly byRevision: HeapEntry<WaitingRead>;
  readonly byTimeout: HeapEntry<WaitingRead>;
}

export class PendingReads {
  readonly #rules: NodeRules;
  /** Reads that arrived after the last ReadIndex request. */
  #openBatch: Batch = emptyBatch();
  /** Reads whose ReadIndex request is pending, by the id of the request. */
  readonly #unconfirmed = new IdMap<Batch>();
  /** Batches that wait until this node has applied their read index, and then for their turn. */
  #confirmed: ConfirmedBatch[] = [];
  /** Reads that only wait for a revision. */
  readonly #byRevision = new Heap<WaitingRead>();
  readonly #byTimeout = new Heap<WaitingRead>();
  readonly #revisionWaiters = new Map<ConnectionId, Map<number, HeapEntries>>();
  #size = 0;
  #nextReadIndexId = 1;

  constructor(rules: NodeRules = NODE_RULES) {
    this.#rules = rules;
  }

  get size(): number {
    return this.#size;
  }

  /** Adds the read to the next batch. */
  collect(read: WaitingRead): void {
    this.#size += 1;
    this.#openBatch.reads.push(read);
    this.#openBatch.dueAt = Math.min(this.#openBatch.dueAt, read.dueAt);
  }

  /** Closes the batch of collected reads. Returns the id for its ReadIndex request, or null if the batch is empty. */
  closeBatch(): number | null {
    if (this.#openBatch.reads.length === 0) return null;
    const id = this.#nextReadIndexId++;
    this.#unconfirmed.set(id, this.#openBatch);
    this.#openBatch = emptyBatch();
    return id;
  }

  /** Records the leader's index and time for the batch. `next` returns its reads when that index is applied. */
  confirmBatch(batchId: number, index: number, leaderTimeMs: number): void {
    const batch = this.#unconfirmed.get(batchId);
    if (batch === undefined) return;
    this.#unconfirmed.delete(batchId);
    for (const read of batch.reads)
      read.leaderTimeMs = Math.min(read.leaderTimeMs ?? Infinity, leaderTimeMs);
    this.#confirmed.push({ index, takenCount: 0, reads: batch.reads, dueAt: batch.dueAt });
  }

  /** Removes and returns the reads of a batch whose ReadIndex request has failed. */
  failBatch(batchId: number): WaitingRead[] {
    const batch = this.#unconfirmed.get(batchId);
    if (batch === undefined) return [];
    this.#unconfirmed.delete(batchId);
    return this.#takeFromBatch(batch, () => true);
  }

  awaitRevision(read: WaitingRead): void {
    this.#size += 1;
    const { connection, minRevision, dueAt } = read;
    const waiters = this.#revisionWaiters.get(connection) ?? new Map<number, HeapEntries>();
    this.#revisionWaiters.set(connection, waiters);
    const byRevision = this.#byRevision.add(minRevision, read);
    waiters.set(read.id, { byRevision, byTimeout: this.#byTimeout.add(dueAt, read) });
  }

  /**
   * Removes and returns a read whose wait has ended at this index and revision, or null if there is none. A read of a
   * batch may still need `awaitRevision`.
   */
  next(appliedIndex: number, revision: number): WaitingRead | null {
    const { first } = this.#byRevision;
    if (first !== undefined && first.key <= revision) return this.#takeRevisionWaiter(first.item);

    let batchIndex = 0;
    while (batchIndex < this.#confirmed.length) {
      const batch = this.#confirmed[batchIndex] as ConfirmedBatch;
      if (!this.#rules.mayAnswerRead(batch.index, appliedIndex)) {
        batchIndex += 1;
        continue;
      }

      const read = batch.reads[batch.takenCount];
      batch.takenCount += 1;
      if (batch.takenCount >= batch.reads.length) this.#confirmed.splice(batchIndex, 1);
      // `expire` or `forget` may have emptied the batch.
      if (read === undefined) continue;

      this.#size -= 1;
      return read;
    }
    return null;
  }

  /**
   * Moves the confirmed reads of this address behind all other reads, so that one client's costly reads do not delay
   * other clients.
   */
  endTurn(address: string | undefined): void {
    const isOther = ({ caller }: WaitingRead): boolean => caller.address !== address;
    if (!this.#confirmed.some(({ reads }) => reads.some(isOther))) return;

    this.#dropTakenReads();
    const ofOthers = filterBatches(this.#confirmed, isOther);
    const ofAddress = filterBatches(this.#confirmed, (read) => !isOther(read));
    this.#confirmed = [...ofOthers, ...ofAddress];
  }

  /** Removes and returns the reads that have timed out, or all if `now` is Infinity. */
  expire(now: number): WaitingRead[] {
    const expired: WaitingRead[] = [];

    this.#dropTakenReads();
    for (const batch of this.#listBatches()) {
      if (batch.dueAt > now) continue;
      for (const read of this.#takeFromBatch(batch, ({ dueAt }) => dueAt <= now))
        expired.push(read);
      batch.dueAt = batch.reads.reduce((least, { dueAt }) => Math.min(least, dueAt), Infinity);
    }

    for (let { first } = this.#byTimeout; first !== undefined && first.key <= now;) {
      expired.push(this.#takeRevisionWaiter(first.item));
      first = this.#byTimeout.first;
    }
    return expired;
  }

  /** Drops a read that waits for a revision. Returns false if there is none. */
  cancel(connection: ConnectionId, id: number): boolean {
    const entries = this.#revisionWaiters.get(connection)?.get(id);
    if (entries !== undefined) this.#takeRevisionWaiter(entries.byRevision.item);
    return entries !== undefined;
  }

  /** Drops the reads of a closed connection. */
  forget(connection: ConnectionId): void {
    for (const id of this.#revisionWaiters.get(connection)?.keys() ?? [])
      this.cancel(connection, id);

    this.#dropTakenReads();
    for (const batch of this.#listBatches())
      this.#takeFromBatch(batch, (read) => read.connection === connection);
  }

  /** Drops the reads that `next` has returned from the confirmed batches. See `takenCount`. */
  #dropTakenReads(): void {
    for (const batch of this.#confirmed) {
      if (batch.takenCount > 0) batch.reads = batch.reads.slice(batch.takenCount);
      batch.takenCount = 0;
    }
  }

  #listBatches(): Batch[] {
    return [this.#openBatch, ...this.#unconfirmed.values(), ...this.#confirmed];
  }

  #takeFromBatch(batch: Batch, matches: (read: WaitingRead) => boolean): WaitingRead[] {
    const taken = batch.reads.filter(matches);
    if (taken.length > 0) batch.reads = batch.reads.filter((read) => !matches(read));
    this.#size -= taken.length;
    return taken;
  }

  #takeRevisionWaiter(read: WaitingRead): WaitingRead {
    const { connection } = read;
    const waiters = this.#revisionWaiters.get(connection);
    const entries = waiters?.get(read.id);
    if (waiters === undefined || entries === undefined) {
      throw new Error('a read waits for a revision on no connection');
    }
    this.#byRevision.remove(entries.byRevision);
    this.#byTimeout.remove(entries.byTimeout);
    waiters.delete(read.id);
    if (waiters.size === 0) this.#revisionWaiters.delete(connection);
    this.#size -= 1;
    return read;
  }

  listRequests(): WaitingRead[] {
    const reads = [...this.#openBatch.reads];
    for (const batch of this.#unconfirmed.values()) reads.push(...batch.reads);
    for (const batch of this.#confirmed) reads.push(...batch.reads.slice(batch.takenCount));
    for (const waiters of this.#revisionWaiters.values())
      for (const { byRevision } of waiters.values()) reads.push(byRevision.item);
    return reads;
  }

  checkInvariants(): void {
    checkEqual('the pending reads are counted', this.#size, this.listRequests().length);
    for (const batch of this.#listBatches())
      for (const { dueAt } of batch.reads)
        check('a batch expires no later than its reads', batch.dueAt <= dueAt);

    const waiterCount = sumOf(this.#revisionWaiters.values(), ({ size }) => size);
    for (const heap of [this.#byRevision, this.#byTimeout]) {
      heap.checkInvariants();
      checkEqual('both heaps have the reads that wait for a revision', heap.size, waiterCount);
    }
    for (const { size } of this.#revisionWaiters.values())
      check('only connections with waiting reads are listed', size > 0);
  }

  /** Call it if the node plans no immediate further event. */
  checkNoneIsReady(appliedIndex: number, revision: number): void {
    const rule = 'a node does not sleep while a read can continue';
    check(rule, this.#openBatch.reads.length === 0);
    check(rule, (this.#byRevision.first?.key ?? Infinity) > revision);
    for (const { index, reads } of this.#confirmed)
      check(rule, index > appliedIndex || reads.length === 0);
  }

  checkAtRest(): void {
    checkEqual('each ReadIndex request ends', this.#unconfirmed.size, 0);
  }
}

function emptyBatch(): Batch {
  return { reads: [], dueAt: Infinity };
}

/** Returns copies of the batches with only the matching reads. A batch without such a read is left out. */
function filterBatches(
  batches: readonly ConfirmedBatch[],
  matches: (read: WaitingRead) => boolean,
): ConfirmedBatch[] {
  return batches
    .map((batch) => ({ ...batch, reads: batch.reads.filter(matches) }))
    .filter(({ reads }) => reads.length > 0);
}
