/** Knows which revisions are younger than a period. At first, all are. */

/** How many times in its period it notes the newest revision. */
const MARKS = 10;

export class RecentRevisions {
  readonly #periodMs: number;
  /** The newest revision at some times, the oldest first. */
  readonly #marks: { readonly at: number; readonly revision: number }[] = [];

  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  /** A revision that was the newest one at least a period ago; 0 if none is known. `revision`: the newest one now. */
  before(revision: number, now: number): number {
    if (this.#periodMs === 0) return revision;
    const last = this.#marks.at(-1);
    if (last === undefined || now >= last.at + this.#periodMs / MARKS) {
      this.#marks.push({ at: now, revision });
    }
    const start = now - this.#periodMs;
    while ((this.#marks[1]?.at ?? Infinity) <= start) this.#marks.shift();
    const [oldest] = this.#marks;
    return oldest !== undefined && oldest.at <= start ? oldest.revision : 0;
  }
}
