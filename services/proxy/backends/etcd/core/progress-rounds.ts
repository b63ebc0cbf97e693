/**
 * Asks a member of etcd for the progress of its idle watches, a few after each status poll. One pass over all watches
 * is a *round*.
 *
 * Without this, an idle watch would resume at another member from an old revision, which may be compacted. By default,
 * etcd reports the progress only every 10 minutes.
 */
import type { MemberWatch } from './member-watch.js';

/** The shortest time between two requests for the same watch. */
const ROUND_MS_MIN = 2_000;
/** This limits the load on the member. With many watches, a round takes longer. */
const REQUESTS_PER_STEP = 20;

export class ProgressRounds {
  readonly #watches: ReadonlyMap<number, MemberWatch>;
  /** The ids of the watches that are left in this round. */
  #remaining: number[] = [];
  #roundStartedAt = -Infinity;

  /** `watches` is the live map of one member's watches, by request id. */
  constructor(watches: ReadonlyMap<number, MemberWatch>) {
    this.#watches = watches;
  }

  /** Asks for the progress of the next watches that are behind `revision`, the newest one of the member. */
  step(revision: number, nowMs: number): void {
    if (this.#remaining.length === 0 && nowMs - this.#roundStartedAt >= ROUND_MS_MIN) {
      this.#remaining = [...this.#watches.keys()];
      this.#roundStartedAt = nowMs;
    }
    for (const id of this.#remaining.splice(-REQUESTS_PER_STEP))
      this.#watches.get(id)?.catchUp(revision);
  }
}
