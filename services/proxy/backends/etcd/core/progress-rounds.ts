/**
 * Keeps the positions of idle watches up to date. Otherwise a watch would continue at another member from an old revision, which
 * may be compacted. By default, etcd reports the progress only every 10 minutes.
 */
import type { MemberWatch } from './member-watch.js';

/** The shortest time between two requests for the same watch. */
const ROUND_MS_MIN = 2_000;
/** Limits the load. With many watches, a round takes longer. */
const REQUESTS_PER_STEP = 20;

export class ProgressRounds {
  readonly #watches: ReadonlyMap<number, MemberWatch>;
  /** The ids of the watches that are left in this round. */
  #left: number[] = [];
  #beganAt = -Infinity;

  /** `watches`: those of one member. */
  constructor(watches: ReadonlyMap<number, MemberWatch>) {
    this.#watches = watches;
  }

  /** Asks for the progress of the next watches that are behind `revision`, the newest one of the member. */
  step(revision: number, nowMs: number): void {
    if (this.#left.length === 0 && nowMs - this.#beganAt >= ROUND_MS_MIN) {
      this.#left = [...this.#watches.keys()];
      this.#beganAt = nowMs;
    }
    for (const id of this.#left.splice(-REQUESTS_PER_STEP))
      this.#watches.get(id)?.catchUp(revision);
  }
}
