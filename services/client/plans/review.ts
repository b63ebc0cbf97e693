/**
 * Decides which keys `undo --resume` and `undo --rollback` may write. Neither may undo what a program has done since
 * the plan was made. Comparing values is not enough for that:
 * 1. The plan creates `jobs/1`, and the answer is lost.
 * 2. A worker does the job, and deletes the key.
 * 3. The key is missing, as before the plan. A resume that only saw this would create the job again.
 *
 * A key that exists proves by its revision who wrote it last. For a missing key, only the history can tell.
 *
 * Two weaknesses remain. After a compaction, nothing shows that a program has created a key and deleted it again. And
 * the history does not name a transaction, so `#findRevision` recognizes one by its changes.
 */
import type { Journal } from './journal.js';

/** A key of the plan. A revision of 0 means that the key is missing. */
export interface KeyState {
  readonly key: string;
  readonly revisionBefore: number;
  readonly revisionNow: number;
  /** Whether the key is now as it was before the plan, as the plan wants it, or neither. */
  readonly value: 'before' | 'planned' | 'other';
}

export interface KeyChange {
  readonly key: string;
  readonly revision: number;
  readonly isDeletion: boolean;
  /** Whether the change leaves the key as the plan wants it. */
  readonly isPlanned: boolean;
}

/** The changes of the keys after the plan was made. Those of one key, and those of one revision, are in their order. */
export interface KeyHistory {
  readonly changes: Iterable<KeyChange>;
  /** False if the changes may have gaps, as after a compaction. */
  readonly isComplete: boolean;
}

/** What the operator's disk knows. */
export interface Records {
  readonly journal: Journal;
  /** The journals of earlier rollbacks of this plan. */
  readonly rollbacks: readonly Journal[];
  /** The revisions of later plans that were taken back, and of their rollbacks. No program has made these changes. */
  readonly takenBack: ReadonlySet<number>;
}

/** `done`: the key needs no write. `conflict`: it needs one, but that could undo the work of a program. */
export type Verdict = 'write' | 'done' | 'conflict';

/** Whether a verdict on this key can depend on its history. */
export const needsHistory = (journal: Journal, { key, revisionNow }: KeyState): boolean =>
  revisionNow === 0 || (journal.mayHaveWritten(key) && journal.written.get(key) !== revisionNow);

/** `position` orders the changes of one revision. */
type FirstChange = KeyChange & { readonly position: number };

export class Review {
  readonly #records: Records;
  readonly #hasWholeHistory: boolean;
  readonly #firstChanges = new Map<string, FirstChange>();
  /** The newest known change of each key, without those of `takenBack`. */
  readonly #lastRevisions = new Map<string, number>();
  /** `Journal.written`, and the unanswered transactions that the history shows. */
  readonly #written: Map<string, number>;

  /** `states` must have been read before the history. */
  constructor(records: Records, states: readonly KeyState[], history: KeyHistory) {
    this.#records = records;
    this.#hasWholeHistory = history.isComplete;
    for (const change of history.changes) this.#add(change);
    // A key that exists shows its last change, also after a compaction.
    for (const { key, revisionBefore, revisionNow: revision, value } of states) {
      if (revision > revisionBefore)
        this.#add({ key, revision, isDeletion: false, isPlanned: value === 'planned' });
    }

    this.#written = new Map(records.journal.written);
    for (const keys of records.journal.unanswered) {
      const revision = this.#findRevision(keys);
      if (revision !== null) for (const key of keys) this.#written.set(key, revision);
    }
  }

  /** May the plan still write this key? */
  resume({ key, revisionBefore, revisionNow, value }: KeyState): Verdict {
    if (value === 'planned' || this.#written.has(key)) return 'done';
    if (revisionNow !== revisionBefore || this.#firstChanges.has(key)) return 'conflict';
    return this.#mayHideWrite(this.#records.journal, key, revisionNow) ? 'conflict' : 'write';
  }

  /** May this key get back the value that it had before the plan? */
  rollback({ key, revisionNow, value }: KeyState): Verdict {
    if (value === 'before') return 'done';
    const written = this.#written.get(key);
    if (value === 'other' || written === undefined) return 'conflict';
    if ((this.#lastRevisions.get(key) ?? 0) > written) return 'conflict';
    const { rollbacks } = this.#records;
    const mayRepeat = rollbacks.some((journal) => this.#mayHideWrite(journal, key, revisionNow));
    return mayRepeat ? 'conflict' : 'write';
  }

  /** Whether this journal's plan may have created the key, and a program has deleted it without leaving a trace. */
  #mayHideWrite(journal: Journal, key: string, revisionNow: number): boolean {
    return revisionNow === 0 && !this.#hasWholeHistory && journal.mayHaveWritten(key);
  }

  #add(change: KeyChange): void {
    const { key, revision } = change;
    if (!this.#firstChanges.has(key))
      this.#firstChanges.set(key, { ...change, position: this.#firstChanges.size });
    if (!this.#records.takenBack.has(revision))
      this.#lastRevisions.set(key, Math.max(revision, this.#lastRevisions.get(key) ?? 0));
  }

  /**
   * Returns the revision that has made exactly the changes of this transaction, or null. One key proves nothing,
   * because a program may have made the same change. A program may also have deleted the same keys as a range. That
   * deletes them in ascending order, so a plan deletes them in descending order.
   */
  #findRevision(keys: readonly string[]): number | null {
    const changes = keys.flatMap((key) => this.#firstChanges.get(key) ?? []);
    const revision = changes[0]?.revision;
    if (revision === undefined || keys.length < 2 || changes.length < keys.length) return null;
    const positions = changes.filter((each) => each.isDeletion).map((each) => each.position);
    const isSame =
      changes.every((change) => change.isPlanned && change.revision === revision) &&
      positions.every((position, index) => position > (positions[index - 1] ?? -1));
    return isSame ? revision : null;
  }
}
