/**
 * Decides when `KeysFile` writes keys.txt, a human-readable list of all keys, and how much of the disk must stay free.
 * Each write replaces the whole file, so a budget of bytes limits the writes, even if the file becomes outdated. All
 * times are in ms of a monotonic clock.
 */
import type { Store } from '#core/kv/index.js';
import { WriteBudget } from '#core/storage/index.js';

const KIB = 1024;
const MIB = 1024 * KIB;
/**
 * This rate is 1.4 GB a day, and keeps a file of 16 KiB fresh under steady writes. The savings pay for several quick
 * changes to a file of some MiB. A node starts with smaller savings, so that frequent restarts do not write much.
 */
const BUDGET = { bytesPerSecond: 16 * KIB, initialBytes: 8 * MIB, savedBytesMax: 32 * MIB };
/** The minimum time between the starts of two writes. */
const INTERVAL_MS_MIN = 1_000;
/**
 * A slice of the listing takes about 1 ms, even if the slice only skips deleted keys, which cost no bytes. So the
 * interval grows with the slices, and the file gets about a twentieth of a processor.
 */
const INTERVAL_MS_PER_SLICE = 20;
/** If a change must wait longer than this, the file is marked as outdated. */
const UNMARKED_MS_MAX = 2_000;
/** Each line has ` = ` and a line feed. */
const SEPARATOR_BYTES = 4;
/** A byte of binary data takes four bytes in the file. */
const ESCAPE_FACTOR_MAX = 4;
/** The pause after a failure, and between two checks of an outdated file and of the room for it. */
const RETRY_MS = 10_000;
/** Writing pauses this long when the leader is lost: enough for an election and the requests that waited. */
const FAILOVER_PAUSE_MS = 500;
/** No store has this revision, so it forces a write. */
const OUTDATED = 0;

type Progress = Pick<Store, 'revision' | 'appliedIndex' | 'pairBytes' | 'keyCount'>;

export class KeysFileSchedule {
  readonly #recoveredIndex: number;
  readonly #budget: WriteBudget;
  /** The revision that the file shows, or `OUTDATED`. */
  #fileRevision = OUTDATED;
  #lastWriteAt = -Infinity;
  #intervalMs = INTERVAL_MS_MIN;
  #markAt = -Infinity;
  #retryAt = -Infinity;
  #leader: number | null = null;
  #pausedUntil = -Infinity;

  /**
   * `recoveredIndex` is the commit index at the start. Until the node has applied that index, the keys are outdated.
   */
  constructor(recoveredIndex: number, now: number) {
    this.#budget = new WriteBudget(BUDGET, now);
    this.#recoveredIndex = recoveredIndex;
  }

  /**
   * Returns what to do with the file now: to write it, to mark it as outdated, or nothing.
   * The caller must then do that.
   */
  poll(store: Progress, now: number): 'write' | 'mark' | null {
    if (store.revision === this.#fileRevision || now < this.#retryAt) return null;
    if (store.appliedIndex < this.#recoveredIndex) return null;
    const waitMs = this.#writableAt(store) - now;
    if (waitMs <= 0) {
      this.#fileRevision = store.revision;
      this.#lastWriteAt = now;
      this.#markAt = -Infinity;
      return 'write';
    }
    if (waitMs <= UNMARKED_MS_MAX || now < this.#markAt) return null;
    this.#markAt = now + RETRY_MS;
    return 'mark';
  }

  /** keys.txt is not written before this time, because the write would delay the disk writes of an election. */
  get pausedUntil(): number {
    return this.#pausedUntil;
  }

  /** Pauses the writing if the known leader has changed. Call it after each event. */
  trackLeader(leader: number | null, now: number): void {
    if (this.#leader !== null && leader !== this.#leader)
      this.#pausedUntil = now + FAILOVER_PAUSE_MS;
    this.#leader = leader;
  }

  /**
   * Call it after each write, also after an incomplete write. `slices` is the number of slices of the listing that were
   * read.
   */
  onWritten(bytes: number, slices: number, now: number): void {
    this.#budget.spend(bytes, now);
    this.#intervalMs = Math.max(INTERVAL_MS_MIN, slices * INTERVAL_MS_PER_SLICE);
  }

  /** Call it when a snapshot has replaced the store, another program has changed the file, or the disk is full. */
  invalidate(): void {
    this.#fileRevision = OUTDATED;
    this.#markAt = -Infinity;
  }

  onWriteFailed(now: number): void {
    this.#fileRevision = OUTDATED;
    this.#retryAt = now + RETRY_MS;
  }

  #writableAt({ pairBytes, keyCount }: Progress): number {
    const bytes = pairBytes + keyCount * SEPARATOR_BYTES;
    const affordableAt = this.#budget.availableAt(bytes);
    if (this.#lastWriteAt === -Infinity) return affordableAt;
    // Escapes may have made the last file larger than expected. A store that has shrunk since does
    // not wait for that debt.
    const paidAt = this.#lastWriteAt + this.#budget.msToEarn(bytes * ESCAPE_FACTOR_MAX);
    return Math.max(this.#lastWriteAt + this.#intervalMs, Math.min(affordableAt, paidAt));
  }
}

/**
 * Returns the free bytes that the disk must have before the rest of keys.txt is written. The log is only shortened
 * after a snapshot, so the next snapshot and the log until then must still fit. Each is at most about as large as the
 * state in memory, hence the factor 2. `writtenBytes` is the part of the new file that is on disk.
 */
export function bytesNeeded(
  { memory, pairBytes }: Pick<Store, 'memory' | 'pairBytes'>,
  writtenBytes: number,
): number {
  return 2 * memory + Math.max(0, pairBytes - writtenBytes);
}
