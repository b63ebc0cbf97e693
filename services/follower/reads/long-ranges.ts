/**
 * Sends large ranges, long transactions and snapshots to clients in parts, for `ReadAnswers`. Each event sends one
 * slice: one part of a long answer, or several short answers. Callers take turns, also behind a proxy, so a large read
 * delays neither other clients nor heartbeats.
 *
 * An open range takes memory from the pool for clients, and keeps the old versions of its keys.
 * Therefore a caller has only a few ranges open at a time, and a range is ended if the caller stops reading it.
 * The caller's other ranges wait.
 */
import {
  bytesToSelect,
  dataBytesOf,
  READER_CLOSED,
  UNKNOWN_TIME_MS,
  type DatabaseCursor,
  type DatabasePart,
  type Range,
  type RangeCursor,
  type RangeProgress,
  type RangeResult,
  type Refused,
  type SaveSnapshot,
  type Store,
  type Txn,
  type TxnCursor,
  type TxnPart,
} from '#core/kv/index.js';
import { ClientMemory, type Reservation } from '#core/memory/client-memory.js';
import type { ConnectionId } from '#services/replica/ports.js';
import { addressOf } from '#services/replica/open-requests.js';
import { check, checkEqual } from '#core/invariants/checks.js';
import { type WaitingRead, hasCredit } from './pending-reads.js';

/** If no range could continue, the next attempt comes after this time. */
const BLOCKED_RETRY_MS = 1;
/**
 * A connection with more unsent bytes gets no further part, because its short replies would have to wait behind those
 * bytes.
 */
const UNSENT_BYTES_MAX = 512 * 1024;
/** These three limits keep one slice at about 2 ms. */
const SLICE_ANSWERS_MAX = 1_000;
const SLICE_BYTES_MAX = 1024 * 1024;
/** In units of work (about one per visited key). Even a short answer, such as a count, may visit many keys. */
const SLICE_UNITS_MAX = 10_000;
/** The maximum number of open ranges of one caller. */
export const OPEN_PER_CALLER_MAX = 32;
/** An open range reserves this much for its parts, besides its memory for sorting. */
const OPEN_RANGE_BYTES = 256 * 1024;
/** A range is ended if no part could be sent for this long. */
export const STALLED_MS = 15_000;
/** A snapshot may stall for longer, because it cannot be resumed. */
const SNAPSHOT_STALLED_MS = 600_000;

export interface LongRead extends WaitingRead {
  readonly operation: Range | Txn | SaveSnapshot;
}

interface ReservedRange {
  readonly read: LongRead;
  readonly reservation: Reservation;
}

interface OpenRange extends ReservedRange {
  readonly cursor: RangeCursor | TxnCursor | DatabaseCursor;
  /** Flow control: how many more parts the client accepts. It is ignored if `read.credit` is 0. */
  credit: number;
  lastSentAt: number;
}

/** The ranges of one caller. */
class RangeQueue {
  /** Ranges that are being read; the first is next. */
  readonly open: OpenRange[] = [];
  /** The other ranges by their id, oldest first. */
  readonly waiting = new Map<number, LongRead>();
  /** Open and waiting ranges alternate, so that neither group starves. */
  isWaitingRangesTurn = true;
  /** No range of this caller times out before this, in ms. */
  expiresAt = Infinity;

  constructor(
    readonly connection: ConnectionId,
    readonly address: string,
    /** The key of this queue in `#queues`. */
    readonly key: string,
  ) {}

  listRanges(): Pick<OpenRange, 'read'>[] {
    return [...this.open, ...[...this.waiting.values()].map((read) => ({ read }))];
  }
}

interface Crash {
  readonly kind: 'crash';
  readonly error: unknown;
}

export interface Part {
  readonly read: LongRead;
  /** A refusal or an unexpected error ends the answer. */
  readonly result: RangeResult | TxnPart | DatabasePart | Refused | Crash;
  /** The number of parts before this one. */
  readonly number: number;
  readonly more: boolean;
  /** The position from which another node can resume. Only a range has a position, until its last part. */
  readonly position: RangeProgress | null;
}

export class LongRanges {
  readonly #unsentBytes: (connection: ConnectionId) => number;
  readonly #wallClockMs: () => number | undefined;
  readonly #memory: ClientMemory;
  readonly #keysPerPartMax: number | undefined;
  /** The queues, in the order of their turns. */
  readonly #queues = new Map<string, RangeQueue>();
  readonly #queueOfRead = new Map<string, RangeQueue>();
  #openCount = 0;
  /** When the next slice is due. -Infinity means at once, and Infinity only after the next `add` or `grant`. */
  #nextSliceAt = 0;
  /** The pause after each slice. Only the simulator needs a pause, because work takes no time there. */
  readonly #pauseMs: number;
  #pausedUntil = -Infinity;

  /** `unsentBytes` returns the bytes of replies in the send buffer of a connection. */
  constructor(
    unsentBytes: (connection: ConnectionId) => number,
    memory = new ClientMemory(Infinity),
    keysPerPartMax?: number,
    pauseMs = 0,
    wallClockMs = (): number | undefined => undefined,
  ) {
    this.#wallClockMs = wallClockMs;
    this.#pauseMs = pauseMs;
    this.#unsentBytes = unsentBytes;
    this.#memory = memory;
    this.#keysPerPartMax = keysPerPartMax;
  }

  /** The number of open and waiting ranges. */
  get size(): number {
    return this.#queueOfRead.size;
  }

  get open(): number {
    return this.#openCount;
  }

  get deadline(): number {
    return this.#queues.size === 0 ? Infinity : Math.max(this.#nextSliceAt, this.#pausedUntil);
  }

  add(read: LongRead): void {
    const { connection, id, dueAt } = read;
    const address = addressOf(connection, read.caller);
    const key = [connection, address, read.caller.certificate, read.caller.token].join();
    const queue = this.#queues.get(key) ?? new RangeQueue(connection, address, key);
    queue.waiting.set(id, read);
    this.#queueOfRead.set(readKey(connection, id), queue);
    queue.expiresAt = Math.min(queue.expiresAt, dueAt);
    this.#queues.set(key, queue);
    this.#nextSliceAt = -Infinity;
  }

  /** Allows this many further messages. Does nothing if the range is not open. */
  grant(connection: ConnectionId, id: number, credit: number): void {
    for (const range of this.#queueOfRead.get(readKey(connection, id))?.open ?? []) {
      if (range.read.id !== id) continue;
      range.credit += credit;
      this.#nextSliceAt = -Infinity;
    }
  }

  /** Cancels the range. Returns its read, or null if there is no such range. */
  cancel(connection: ConnectionId, id: number): WaitingRead | null {
    const queue = this.#queueOfRead.get(readKey(connection, id));
    return queue === undefined ? null : this.#remove(queue, id);
  }

  /** Returns the next slice if it is due: one part of a long answer, or several short answers. */
  next(store: Store, now: number): Part[] {
    if (now < this.deadline) return [];
    const slice: Part[] = [];
    const roundRobin = [...this.#queues.values()];
    const workLimit = store.workDone + SLICE_UNITS_MAX;
    let bytes = 0;
    for (let queue = roundRobin.shift(); queue !== undefined; queue = roundRobin.shift()) {
      const part = this.#nextPart(queue, store, now);
      if (part === null) continue;
      roundRobin.push(queue);
      slice.push(part);
      // A part of a long answer fills a slice by itself.
      if (part.more || part.number > 0) break;
      if (part.result.kind === 'range') bytes += bytesOfPairs(part.result);
      if (slice.length >= SLICE_ANSWERS_MAX || bytes >= SLICE_BYTES_MAX) break;
      if (store.workDone >= workLimit) break;
    }
    if (slice.length > 0) this.#pausedUntil = now + this.#pauseMs;
    this.#nextSliceAt = slice.length > 0 ? now : this.#nextAttemptAt(now);
    return slice;
  }

  /** Removes and returns the reads that have timed out or stalled. If `now` is Infinity, these are all reads. */
  expire(now: number): WaitingRead[] {
    const expired: WaitingRead[] = [];
    for (const queue of [...this.#queues.values()]) {
      if (now < queue.expiresAt) continue;
      queue.expiresAt = Infinity;
      for (const range of queue.listRanges()) {
        if (timeoutAt(range) <= now) expired.push(this.#remove(queue, range.read.id));
        else queue.expiresAt = Math.min(queue.expiresAt, timeoutAt(range));
      }
    }
    return expired;
  }

  /** Drops the reads of a closed connection. */
  forget(connection: ConnectionId): void {
    for (const queue of this.#queues.values()) {
      if (queue.connection !== connection) continue;
      for (const { read } of queue.listRanges()) this.#remove(queue, read.id);
    }
  }

  /** A range without credit continues at the next `grant`. A full send buffer is polled: it has no drain event. */
  #nextAttemptAt(now: number): number {
    const mayContinue = ({ open, waiting }: RangeQueue): boolean =>
      waiting.size > 0 || open.some(hasCredit);
    return [...this.#queues.values()].some(mayContinue) ? now + BLOCKED_RETRY_MS : Infinity;
  }

  /** Returns the next part for this caller, or null if no part can be sent now. */
  #nextPart(queue: RangeQueue, store: Store, now: number): Part | null {
    if (this.#unsentBytes(queue.connection) > UNSENT_BYTES_MAX) return null;
    const openIndex = queue.open.findIndex(hasCredit);
    const mayOpen = queue.isWaitingRangesTurn || openIndex < 0;
    const newRange = mayOpen ? this.#reserveNextRange(queue) : null;
    if (newRange === null && openIndex < 0) return null;
    queue.isWaitingRangesTurn = newRange === null;
    // A Map keeps the order of insertion, so this moves the caller to the end of the round.
    this.#queues.delete(queue.key);
    this.#queues.set(queue.key, queue);
    const part =
      newRange === null
        ? this.#readPart(queue, openIndex, now)
        : this.#openRange(queue, newRange, store, now);
    if (!part.more) this.#remove(queue, part.read.id);
    return part;
  }

  /**
   * Reserves the memory for the oldest waiting range. Returns null if there is no such range, or if the range must
   * wait.
   */
  #reserveNextRange({ waiting, open, address }: RangeQueue): ReservedRange | null {
    const [read] = waiting.values();
    if (read === undefined || open.length >= OPEN_PER_CALLER_MAX) return null;
    const { operation } = read;
    const bytes = OPEN_RANGE_BYTES + (operation.kind === 'range' ? bytesToSelect(operation) : 0);
    const reservation = this.#memory.open({ address }, 'responses');
    return reservation.tryGrow(bytes) ? { read, reservation } : null;
  }

  /** Prefers the leader's time, because nothing protects a follower from its own wrong clock. */
  #findTime({ leaderTimeMs = UNKNOWN_TIME_MS }: LongRead): number | undefined {
    return leaderTimeMs < UNKNOWN_TIME_MS ? leaderTimeMs : this.#wallClockMs();
  }

  #openRange(
    queue: RangeQueue,
    { read, reservation }: ReservedRange,
    store: Store,
    now: number,
  ): Part {
    const { operation } = read;
    const cursor = catchError(() => {
      if (operation.kind === 'range') return store.beginRange(operation);
      return operation.kind === 'txn'
        ? store.beginTxn(operation)
        : store.beginDatabase(this.#findTime(read));
    });
    // Only a refusal or a crash has a `kind`.
    if ('kind' in cursor) {
      reservation.release();
      return { read, result: cursor, number: 0, more: false, position: null };
    }
    this.#openCount += 1;
    queue.waiting.delete(read.id);
    queue.open.push({ read, reservation, cursor, credit: read.credit, lastSentAt: now });
    queue.expiresAt = Math.min(queue.expiresAt, now + STALLED_MS);
    return this.#readPart(queue, queue.open.length - 1, now);
  }

  #readPart(queue: RangeQueue, openIndex: number, now: number): Part {
    const [range] = queue.open.splice(openIndex, 1) as [OpenRange];
    const { read, cursor } = range;
    const number = cursor.parts;
    const result = cursor.isOpen
      ? catchError(() => cursor.next(this.#keysPerPartMax))
      : READER_CLOSED;
    if (result.kind === 'crash') cursor.close();
    range.credit -= 1;
    range.lastSentAt = now;
    queue.open.push(range);
    const position = cursor.isOpen ? cursor.progress : null;
    return { read, result, number, more: cursor.isOpen, position };
  }

  /** Removes a waiting or open range of the queue, and frees what it holds. Returns its read. */
  #remove(queue: RangeQueue, id: number): LongRead {
    const { connection, open, waiting, key } = queue;
    let read = waiting.get(id);
    if (read === undefined) {
      const index = open.findIndex((range) => range.read.id === id);
      const [range] = open.splice(index, 1) as [OpenRange];
      range.cursor.close();
      range.reservation.release();
      this.#openCount -= 1;
      read = range.read;
    }
    waiting.delete(id);
    this.#queueOfRead.delete(readKey(connection, id));
    if (open.length === 0 && waiting.size === 0) this.#queues.delete(key);
    return read;
  }

  listRequests(): WaitingRead[] {
    return [...this.#queues.values()].flatMap((queue) =>
      queue.listRanges().map(({ read }) => read),
    );
  }

  listOpen(): Pick<OpenRange, 'reservation' | 'cursor'>[] {
    return [...this.#queues.values()].flatMap(({ open }) => open);
  }

  checkInvariants(): void {
    checkEqual('the index of ranges has no ended range', this.size, this.listRequests().length);
    checkEqual('the open ranges are counted', this.#openCount, this.listOpen().length);

    for (const queue of this.#queues.values()) {
      const { open, waiting } = queue;
      check('a queue of ranges is not empty', open.length + waiting.size > 0);
      check('a caller has only a few open ranges', open.length <= OPEN_PER_CALLER_MAX);
      if (waiting.size > 0 || open.some(hasCredit))
        check('a range that can continue has a deadline', this.deadline < Infinity);
      for (const { read, credit } of open)
        check('a range stays within its credit', read.credit === 0 || credit >= 0);

      for (const range of queue.listRanges()) {
        const indexed = this.#queueOfRead.get(readKey(range.read.connection, range.read.id));
        check('the index of ranges leads to the queue of each range', indexed === queue);
        check('a queue expires no later than its ranges', queue.expiresAt <= timeoutAt(range));
      }
    }
  }
}

const readKey = (connection: ConnectionId, id: number): string => `${connection} ${id}`;

/** The error of one range must not end the other ranges that share its slice. */
function catchError<Result>(read: () => Result): Result | Crash {
  try {
    return read();
  } catch (error) {
    return { kind: 'crash', error };
  }
}

/** When the range times out if no further part is sent, in ms. */
function timeoutAt({ read, lastSentAt }: Pick<OpenRange, 'read'> & Partial<OpenRange>): number {
  return lastSentAt === undefined
    ? read.dueAt
    : Math.min(read.dueAt, lastSentAt + stallTimeoutMs(read));
}

/** Returns how long the client of this read may accept no further part, in ms. */
export function stallTimeoutMs({ operation }: WaitingRead): number {
  return operation.kind === 'save-snapshot' ? SNAPSHOT_STALLED_MS : STALLED_MS;
}

export function bytesOfPairs({ pairs }: RangeResult): number {
  let bytes = 0;
  for (const pair of pairs) bytes += dataBytesOf(pair);
  return bytes;
}
