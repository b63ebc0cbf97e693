/** The disk of a node, as the core sees it. A crash loses all unfinished writes. */
import type { SnapshotMeta, Effect, Entry, RaftStart, Vote } from '../index.js';
import { logIndex, term } from '../index.js';
import { at, members, reportOf, startOf } from './solo.js';
import type { RaftEvent } from '../index.js';

export class TestDisk {
  vote: Vote = { term: term(0), votedFor: null };
  base = at(0, 0);
  entries: Entry[] = [];
  snapshot: SnapshotMeta | null = null;

  /** Executes a write, and returns the event that reports it. */
  write(effect: Effect): RaftEvent | null {
    if (effect.type === 'persist-vote') this.vote = effect.vote;
    if (effect.type === 'truncate-log') this.entries.length = effect.from - this.base.index - 1;
    if (effect.type === 'append-log') this.append(effect.entries);
    return reportOf(effect);
  }

  private append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index !== this.lastIndex + 1) {
        throw new Error(`entry ${String(entry.index)} written behind ${String(this.lastIndex)}`);
      }
      this.entries.push(entry);
    }
  }

  get lastIndex(): number {
    return this.base.index + this.entries.length;
  }

  termAt(index: number): number | null {
    if (index === this.base.index) return this.base.term;
    return this.entries[index - this.base.index - 1]?.term ?? null;
  }

  /** Saves a snapshot, and removes the entries up to `keepAfter`. */
  save(snapshot: SnapshotMeta, keepAfter: number): void {
    this.snapshot = snapshot;
    const of = this.termAt(keepAfter);
    if (of === null || keepAfter <= this.base.index) return;
    this.entries.splice(0, keepAfter - this.base.index);
    this.base = at(keepAfter, of);
  }

  /** Installs a snapshot. The log starts again after it. */
  install(snapshot: SnapshotMeta): void {
    this.snapshot = snapshot;
    this.base = at(snapshot.index, snapshot.term);
    this.entries = [];
  }

  recover(first = members([1, 2, 3])): RaftStart {
    const { vote, base, snapshot } = this;
    return startOf({
      vote,
      base,
      snapshot,
      entries: this.entries.slice(),
      commitIndex: logIndex(snapshot?.index ?? base.index),
      membership: snapshot?.membership ?? first,
    });
  }
}
