/** What the storage has promised its user. It must hold after any power cut. */
import type { Entry, Vote } from '#core/raft/index.js';
import { entryText, type Outcome } from './recoveries.js';

export class Promises {
  /** Changes with each promise and each thing written. */
  version = 0;
  #isInitialised = false;
  /** The log as the user sees it; index 1 is at position 0. Null: an installed snapshot covers the entry. */
  #log: (string | null)[] = [];
  #durable = 0;
  #committed = 0;
  #votes: string[] = [];
  /** The position of the newest durable vote in `votes`. */
  #vote = 0;
  #asked = { submitted: false, durable: false };
  #snapshot = 0;
  /** The states that snapshots/ may contain, by index. */
  readonly #states = new Map<number, string>();
  /** A received snapshot that may be on disk before its event arrives. */
  #incoming = 0;
  /** All entries that were ever appended at an index, and may still be there. */
  readonly #written = new Map<number, Set<string>>();
  readonly #judged = new Map<Outcome, number>();

  get last(): number {
    return this.#log.length;
  }

  get durable(): number {
    return this.#durable;
  }

  /** The content of a new directory. */
  initialised(vote: Vote): void {
    this.#votes = [JSON.stringify(vote)];
    this.#isInitialised = true;
    this.version++;
  }

  appended(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const text = entryText(entry);
      const texts = this.#written.get(entry.index) ?? new Set();
      this.#written.set(entry.index, texts.add(text));
      this.#log.push(text);
    }
    this.version++;
  }

  truncated(from: number): void {
    this.#log.length = Math.min(this.#log.length, from - 1);
    this.#durable = Math.min(this.#durable, from - 1);
    this.version++;
  }

  logDurable(index: number): void {
    this.#durable = index;
    this.version++;
  }

  committed(index: number): void {
    this.#committed = Math.max(this.#committed, index);
    this.version++;
  }

  voteSaved(vote: Vote): void {
    this.#votes.push(JSON.stringify(vote));
    this.version++;
  }

  voteDurable(vote: Vote): void {
    this.#vote = Math.max(this.#vote, this.#votes.lastIndexOf(JSON.stringify(vote)));
    this.version++;
  }

  asked(step: 'submitted' | 'durable'): void {
    this.#asked[step] = true;
    this.version++;
  }

  snapshotBegun(index: number, state: string): void {
    this.#states.set(index, state);
    this.version++;
  }

  snapshotSaved(index: number): void {
    this.#snapshot = index;
    this.version++;
  }

  /** The storage has got all bytes of a received snapshot. */
  snapshotReceived(index: number, state: string): void {
    this.#states.set(index, state);
    this.#incoming = index;
    this.version++;
  }

  snapshotInstalled(index: number): void {
    this.#snapshot = index;
    this.#incoming = 0;
    this.#log = Array<null>(index).fill(null);
    this.#durable = index;
    this.#committed = Math.max(this.#committed, index);
    // The old entries after it must never return.
    for (const at of this.#written.keys()) if (at > index) this.#written.delete(at);
    this.version++;
  }

  snapshotRejected(): void {
    this.#incoming = 0;
    this.version++;
  }

  /** The node has continued from this state, so it is the promised one now. */
  resumed(outcome: Outcome): void {
    this.#log.length = Math.min(this.#log.length, outcome.base);
    while (this.#log.length < outcome.base) this.#log.push(null);
    for (const text of outcome.entries) this.#log.push(text);
    this.#durable = this.#log.length;
    this.#committed = outcome.committed;
    this.#votes = [outcome.vote];
    this.#vote = 0;
    this.#asked = { submitted: outcome.askedToLead, durable: outcome.askedToLead };
    this.#snapshot = outcome.snapshot;
    this.#incoming = 0;
    this.version++;
  }

  /** Describes a broken promise; null if all hold. */
  broken(outcome: Outcome): string | null {
    if (this.#judged.get(outcome) === this.version) return null;
    const fault = this.#faultOf(outcome);
    if (fault === null) this.#judged.set(outcome, this.version);
    return fault;
  }

  #faultOf(outcome: Outcome): string | null {
    if (outcome.kind === 'refused') return `the start is refused: ${outcome.message}`;
    if (outcome.kind === 'blank') return this.#isInitialised ? 'the directory is blank' : null;
    return (
      this.#faultOfVote(outcome) ??
      this.#faultOfSnapshot(outcome) ??
      this.#faultOfEntries(outcome) ??
      (outcome.committed > Math.max(this.#committed, outcome.snapshot)
        ? `entries up to ${outcome.committed} count as committed, and only ${this.#committed} were`
        : null)
    );
  }

  #faultOfVote({ vote, askedToLead }: Outcome): string | null {
    const isBefore = !this.#isInitialised && this.#votes.length === 0;
    const place = this.#votes.lastIndexOf(vote);
    if (place < this.#vote && !isBefore) {
      return `the vote is ${vote}, and ${this.#votes[this.#vote] ?? 'none'} was durable`;
    }
    if (askedToLead && !this.#asked.submitted) return 'the node asked to lead, and never did so';
    if (!askedToLead && this.#asked.durable) return 'the node has forgotten that it asked to lead';
    return null;
  }

  #faultOfSnapshot({ snapshot, state, base }: Outcome): string | null {
    if (snapshot < this.#snapshot) {
      return `the snapshot is of ${snapshot}, and one of ${this.#snapshot} was durable`;
    }
    if (base > snapshot) return `the log begins behind ${base}, the snapshot is ${snapshot}`;
    if (snapshot > 0 && this.#states.get(snapshot) !== state) {
      return `the state of ${snapshot} is not what was written`;
    }
    return null;
  }

  #faultOfEntries({ base, entries, snapshot }: Outcome): string | null {
    for (const [at, text] of entries.entries()) {
      const index = base + 1 + at;
      if (this.#written.get(index)?.has(text) !== true) return `entry ${index} was never written`;
      if (index > this.#durable) continue;
      const expected = this.#log[index - 1];
      if (expected !== null && expected !== text) return `entry ${index} is not the durable one`;
    }
    const last = base + entries.length;
    const isReplaced = snapshot === this.#incoming && base === snapshot && entries.length === 0;
    if (last >= this.#durable || isReplaced) return null;
    return `the log ends at ${last}, and entries up to ${this.#durable} were durable`;
  }
}
