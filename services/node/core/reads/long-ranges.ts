/**
 * Sends large ranges and snapshots to clients in parts, for `ReadHandler`. Each event sends one slice: one part of
 * a long answer, or several short answers. Connections take turns, so a large read delays neither other clients
 * nor heartbeats.
 *
 * An open range keeps the old versions of its keys in memory. Therefore only a few ranges are open at a time, and
 * one whose client stops reading is ended. The other ranges wait, and keep nothing.
 */
import {
  dataBytesOf,
  READER_CLOSED,
  type DatabaseCursor,
  type DatabasePart,
  type Range,
  type RangeCursor,
  type RangeProgress,
  type RangeResult,
  type Refused,
  type SaveSnapshot,
  type Store,
} from '../../../../core/kv/index.js';
import type { ConnectionId } from '../ports.js';
import { ReadLimits } from './read-limits.js';
import { type WaitingRead, hasCredit } from './pending-reads.js';

/** If no range could continue, the next attempt comes after this time. */
const BLOCKED_RETRY_MS = 1;
/** A connection with more unsent bytes gets no further part, because its short replies would have to wait behind them. */
const UNSENT_BYTES_MAX = 512 * 1024;
/** These three limits keep one slice at about 2 ms. */
const SLICE_ANSWERS_MAX = 1_000;
const SLICE_BYTES_MAX = 1024 * 1024;
/** In units of work (about one per visited key). Even a short answer, such as a count, may visit many keys. */
const SLICE_UNITS_MAX = 10_000;
/** The maximum number of open ranges, on the node and for one connection. */
export const OPEN_MAX = 128;
export const OPEN_PER_CONNECTION_MAX = 32;
/** A range is ended if no part could be sent for this long. */
export const STALLED_MS = 15_000;
/** A snapshot may stall for longer, because it cannot be resumed. */
const SNAPSHOT_STALLED_MS = 600_000;

export interface LongRead extends WaitingRead {
  readonly operation: Range | SaveSnapshot;
}

interface OpenRange {
  readonly read: LongRead;
  readonly cursor: RangeCursor | DatabaseCursor;
  /** Flow control: how many more parts the client accepts. It is ignored if `read.credit` is 0. */
  credit: number;
  lastSentAt: number;
}

/** The ranges of one connection. */
class RangeQueue {
  /** Ranges that are being read; the first is next. */
  open: OpenRange[] = [];
  waiting: LongRead[] = [];
  /** Open and waiting ranges alternate, so that neither group starves. */
  isWaitingRangesTurn = true;
  /** No range of this connection times out before this, in ms. */
  expiresAt = Infinity;

  constructor(readonly connection: ConnectionId) {}
}

interface Crash {
  readonly kind: 'crash';
  readonly error: unknown;
}

export interface Part {
  readonly read: LongRead;
  /** A refusal or an unexpected error ends the answer. */
  readonly result: RangeResult | DatabasePart | Refused | Crash;
  /** The number of parts before this one. */
  readonly number: number;
  readonly more: boolean;
  /** The position from which another node can resume. It is null after the last part, and for a snapshot. */
  readonly position: RangeProgress | null;
}

export class LongRanges {
  readonly #unsentBytes: (connection: ConnectionId) => number;
  readonly #readLimits: ReadLimits;
  readonly #keysPerPartMax: number | undefined;
  /** The queues, in the order of their turns. */
  readonly #queues = new Map<ConnectionId, RangeQueue>();
  #openCount = 0;
  /** When the next slice is due. -Infinity means at once, and Infinity only after the next `add` or `grant`. */
  #nextSliceAt = 0;
  /** The pause after each slice. Only the simulator needs one, because work takes no time there. */
  readonly #pauseMs: number;
  #pausedUntil = -Infinity;

  /** `unsentBytes` returns the bytes of replies in the send buffer of a connection. */
  constructor(
    unsentBytes: (connection: ConnectionId) => number,
    readLimits = new ReadLimits(),
    keysPerPartMax?: number,
    pauseMs = 0,
  ) {
    this.#pauseMs = pauseMs;
    this.#unsentBytes = unsentBytes;
    this.#readLimits = readLimits;
    this.#keysPerPartMax = keysPerPartMax;
  }

  get open(): number {
    return this.#openCount;
  }

  get deadline(): number {
    return this.#queues.size === 0 ? Infinity : Math.max(this.#nextSliceAt, this.#pausedUntil);
  }

  add(read: LongRead): void {
    this.#readLimits.enter(read);
    const { connection, dueAt } = read;
    const queue = this.#queues.get(connection) ?? new RangeQueue(connection);
    queue.waiting.push(read);
    queue.expiresAt = Math.min(queue.expiresAt, dueAt);
    this.#queues.set(connection, queue);
    this.#nextSliceAt = -Infinity;
  }

  /** Allows this many further messages. Does nothing if the range is not open. */
  grant(connection: ConnectionId, id: number, credit: number): void {
    for (const range of this.#queues.get(connection)?.open ?? []) {
      if (range.read.id !== id) continue;
      range.credit += credit;
      this.#nextSliceAt = -Infinity;
    }
  }

  /** Cancels the range. Returns its read, or null if there is no such range. */
  cancel(connection: ConnectionId, id: number): WaitingRead | null {
    const [dropped] = this.#drop(this.#queues.get(connection), ({ read }) => read.id === id);
    return dropped ?? null;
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
      expired.push(...this.#drop(queue, (range) => timeoutAt(range) <= now));
      const timeouts = [...queue.open, ...queue.waiting.map((read) => ({ read }))].map(timeoutAt);
      queue.expiresAt = timeouts.reduce((least, end) => Math.min(least, end), Infinity);
    }
    return expired;
  }

  /** Drops the reads of a closed connection. */
  forget(connection: ConnectionId): void {
    this.#drop(this.#queues.get(connection), () => true);
  }

  /** A range without credit continues at the next `grant`. A full send buffer is polled: it has no drain event. */
  #nextAttemptAt(now: number): number {
    const mayContinue = ({ open, waiting }: RangeQueue): boolean =>
      waiting.length > 0 || open.some(hasCredit);
    return [...this.#queues.values()].some(mayContinue) ? now + BLOCKED_RETRY_MS : Infinity;
  }

  /** Returns the next part for this connection, or null if none can be sent now. */
  #nextPart(queue: RangeQueue, store: Store, now: number): Part | null {
    if (this.#unsentBytes(queue.connection) > UNSENT_BYTES_MAX) return null;
    const openIndex = queue.open.findIndex(hasCredit);
    const hasRoom = this.#openCount < OPEN_MAX && queue.open.length < OPEN_PER_CONNECTION_MAX;
    const opensNewRange =
      queue.waiting.length > 0 && hasRoom && (queue.isWaitingRangesTurn || openIndex < 0);
    if (!opensNewRange && openIndex < 0) return null;
    queue.isWaitingRangesTurn = !opensNewRange;
    // A Map keeps the order of insertion, so this moves the connection to the end of the round.
    this.#queues.delete(queue.connection);
    this.#queues.set(queue.connection, queue);
    const part = opensNewRange
      ? this.#openNextRange(queue, store, now)
      : this.#readPart(queue, openIndex, now);
    if (!part.more) this.#readLimits.leave(part.read);
    this.#forgetIfEmpty(queue);
    return part;
  }

  #openNextRange(queue: RangeQueue, store: Store, now: number): Part {
    const read = queue.waiting.shift() as LongRead;
    const { operation } = read;
    const cursor = catchError(() =>
      operation.kind === 'range' ? store.beginRange(operation) : store.beginDatabase(),
    );
    // Only a refusal or a crash has a `kind`.
    if ('kind' in cursor) return { read, result: cursor, number: 0, more: false, position: null };
    this.#openCount += 1;
    queue.open.push({ read, cursor, credit: read.credit, lastSentAt: now });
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
    if (cursor.isOpen) queue.open.push(range);
    else this.#openCount -= 1;
    const position = cursor.isOpen ? cursor.progress : null;
    return { read, result, number, more: cursor.isOpen, position };
  }

  #drop(
    queue: RangeQueue | undefined,
    shouldDrop: (range: Pick<OpenRange, 'read'>) => boolean,
  ): WaitingRead[] {
    if (queue === undefined) return [];
    const open = queue.open.filter(shouldDrop);
    const waiting = queue.waiting.filter((read) => shouldDrop({ read }));
    if (open.length > 0) queue.open = queue.open.filter((range) => !open.includes(range));
    if (waiting.length > 0) queue.waiting = queue.waiting.filter((read) => !shouldDrop({ read }));
    for (const { cursor } of open) cursor.close();
    this.#openCount -= open.length;
    this.#forgetIfEmpty(queue);
    const dropped = [...open.map(({ read }) => read), ...waiting];
    for (const read of dropped) this.#readLimits.leave(read);
    return dropped;
  }

  #forgetIfEmpty({ connection, open, waiting }: RangeQueue): void {
    if (open.length === 0 && waiting.length === 0) this.#queues.delete(connection);
  }
}

/** The error of one range must not end those that share its slice. */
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

export function isRange(read: WaitingRead): read is WaitingRead & { readonly operation: Range } {
  return read.operation.kind === 'range';
}
