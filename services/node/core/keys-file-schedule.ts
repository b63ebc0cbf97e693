/**
 * Decides when `KeysFile` writes keys.txt, a human-readable list of all keys, and how much of the disk it must leave
 * free. Each write replaces the whole file, and must not take disk time or space from the Raft log. All times are in ms
 * of a monotonic clock.
 */
import type { Store } from '../../../core/kv/index.js';

const MIB = 1024 * 1024;
/** The minimum time between the starts of two writes. */
const BASE_INTERVAL_MS = 1_000;
/** Up to this total size of keys and values (`pairBytes`), the interval does not grow. */
const SMALL_STORE_BYTES = 5 * MIB;
/** The interval grows by this much for each further MiB. So a large store writes about 1 MiB per second on average. */
const MS_PER_MIB = 1_000;
const RETRY_MS = 10_000;
/** Writing pauses this long when the leader is lost: enough for an election and the requests that waited. */
const FAILOVER_PAUSE_MS = 500;
/** No store has this revision, so it forces a write. */
const OUTDATED = 0;

type Progress = Pick<Store, 'revision' | 'appliedIndex' | 'pairBytes'>;

export class KeysFileSchedule {
  readonly #recoveredIndex: number;
  /** The revision that the file shows, or `OUTDATED`. */
  #fileRevision = OUTDATED;
  #lastWrite = { at: -Infinity, bytes: 0 };
  #retryAt = -Infinity;
  #leader: number | null = null;
  #pausedUntil = -Infinity;

  /** `recoveredIndex` is the commit index at the start. Until the node has applied it, the keys are outdated. */
  constructor(recoveredIndex: number) {
    this.#recoveredIndex = recoveredIndex;
  }

  /** Returns when the next write may begin, or Infinity if there is nothing to write. */
  dueAt(store: Progress): number {
    if (store.revision === this.#fileRevision) return Infinity;
    if (store.appliedIndex < this.#recoveredIndex) return Infinity;
    // With the current size alone, the interval of a fast-growing store could grow faster than time passes.
    const bytes = Math.min(this.#lastWrite.bytes, store.pairBytes);
    const intervalMs =
      BASE_INTERVAL_MS + (Math.max(0, bytes - SMALL_STORE_BYTES) / MIB) * MS_PER_MIB;
    return Math.max(this.#lastWrite.at + intervalMs, this.#retryAt);
  }

  /** keys.txt is not written before this time, because it would delay the disk writes of an election. */
  get pausedUntil(): number {
    return this.#pausedUntil;
  }

  /** Pauses the writing if the known leader has changed. Call it after each event. */
  trackLeader(leader: number | null, now: number): void {
    if (this.#leader !== null && leader !== this.#leader)
      this.#pausedUntil = now + FAILOVER_PAUSE_MS;
    this.#leader = leader;
  }

  onWriteBegun(store: Progress, now: number): void {
    this.#fileRevision = store.revision;
    this.#lastWrite = { at: now, bytes: store.pairBytes };
  }

  /** Forces a write, because a snapshot replaced the store, or another program changed the file. */
  invalidate(): void {
    this.#fileRevision = OUTDATED;
  }

  onWriteFailed(now: number): void {
    this.#fileRevision = OUTDATED;
    this.#retryAt = now + RETRY_MS;
  }

  /** Makes a write due at once when the disk is full. That write finds no room, and so removes the file. */
  diskFull(): void {
    this.#fileRevision = OUTDATED;
    this.#lastWrite = { at: -Infinity, bytes: 0 };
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
