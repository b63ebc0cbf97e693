/**
 * When each revision was written, and by whom. The leader writes its clock into each entry, so all replicas have the
 * same timeline. Times are only for people: no write, lease or election reads them.
 *
 * A clock may be wrong, so the stamps keep what the leaders wrote, and readers get corrected times. A corrected time is
 * the highest time so far, without times that are ahead of the newest stamp. Corrected times never decrease from one
 * revision to the next. See docs/decisions.md#history.
 */
import { binarySearch } from '../../collections/binary-search.js';
import { Column } from './column.js';
import { check, checkEqual, checkSameMembers } from '../../invariants/checks.js';

/** A stamp applies from its revision up to the next stamp. `timeMs` counts from 1970. */
export interface Stamp {
  readonly revision: number;
  readonly timeMs: number;
  readonly user?: string | undefined;
}

const BYTES_OF_STAMP = 24;
/** If a clock goes back by at most this, the time stands still until the clock has caught up. */
const SKEW_MS_MAX = 5_000;

export class Timeline {
  /** The three columns have one element for each stamp. */
  readonly #revisions = new Column();
  readonly #times = new Column();
  readonly #userIds = new Column();
  /** Each name is stored once, and stays until the state is loaded again. */
  readonly #users: (string | undefined)[] = [undefined];
  readonly #idsByUser = new Map<string, number>();
  /** The indexes after `#first` at which the clock went back. Between these indexes, the times are sorted. */
  #stepsBack: number[] = [];
  /** The index of the oldest stamp that is not compacted. */
  #first = 0;
  /** The index of the oldest stamp in memory. */
  #firstHeld = 0;
  /** The newest stamp, with which each write is compared. */
  #lastMs = -1;
  #lastUserId = 0;

  /** The memory of the stamps that are not compacted. */
  get bytes(): number {
    return (this.#times.length - this.#first) * BYTES_OF_STAMP;
  }

  /** Records a revision, which must be higher than all earlier ones. */
  add(revision: number, clockMs: number, user?: string): void {
    const lastMs = this.#lastMs;
    const timeMs = clockMs < lastMs - SKEW_MS_MAX ? clockMs : Math.max(clockMs, lastMs);
    const userId = user === undefined ? 0 : (this.#idsByUser.get(user) ?? this.#addUser(user));
    if (timeMs === lastMs && userId === this.#lastUserId) return;
    if (timeMs < lastMs) this.#stepsBack.push(this.#times.length);
    this.#lastMs = timeMs;
    this.#lastUserId = userId;
    this.#revisions.push(revision);
    this.#times.push(timeMs);
    this.#userIds.push(userId);
  }

  #addUser(user: string): number {
    // A substring would keep the text of its whole entry in memory.
    const copy = user.split('').join('');
    this.#idsByUser.set(copy, this.#users.length);
    return this.#users.push(copy) - 1;
  }

  /** Returns the corrected time of a revision in the history, or 0 if that time is unknown. */
  timeOf(revision: number): number {
    return this.#correctedTime(this.#indexOf(revision));
  }

  userOf(revision: number): string | undefined {
    const index = this.#indexOf(revision);
    return index < this.#first ? undefined : this.#users[this.#userIds.get(index)];
  }

  /** Returns the first revision with a later time, or Infinity if there is none. */
  firstRevisionAfter(timeMs: number): number {
    const { length } = this.#times;
    const index = binarySearch(this.#first, length, (at) => this.#correctedTime(at) > timeMs);
    return index < length ? this.#revisions.get(index) : Infinity;
  }

  #correctedTime(index: number): number {
    const times = this.#times;
    const isAhead = (at: number): boolean => times.get(at) > this.#lastMs;
    let highestMs = 0;
    let start = this.#first;
    for (const end of [...this.#stepsBack.filter((step) => step <= index), index + 1]) {
      const last = binarySearch(start, end, isAhead) - 1;
      if (last >= start) highestMs = Math.max(highestMs, times.get(last));
      start = end;
    }
    return highestMs;
  }

  /** Returns `from - 1` if the revision is older than the stamp at `from`. */
  #indexOf(revision: number, from = this.#first): number {
    const revisions = this.#revisions;
    return binarySearch(from, revisions.length, (at) => revisions.get(at) > revision) - 1;
  }

  compact(revision: number): void {
    this.#first = Math.max(this.#first, this.#indexOf(revision));
    this.#stepsBack = this.#stepsBack.filter((step) => step > this.#first);
  }

  /** Frees the stamps before the stamp of this revision, which must be compacted. */
  freeBefore(revision: number): void {
    this.#firstHeld = Math.max(this.#firstHeld, this.#indexOf(revision, this.#firstHeld));
    for (const column of [this.#revisions, this.#times, this.#userIds])
      column.dropBefore(this.#firstHeld);
  }

  /** Returns the stamps of this moment, for a snapshot. The stamps must not be freed while the snapshot reads them. */
  view(): Iterable<Stamp> {
    return this.#read(this.#first, this.#times.length);
  }

  *#read(start: number, end: number): Generator<Stamp> {
    for (let at = start; at < end; at++) {
      const user = this.#users[this.#userIds.get(at)];
      yield { revision: this.#revisions.get(at), timeMs: this.#times.get(at), user };
    }
  }

  checkInvariants(): void {
    const { length } = this.#times;
    check('only compacted stamps are freed', this.#firstHeld <= this.#first);
    checkEqual(
      'each user of the timeline has one id',
      this.#idsByUser.size,
      this.#users.length - 1,
    );
    if (length === 0) return;

    const stepsBack: number[] = [];
    for (let at = this.#first + 1; at < length; at++) {
      check('the stamps are in order', this.#revisions.get(at - 1) < this.#revisions.get(at));
      if (this.#times.get(at) < this.#times.get(at - 1)) stepsBack.push(at);
    }
    checkSameMembers('the timeline knows where the clock went back', this.#stepsBack, stepsBack);
    checkEqual(
      'the last time is that of the newest stamp',
      this.#lastMs,
      this.#times.get(length - 1),
    );
    checkEqual(
      'the last user is that of the newest stamp',
      this.#lastUserId,
      this.#userIds.get(length - 1),
    );
  }
}
