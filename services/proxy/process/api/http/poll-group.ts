/**
 * Decides when equal long polls read, watch and get their answers. It has no input or output of its own.
 *
 * The group has at most one read and one watch. The watch begins after a read, and ends at the first change.
 * - A poll that knows the tag of the watch only waits. So its arrival costs no read.
 * - Each answer, also a 304, comes from a read that began after the poll's arrival, and after the end of its wait if
 *   that is the reason. An earlier read would not be linearizable:
 *   1. A read begins, and sees the value 1.
 *   2. A client writes 2, and then polls.
 *   3. The read ends. It must not answer this poll with 1.
 */

export interface Poll {
  /** Whether the client has the state with this tag. */
  readonly isKnown: (tag: string) => boolean;
}

export interface Read<P> {
  /** The polls that this read may answer. */
  readonly polls: readonly P[];
  /** No change is expected, so the values are not needed. */
  readonly keysOnly: boolean;
}

export interface ReadOutcome<P> {
  /** These polls get the content, and those a 304. Both have left the group. */
  readonly changed: readonly P[];
  readonly unchanged: readonly P[];
  /** Whether a watch must begin after this read, in place of any older one. */
  readonly beginsWatch: boolean;
}

interface Member {
  mayWait: boolean;
  /** The history has had a gap during its wait, so an equal tag proves nothing. */
  isDoubtful: boolean;
}

export class PollGroup<P extends Poll> {
  /** Each poll is in exactly one of these three. */
  readonly #waiting = new Map<P, Member>();
  readonly #due = new Map<P, Member>();
  readonly #reading = new Map<P, Member>();
  #read: Read<P> | null = null;
  /** The tag of the last read, or null before the first. While `#isWatching`, each waiting poll knows it. */
  #tag: string | null = null;
  /** `#isWatching || #waiting.size === 0` */
  #isWatching = false;
  /** The watch has seen a change since the last read began. */
  #hasChanged = false;

  get isWatching(): boolean {
    return this.#isWatching;
  }

  join(poll: P, mayWait: boolean): void {
    this.#place(poll, { mayWait, isDoubtful: false });
  }

  leave(poll: P): void {
    for (const polls of [this.#waiting, this.#due, this.#reading]) polls.delete(poll);
  }

  /** The next read answers this poll. */
  endWait(poll: P): void {
    const member = this.#waiting.get(poll) ?? this.#due.get(poll) ?? this.#reading.get(poll);
    if (member === undefined) return;
    member.mayWait = false;
    if (this.#waiting.delete(poll)) this.#due.set(poll, member);
  }

  endAllWaits(): void {
    for (const polls of [this.#waiting, this.#due, this.#reading])
      for (const poll of polls.keys()) this.endWait(poll);
  }

  /** The watch has ended, after a change or after a gap in the history. */
  wake(isDoubtful: boolean): void {
    for (const member of this.#waiting.values()) member.isDoubtful = isDoubtful;
    this.#hasChanged ||= this.#waiting.size > 0;
    this.#endWatch();
  }

  /** Returns the polls that leave the group with the error. */
  failWatch(): P[] {
    this.#isWatching = false;
    return takeAll(this.#waiting).map(([poll]) => poll);
  }

  /** Call it after each event. Returns the read that must begin now, if any. */
  beginRead(): Read<P> | null {
    if (this.#read !== null || this.#due.size === 0) return null;
    const tag = this.#tag;
    let keysOnly = !this.#hasChanged;
    for (const [poll, member] of takeAll(this.#due)) {
      keysOnly &&= tag === null || isCurrent(poll, member, tag);
      this.#reading.set(poll, member);
    }
    this.#hasChanged = false;
    this.#read = { polls: [...this.#reading.keys()], keysOnly };
    return this.#read;
  }

  finishRead(tag: string): ReadOutcome<P> {
    const hasValues = this.#read?.keysOnly === false;
    this.#read = null;
    if (tag !== this.#tag) this.#endWatch();
    this.#tag = tag;

    // A poll that gets a change now will soon come back, so it needs the watch too.
    const [read, late] = [takeAll(this.#reading), takeAll(this.#due)];
    const beginsWatch = !this.#isWatching && [...read, ...late].some(([, each]) => each.mayWait);
    this.#isWatching ||= beginsWatch;

    const [changed, unchanged]: [P[], P[]] = [[], []];
    for (const [poll, member] of read) {
      const isKnown = isCurrent(poll, member, tag);
      if (!isKnown && hasValues) changed.push(poll);
      else if (isKnown && !member.mayWait) unchanged.push(poll);
      else this.#place(poll, member);
    }
    for (const [poll, member] of late) this.#place(poll, member);
    return { changed, unchanged, beginsWatch };
  }

  /** Returns the polls that leave the group with the error. */
  failRead(): P[] {
    this.#read = null;
    return takeAll(this.#reading).map(([poll]) => poll);
  }

  #place(poll: P, member: Member): void {
    const waits = this.#isWatching && member.mayWait && isCurrent(poll, member, this.#tag ?? '');
    (waits ? this.#waiting : this.#due).set(poll, member);
  }

  #endWatch(): void {
    this.#isWatching = false;
    for (const [poll, member] of takeAll(this.#waiting)) this.#due.set(poll, member);
  }
}

const isCurrent = (poll: Poll, { isDoubtful }: Member, tag: string): boolean =>
  !isDoubtful && poll.isKnown(tag);

function takeAll<P>(polls: Map<P, Member>): [P, Member][] {
  const all = [...polls];
  polls.clear();
  return all;
}
