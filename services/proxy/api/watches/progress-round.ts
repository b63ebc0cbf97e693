/**
 * Finds one revision that all watches of a stream have reached, and that none has passed. `WatchProgress` starts such a
 * *round* when a client asks for the progress of its stream. The client will resume every watch after that revision, so
 * a lower revision would repeat events, and a higher revision would lose events.
 *
 * The watches may be at different nodes. First each watch must catch up with the cluster. Then the stream holds newer
 * events back until the slowest watch is as far as the fastest. Times are in milliseconds.
 */
import { check } from '#core/invariants/checks.js';
import type { ServedWatch } from './served-watch.js';

/** A watch that is still behind is asked for its progress again after this time. */
const RETRY_MS = 20;

export class ProgressRound {
  /** The round ends at this time, with a result or without. */
  readonly endsAt: number;
  /** Events after this revision must wait. It is Infinity until `chooseLimit`. */
  limit = Infinity;
  readonly #requestProgress: (watch: ServedWatch) => void;
  #targetRevision: number;
  /** The watches that have not reported the target revision yet. */
  readonly #behind: Set<ServedWatch>;
  /** The watches that have answered with a lower revision, and must be asked again. */
  readonly #toRetry = new Set<ServedWatch>();
  #retryAt = Infinity;

  /** Asks all watches for their progress. `newestRevision` is the newest revision that the client can know. */
  constructor(
    watches: Iterable<ServedWatch>,
    newestRevision: number,
    endsAt: number,
    requestProgress: (watch: ServedWatch) => void,
  ) {
    this.endsAt = endsAt;
    this.#requestProgress = requestProgress;
    this.#targetRevision = newestRevision;
    this.#behind = new Set(watches);
    for (const watch of this.#behind) requestProgress(watch);
  }

  get deadline(): number {
    return Math.min(this.endsAt, this.#retryAt);
  }

  /** Whether all watches have reached the target: first the cluster's revision, and later `limit`. */
  get isReached(): boolean {
    return this.#behind.size === 0;
  }

  recordUpdate(watch: ServedWatch, now: number): void {
    if (watch.revision >= this.#targetRevision) this.forget(watch);
    else if (this.#behind.has(watch)) {
      this.#toRetry.add(watch);
      this.#retryAt = Math.min(this.#retryAt, now + RETRY_MS);
    }
  }

  /** Adds a watch that was created during the round. The watch may be past `limit`, so the limit is reset. */
  add(watch: ServedWatch): void {
    this.limit = Infinity;
    if (watch.revision >= this.#targetRevision) return;
    this.#behind.add(watch);
    this.#requestProgress(watch);
  }

  forget(watch: ServedWatch): void {
    this.#behind.delete(watch);
    this.#toRetry.delete(watch);
  }

  /** Starts the second phase: the fastest watch's revision, or `floor` if higher, becomes limit and target. */
  chooseLimit(watches: readonly ServedWatch[], floor: number): void {
    this.limit = watches.reduce((highest, { revision }) => Math.max(highest, revision), floor);
    this.#targetRevision = this.limit;
    for (const watch of watches) {
      if (watch.revision >= this.limit) continue;
      this.#behind.add(watch);
      this.#requestProgress(watch);
    }
  }

  tick(now: number): void {
    if (now < this.#retryAt) return;
    this.#retryAt = Infinity;
    for (const watch of this.#toRetry) this.#requestProgress(watch);
    this.#toRetry.clear();
  }

  checkInvariants(watches: ReadonlyMap<unknown, ServedWatch>): void {
    for (const watch of this.#behind)
      check('a round waits only for open watches', watches.get(watch.id) === watch);
    for (const watch of this.#toRetry)
      check('a round asks a slow watch again', this.#behind.has(watch) && this.#retryAt < Infinity);
  }
}
