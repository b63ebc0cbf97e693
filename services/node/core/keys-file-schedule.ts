/** Decides when a node writes keys.txt, and how much of the disk it must leave free. Times are ms of a monotonic clock. */
import type { Store } from '../../../core/kv/index.js';

const MIB = 1024 * 1024;
/** From the start of one write to the start of the next. The other half of two seconds is for the write itself. */
const INTERVAL_MS = 1_000;
/** Up to this size of keys and values, the interval does not grow. */
const SMALL_BYTES = 5 * MIB;
/** Beyond that size. So a large store writes about 1 MiB for each second, however large it is. */
const MS_PER_MIB = 1_000;
const RETRY_MS = 10_000;
/** Enough for an election, and for the requests that have waited. */
const FAILOVER_MS = 500;

type Progress = Pick<Store, 'revision' | 'appliedIndex' | 'pairBytes'>;

export class KeysFileSchedule {
  readonly #recoveredIndex: number;
  /** The revision of the file; 0: it must be written, whatever it contains. */
  #revision = 0;
  #began = { at: -Infinity, bytes: 0 };
  #retryAt = -Infinity;
  #leader: number | null = null;
  #restsUntil = -Infinity;

  /** `recoveredIndex`: the commit index at the start. Before the node has applied it, the keys are those of the past. */
  constructor(recoveredIndex: number) {
    this.#recoveredIndex = recoveredIndex;
  }

  /** When the next write may begin; Infinity: there is nothing to write. */
  dueAt(store: Progress): number {
    if (store.revision === this.#revision) return Infinity;
    if (store.appliedIndex < this.#recoveredIndex) return Infinity;
    // The smaller size counts. Otherwise a store that grows fast would put its file off for ever.
    const bytes = Math.min(this.#began.bytes, store.pairBytes);
    const intervalMs = INTERVAL_MS + (Math.max(0, bytes - SMALL_BYTES) / MIB) * MS_PER_MIB;
    return Math.max(this.#began.at + intervalMs, this.#retryAt);
  }

  /** Until then no slice may be written. A vote reaches the disk in ten steps, and each of them would wait for one. */
  get restsUntil(): number {
    return this.#restsUntil;
  }

  /** `leader`: the one that the node knows now. */
  follow(leader: number | null, now: number): void {
    if (this.#leader !== null && leader !== this.#leader) this.#restsUntil = now + FAILOVER_MS;
    this.#leader = leader;
  }

  began(store: Progress, now: number): void {
    this.#revision = store.revision;
    this.#began = { at: now, bytes: store.pairBytes };
  }

  /** The file must be written even at the same revision: a snapshot replaced the store, or another program the file. */
  abandoned(): void {
    this.#revision = 0;
  }

  failed(now: number): void {
    this.#revision = 0;
    this.#retryAt = now + RETRY_MS;
  }

  /** The log found the disk full. The next write is due at once: it finds no room either, and so removes the file. */
  diskFull(): void {
    this.#revision = 0;
    this.#began = { at: -Infinity, bytes: 0 };
  }
}

/**
 * The spare bytes that the disk must have before the rest of keys.txt is written. The log is only shortened after a
 * snapshot, so the next snapshot and the log until then must still fit. Each is at most about as large as the state in
 * memory. `writtenBytes`: the part of the new file that is on disk.
 */
export function bytesNeeded(
  { memory, pairBytes }: Pick<Store, 'memory' | 'pairBytes'>,
  writtenBytes: number,
): number {
  return 2 * memory + Math.max(0, pairBytes - writtenBytes);
}
