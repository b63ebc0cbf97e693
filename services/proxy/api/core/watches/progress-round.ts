/**
 * Finds one revision that all watches of a stream have reached, and that none has passed. A client continues each watch after the
 * progress of its stream. So a lower one would repeat events, and a higher one would lose some.
 *
 * The watches may be at different nodes. First each must report, and catch up with the cluster. Then the stream holds newer events
 * back until the slowest watch is as far as the fastest.
 */
import type { ServedWatch } from './served-watch.js';

/** How long a node that is behind gets before it is asked again. */
const ASK_AGAIN_MS = 20;

export class ProgressRound {
  /** The round ends at this time, with a result or without. */
  readonly endsAt: number;
  /** Events after this revision must wait. Infinity: it is not chosen yet. */
  limit = Infinity;
  readonly #ask: (watch: ServedWatch) => void;
  /** Each watch must reach this revision. */
  #goal: number;
  /** Those that have not reported the goal yet. */
  readonly #behind: Set<ServedWatch>;
  /** Those of them that have reported less since they were asked. */
  readonly #toAsk = new Set<ServedWatch>();
  #askAt = Infinity;

  /** Asks all watches at once. `newest`: the newest revision that the client can know. */
  constructor(
    watches: Iterable<ServedWatch>,
    newest: number,
    endsAt: number,
    ask: (watch: ServedWatch) => void,
  ) {
    this.endsAt = endsAt;
    this.#ask = ask;
    this.#goal = newest;
    this.#behind = new Set(watches);
    for (const watch of this.#behind) ask(watch);
  }

  get deadline(): number {
    return Math.min(this.endsAt, this.#askAt);
  }

  /** Whether all watches have reached the goal. */
  get isReached(): boolean {
    return this.#behind.size === 0;
  }

  /** The watch has got a message. */
  heard(watch: ServedWatch, now: number): void {
    if (watch.revision >= this.#goal) this.forget(watch);
    else if (this.#behind.has(watch)) {
      this.#toAsk.add(watch);
      this.#askAt = Math.min(this.#askAt, now + ASK_AGAIN_MS);
    }
  }

  /** The watch has been created meanwhile. It may be ahead of the limit, so that must be chosen again. */
  add(watch: ServedWatch): void {
    this.limit = Infinity;
    if (watch.revision >= this.#goal) return;
    this.#behind.add(watch);
    this.#ask(watch);
  }

  forget(watch: ServedWatch): void {
    this.#behind.delete(watch);
    this.#toAsk.delete(watch);
  }

  /** Sets the limit to the revision of the fastest watch, and at least to `floor`. Call it when the goal is reached. */
  chooseLimit(watches: readonly ServedWatch[], floor: number): void {
    this.limit = watches.reduce((most, { revision }) => Math.max(most, revision), floor);
    this.#goal = this.limit;
    for (const watch of watches) {
      if (watch.revision >= this.limit) continue;
      this.#behind.add(watch);
      this.#ask(watch);
    }
  }

  tick(now: number): void {
    if (now < this.#askAt) return;
    this.#askAt = Infinity;
    for (const watch of this.#toAsk) this.#ask(watch);
    this.#toAsk.clear();
  }
}
