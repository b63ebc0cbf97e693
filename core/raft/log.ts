/**
 * Raft's log as it is in memory: the newest entries, how far they are durable, and the memberships in them. The
 * algorithm reads only this copy, so it never waits for the disk. `core/storage` keeps the files.
 */
import type {
  Entry,
  EntryBody,
  EntrySource,
  LogIndex,
  LogPosition,
  Membership,
  RecoveredEntry,
  Term,
} from './types.js';
import { logIndex } from './types.js';
import { check, checkEqual, checkSameMembers } from '../invariants/checks.js';

/** The log as plain data. The getters of `RaftLog` describe the fields. */
export interface LogState {
  readonly base: LogPosition;
  readonly entries: readonly RecoveredEntry[];
  readonly durableIndex: LogIndex;
}

/** A membership, and the index of the entry that contains it. The membership applies from that entry on. */
export interface IndexedMembership {
  readonly index: LogIndex;
  readonly membership: Membership;
}

/** Estimates for the parts of an encoded entry, in bytes. */
const ENVELOPE_BYTES = 64;
const MEMBERSHIP_BYTES = 128;
const MEMBER_BYTES = 12;

/** Makes the body of a command whose text has this many bytes of UTF-8. */
export function commandBody(text: string, bytes: number): EntryBody {
  return bytes === text.length ? { kind: 'command', text } : { kind: 'command', text, bytes };
}

/** The size of a command's text in bytes of UTF-8, or 0 for another entry. It reads nothing from the disk. */
export function commandBytes(body: EntryBody): number {
  return body.kind === 'command' ? (body.bytes ?? body.text.length) : 0;
}

/**
 * The approximate size of an entry in a message, in bytes. This size counts towards the limits for batches and for the
 * uncommitted part of the log.
 */
export function entryBytes(entry: Entry): number {
  const { body } = entry;
  if (body.kind === 'command') return ENVELOPE_BYTES + commandBytes(body);
  if (body.kind === 'membership') {
    return (
      MEMBERSHIP_BYTES +
      (body.text?.length ?? 0) +
      MEMBER_BYTES * (body.membership.voters.length + body.membership.learners.length)
    );
  }
  return ENVELOPE_BYTES;
}

/**
 * The entries after `base`, in memory. Indexes are contiguous, and terms never decrease.
 * Invariant: base.index <= durableIndex <= lastIndex.
 */
export class RaftLog {
  #base: LogPosition;
  /** An entry that was released (see `release`) or omitted by recovery is represented by its source. */
  readonly #entries: (Entry | EntrySource)[] = [];
  /** These two follow from `#base` and `#entries`. They are stored because every step of Raft reads them. */
  #lastIndex: LogIndex;
  #lastTerm: Term;
  #durableIndex: LogIndex;
  #memberships: readonly IndexedMembership[];

  constructor(state: LogState, memberships: readonly IndexedMembership[]) {
    this.#base = state.base;
    this.#durableIndex = state.durableIndex;
    this.#memberships = memberships;

    for (const entry of state.entries) {
      // Recovery omits commands of a long log. If entry 9 follows entry 5, its source stands for the entries 6 to 8.
      const { index, omittedBefore } = entry;
      if (omittedBefore !== undefined) {
        const countBefore = index - this.firstIndex;
        while (this.#entries.length < countBefore) this.#entries.push(omittedBefore);
      }
      this.#entries.push(entry);
    }

    this.#lastIndex = logIndex(this.#base.index + this.#entries.length);
    this.#lastTerm = this.#entries.at(-1)?.term ?? this.#base.term;
  }

  dump(): LogState {
    const { base, durableIndex } = this;
    return { base, entries: this.between(base.index, this.#lastIndex), durableIndex };
  }

  /** The position before the first entry in memory: (0, 0), or a position that a snapshot covers. */
  get base(): LogPosition {
    return this.#base;
  }

  get firstIndex(): LogIndex {
    return logIndex(this.#base.index + 1);
  }

  /** The position of the last entry, or `base` if no entry is in memory. */
  get last(): LogPosition {
    return { index: this.#lastIndex, term: this.#lastTerm };
  }

  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }

  get lastTerm(): Term {
    return this.#lastTerm;
  }

  /** Entries up to here are on this node's disk. */
  get durableIndex(): LogIndex {
    return this.#durableIndex;
  }

  /** The memberships in the log, ordered by index; never empty. */
  get memberships(): readonly IndexedMembership[] {
    return this.#memberships;
  }

  /** The newest membership. It applies even before it is committed. */
  get membership(): Membership {
    return newestMembership(this.#memberships).membership;
  }

  /** The index of the entry that contains `membership`. */
  get membershipIndex(): LogIndex {
    return newestMembership(this.#memberships).index;
  }

  /**
   * The membership that applies at the entry `index`. For an index before all known memberships, the oldest is
   * returned.
   */
  membershipAt(index: number): IndexedMembership {
    let at = this.#memberships.length - 1;
    while (at > 0 && (this.#memberships[at]?.index ?? 0) > index) at -= 1;
    return this.#memberships[at] ?? newestMembership(this.#memberships);
  }

  /** Returns the term of an entry, or null if the entry was compacted or does not exist yet. */
  termAt(index: LogIndex): Term | null {
    if (index === this.#base.index) return this.#base.term;
    return this.#entries[index - this.#base.index - 1]?.term ?? null;
  }

  /** The entries after `after`, up to and including `upTo`. Throws a RangeError if they are not in memory. */
  between(after: LogIndex, upTo: LogIndex): Entry[] {
    if (after < this.#base.index || upTo > this.#lastIndex) {
      throw new RangeError(
        `entries ${after + 1} to ${upTo} are not in memory, ` +
          `which holds ${this.firstIndex} to ${this.#lastIndex}`,
      );
    }
    const entries: Entry[] = [];
    for (let index = after + 1; index <= upTo; index++) entries.push(this.#getEntry(index));
    return entries;
  }

  /** The entry must be in memory. */
  #getEntry(index: number): Entry {
    const stored = this.#entries[index - this.#base.index - 1] as Entry | EntrySource;
    return 'body' in stored ? stored : stored.entryAt(logIndex(index));
  }

  /** The entries from `from` on, up to `maxBytes` in total, but at least one entry if the log has any from there. */
  batch(from: LogIndex, maxBytes: number): readonly Entry[] {
    const batch: Entry[] = [];
    let bytes = 0;
    for (let index: number = from; index <= this.#lastIndex; index++) {
      const entry = this.#getEntry(index);
      bytes += entryBytes(entry);
      if (bytes > maxBytes && index > from) break;
      batch.push(entry);
    }
    return batch;
  }

  bytesBetween(after: LogIndex, upTo: LogIndex): number {
    let bytes = 0;
    const last = Math.min(upTo, this.#lastIndex);
    for (let index = Math.max(after, this.#base.index) + 1; index <= last; index++) {
      bytes += entryBytes(this.#getEntry(index));
    }
    return bytes;
  }

  /**
   * The newest position at or before `index` whose term is at most `term`. If a peer's log has `term` at `index`, the
   * two logs cannot agree between this position and `index`. The result is never before `base`: everything up to `base`
   * is committed, so every leader has those entries.
   */
  newestAtMost(index: LogIndex, term: Term): LogPosition {
    // Terms never decrease along the log, so a binary search works.
    let low = 0;
    let high = Math.min(index, this.#lastIndex) - this.#base.index;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      const entry = this.#entries[middle - 1];
      if (entry !== undefined && entry.term <= term) low = middle;
      else high = middle - 1;
    }
    const entry = this.#entries[low - 1];
    if (entry === undefined) return this.#base;
    return { index: logIndex(this.#base.index + low), term: entry.term };
  }

  /** Appends entries, which must continue the log. Returns true if one of them changes the membership. */
  append(entries: readonly Entry[]): boolean {
    const before = this.#memberships;
    for (const entry of entries) {
      this.#entries.push(entry);
      const { index, body } = entry;
      this.#lastIndex = index;
      this.#lastTerm = entry.term;
      if (body.kind !== 'membership') continue;
      this.#memberships = [...this.#memberships, { index, membership: body.membership }];
    }
    return this.#memberships !== before;
  }

  /**
   * Removes the entries from `from` on. They must not be committed. Their memberships still apply until the caller also
   * calls `undoMemberships`.
   */
  truncateFrom(from: LogIndex): void {
    this.#entries.length = from - this.#base.index - 1;
    this.#lastIndex = logIndex(from - 1);
    this.#lastTerm = this.#entries.at(-1)?.term ?? this.#base.term;
    if (this.#durableIndex >= from) this.#durableIndex = logIndex(from - 1);
  }

  /**
   * Completes `truncateFrom`: removes the memberships from `from` on, so that the previous membership applies again.
   * Returns true if a membership was removed. This is a separate step because the simulator switches it off, to prove
   * that it finds the resulting bug (`revertsTruncatedMembership` in rules.ts).
   */
  undoMemberships(from: LogIndex): boolean {
    const remaining = this.#memberships.filter(({ index }, at) => at === 0 || index < from);
    if (remaining.length === this.#memberships.length) return false;
    this.#memberships = remaining;
    return true;
  }

  markDurable(index: LogIndex): void {
    if (index > this.#durableIndex) this.#durableIndex = index;
  }

  /**
   * Replaces an entry with a source that can create it again. Many entries share one source, which saves memory.
   * The entry must be a committed command after `base`, and `source` must have its term. This method checks nothing.
   */
  release(index: LogIndex, source: EntrySource): void {
    this.#entries[index - this.#base.index - 1] = source;
  }

  /** Removes entries up to `index` from memory. A snapshot must cover them. */
  dropTo(index: LogIndex): void {
    const term = this.termAt(index);
    if (index <= this.#base.index || term === null) return;
    this.#entries.splice(0, index - this.#base.index);
    this.#base = { index, term };
    const oldest = this.membershipAt(index);
    this.#memberships = this.#memberships.filter((each) => each.index >= oldest.index);
  }

  /** Removes all entries, because a snapshot replaces them. */
  reset(base: LogPosition, membership: Membership): void {
    this.#entries.length = 0;
    this.#memberships = [{ index: base.index, membership }];
    this.#base = { index: base.index, term: base.term };
    this.#lastIndex = base.index;
    this.#lastTerm = base.term;
    this.#durableIndex = base.index;
  }

  checkInvariants(): void {
    let lastIndex: number = this.#base.index;
    let lastTerm = this.#base.term;
    const changes: number[] = [];
    for (const entry of this.#entries) {
      check('the terms of the log never decrease', entry.term >= lastTerm);
      lastIndex += 1;
      lastTerm = entry.term;
      if (!('body' in entry)) continue;
      checkEqual('each entry is at its index', entry.index, lastIndex);
      if (entry.body.kind === 'membership') changes.push(entry.index);
    }
    checkEqual('the last index is that of the last entry', this.#lastIndex, lastIndex);
    checkEqual('the last term is that of the last entry', this.#lastTerm, lastTerm);

    // The oldest membership may come from a snapshot, which can be ahead of `base`.
    const [oldest = 0, ...later] = this.#memberships.map(({ index }) => index);
    checkSameMembers(
      'the memberships are those of the entries',
      later,
      changes.filter((index) => index > oldest),
    );
    checkEqual('the newest membership applies', this.membershipIndex, later.at(-1) ?? oldest);
  }
}

function newestMembership(memberships: readonly IndexedMembership[]): IndexedMembership {
  const newest = memberships.at(-1);
  if (newest === undefined) throw new RangeError('a log has at least its first membership');
  return newest;
}
