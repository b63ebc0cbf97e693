/**
 * The sessions of the clients, as part of the replicated state. A session stores the answer to each write until the
 * client acknowledges that answer. `deduplication.ts` answers retries from here (Raft dissertation, section 6.3). The
 * table also limits the memory of these answers.
 */
import { upperBound } from '../../collections/binary-search.js';
import { memoryOfAnswer, type StoredAnswer } from './stored-answer.js';
import type { SessionView } from '../types.js';
import { check, checkEqual, checkSameMembers, sumOf } from '../../invariants/checks.js';

/** The maximum number of outstanding (unacknowledged) answers per session. */
export const OUTSTANDING_MAX = 4096;
const MIB = 1024 * 1024;
/** How much memory the answers of one session may take. This also limits the session's line in a snapshot. */
const SESSION_BYTES_MAX = 4 * MIB;
/**
 * The memory that a session may use for answers even at the quota. It is enough for the answer to a transaction of 128
 * deletes, which frees space.
 */
const GUARANTEED_BYTES = 2 * 1024;

/** The memory budget of all sessions is this fraction of the store's quota, within these limits in bytes. */
const BUDGET_FRACTION = 1 / 16;
const BUDGET_MIN = MIB;
const BUDGET_MAX = 32 * MIB;

/** The owner of the sessions in which proxies write for many clients. */
export const PROXY_OWNER = 'proxy';

/**
 * While all sessions together stay below this budget, each session may use `SESSION_BYTES_MAX`. Above the budget, each
 * of n sessions may grow to 1/n of the budget. Stored answers are never evicted, so the total can reach about ln(n)
 * budgets. Proxy sessions divide a second budget among themselves, so that a client with many sessions can't block the
 * proxies.
 */
function computeBudget(quota: number): number {
  return Math.max(BUDGET_MIN, Math.min(BUDGET_MAX, quota * BUDGET_FRACTION));
}

/** How much memory the whole state takes, and how much it may take, in bytes. */
export interface MemoryUsage {
  readonly memory: number;
  readonly quota: number;
}

export interface Session extends SessionView {
  lastActivity: number;
  /** The client has received all answers below this sequence number. The number only increases. */
  lowestAwaited: number;
  /** The stored answers by sequence number, none below `lowestAwaited`. */
  readonly answers: Map<number, StoredAnswer>;
  /** How much memory the stored answers take, in bytes. */
  bytes: number;
}

/** A session as in a snapshot. */
export type SessionState = Readonly<Omit<Session, 'answers' | 'bytes'>> & {
  readonly answers: readonly (readonly [number, StoredAnswer])[];
};

/** Returns the number and the memory of the answers that remain if those below `lowest` are removed. */
function measureOutstanding(
  { answers }: Session,
  lowest: number,
): { count: number; bytes: number } {
  const outstanding = { count: 0, bytes: 0 };
  for (const [sequence, { answer }] of answers) {
    if (sequence < lowest) continue;
    outstanding.count++;
    outstanding.bytes += memoryOfAnswer(answer);
  }
  return outstanding;
}

const MEMORY_OF_SESSION = 400;

/** Ended sessions stay in `#order` until they outnumber the open ones by this many. */
const ENDED_SESSIONS_SLACK = 1_024;

export class SessionTable {
  /** The sessions by `opened`, the index of the entry that opened them. */
  readonly #sessions = new Map<number, Session>();
  /** Maps the id of a session to its `opened`, if the two differ. */
  readonly #openedById = new Map<number, number>();
  /**
   * The `opened` of each session, ascending, with some ended sessions. Views share this array, so only append to the
   * array or replace it.
   */
  #order: number[] = [];
  readonly #views = new Set<SessionsView>();
  #answerBytes = 0;
  /** The number of sessions of each owner, and how much memory the names of their owners take, in bytes. */
  readonly #countByOwner = new Map<string, number>();
  #ownerBytes = 0;

  get(id: number): Session | undefined {
    const session = this.#sessions.get(this.#openedById.get(id) ?? id);
    // The id is a secret. A session with a different id must not be reachable through its log index.
    return session?.session === id ? session : undefined;
  }

  /**
   * Returns a session that the caller will change. Each open view that has not read the session yet first makes a copy.
   */
  getForUpdate(id: number): Session | undefined {
    const session = this.get(id);
    if (this.#views.size === 0 || session === undefined) return session;
    for (const view of this.#views) view.copyIfUnread(session);
    return session;
  }

  /** Opens a session in entry `index`, and returns its id: `requestedId` if it is free, otherwise the index. */
  open(index: number, requestedId = index, owner?: string): number {
    const session = this.get(requestedId) === undefined ? requestedId : index;
    this.add({ session, opened: index, lastActivity: index, lowestAwaited: 1, answers: [], owner });
    return session;
  }

  /** Adds a session. Its `opened` must be higher than that of all other sessions. */
  add({ session, opened, lastActivity, lowestAwaited, answers, owner }: SessionState): void {
    const added = {
      session,
      opened,
      lastActivity,
      lowestAwaited,
      answers: new Map(),
      bytes: 0,
      owner,
    };
    this.#updateOwnerCount(owner, 1);
    this.#sessions.set(opened, added);
    if (session !== opened) this.#openedById.set(session, opened);
    this.#order.push(opened);
    for (const [sequence, answer] of answers) this.storeAnswer(added, sequence, answer);
  }

  end(id: number): void {
    const session = this.getForUpdate(id);
    if (session === undefined) return;
    this.#sessions.delete(session.opened);
    this.#openedById.delete(id);
    this.#answerBytes -= session.bytes;
    this.#updateOwnerCount(session.owner, -1);
    if (this.#order.length < 2 * this.#sessions.size + ENDED_SESSIONS_SLACK) return;
    this.#order = this.#order.filter((each) => this.#sessions.has(each));
  }

  countOf(owner: string): number {
    return this.#countByOwner.get(owner) ?? 0;
  }

  #updateOwnerCount(owner: string | undefined, change: number): void {
    if (owner === undefined) return;
    const count = this.countOf(owner) + change;
    if (count > 0) this.#countByOwner.set(owner, count);
    else this.#countByOwner.delete(owner);
    this.#ownerBytes += change * 2 * owner.length; // A character takes up to two bytes.
  }

  /** Stores the answer to a write. The session must come from `getForUpdate`. */
  storeAnswer(session: Session, sequence: number, stored: StoredAnswer): void {
    const bytes = memoryOfAnswer(stored.answer);
    session.answers.set(sequence, stored);
    session.bytes += bytes;
    this.#answerBytes += bytes;
  }

  /**
   * Records a write in entry `index`. Removes the answers below `lowest`, because the client has received them. The
   * session must come from `getForUpdate`.
   */
  recordActivity(session: Session, index: number, lowest: number): void {
    const { lowestAwaited: from, answers } = session;
    session.lastActivity = index;
    if (lowest <= from) return;
    session.lowestAwaited = lowest;
    // Take the shorter loop, because a client may skip any number of sequence numbers.
    if (lowest - from <= answers.size) {
      for (let sequence = from; sequence < lowest; sequence++)
        this.#removeAnswer(session, sequence);
      return;
    }
    for (const sequence of answers.keys())
      if (sequence < lowest) this.#removeAnswer(session, sequence);
  }

  #removeAnswer(session: Session, sequence: number): void {
    const stored = session.answers.get(sequence);
    if (stored === undefined) return;
    const bytes = memoryOfAnswer(stored.answer);
    session.answers.delete(sequence);
    session.bytes -= bytes;
    this.#answerBytes -= bytes;
  }

  /** A fast path for the usual case: if this returns true, `hasRoom` is true at any quota. */
  isFarFromLimits({ answers }: Session, bytes: number): boolean {
    return answers.size < OUTSTANDING_MAX && this.memory + bytes <= BUDGET_MIN;
  }

  /**
   * Returns whether the session may store another answer of `bytes`, after it has removed the answers below `lowest`.
   */
  hasRoom(session: Session, lowest: number, bytes: number, usage: MemoryUsage): boolean {
    // A proxy's session always has room for a small answer below the quota. Otherwise one user could block all users of
    // that proxy. `OUTSTANDING_MAX` limits these answers to 8 MiB.
    const isGuaranteed =
      session.owner === PROXY_OWNER && bytes <= GUARANTEED_BYTES && usage.memory < usage.quota;
    const bytesMax = isGuaranteed ? Infinity : this.#allowance(session, bytes, usage) - bytes;
    if (session.answers.size < OUTSTANDING_MAX && session.bytes <= bytesMax) return true;
    // The session is full, unless this write acknowledges enough answers.
    if (lowest <= session.lowestAwaited) return false;
    const outstanding = measureOutstanding(session, lowest);
    return outstanding.count < OUTSTANDING_MAX && outstanding.bytes <= bytesMax;
  }

  /** Returns how much memory the answers of a session may take, if the session adds an answer of `bytes`. */
  #allowance({ owner }: Session, bytes: number, { memory, quota }: MemoryUsage): number {
    const budget = computeBudget(quota);
    if (this.memory + bytes <= budget) return SESSION_BYTES_MAX;
    const sessionCount = owner === PROXY_OWNER ? this.countOf(owner) : this.#sessions.size;
    const share = memory < quota ? budget / sessionCount : 0;
    return Math.max(GUARANTEED_BYTES, Math.min(SESSION_BYTES_MAX, share));
  }

  /** A client needs a session to free space. So at the quota, sessions are still opened until their budget is used. */
  mayOpen({ memory, quota }: MemoryUsage): boolean {
    return memory < quota || this.memory < computeBudget(quota);
  }

  /** Returns up to `max` sessions that were opened after the entry `after`. */
  listAfter(after: number, max: number): Session[] {
    const found: Session[] = [];
    for (let at = upperBound(this.#order, after); at < this.#order.length; at++) {
      if (found.length === max) break;
      const session = this.#sessions.get(this.#order[at] as number);
      if (session !== undefined) found.push(session);
    }
    return found;
  }

  /** Approximately how much memory the sessions take, in bytes. */
  get memory(): number {
    return this.#sessions.size * MEMORY_OF_SESSION + this.#answerBytes + this.#ownerBytes;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** Captures the present sessions for a snapshot. Close the view when you stop early. */
  view(): SessionsView {
    const view: SessionsView = new SessionsView(this.#sessions, this.#order, () =>
      this.#views.delete(view),
    );
    this.#views.add(view);
    return view;
  }

  checkInvariants(): void {
    const sessions = [...this.#sessions.values()];
    const listed = this.#order.filter((opened) => this.#sessions.has(opened));
    const ownIds = sessions.flatMap(({ session, opened }) => (session === opened ? [] : session));
    checkSameMembers('the list of sessions has each open one', listed, this.#sessions.keys());
    checkSameMembers('the index of ids has the open sessions', this.#openedById.keys(), ownIds);
    check(
      'ended sessions do not pile up',
      this.#order.length - listed.length <= listed.length + ENDED_SESSIONS_SLACK,
    );

    for (const { answers, bytes } of sessions) {
      const sum = sumOf(answers.values(), ({ answer }) => memoryOfAnswer(answer));
      checkEqual('the bytes of a session are the sum of its answers', bytes, sum);
    }
    checkEqual(
      'the bytes of all answers are the sum of the sessions',
      this.#answerBytes,
      sumOf(sessions, ({ bytes }) => bytes),
    );

    const owners = sessions.flatMap(({ owner }) => owner ?? []);
    checkSameMembers('only owners of open sessions are counted', this.#countByOwner.keys(), owners);
    checkEqual(
      'each session counts once for its owner',
      sumOf(this.#countByOwner.values(), (count) => count),
      owners.length,
    );
    checkEqual(
      'the bytes of the owners are the sum of their names',
      this.#ownerBytes,
      2 * owners.join('').length,
    );
  }

  checkAtRest(): void {
    checkEqual('no view of the sessions is open', this.#views.size, 0);
  }
}

/**
 * The sessions at one moment, in the order in which they were opened. A session that changes before the view has read
 * it is copied first, once. So neither the creation of a view nor a later change takes long.
 */
export class SessionsView {
  readonly size: number;
  readonly #sessions: ReadonlyMap<number, Session>;
  readonly #order: readonly number[];
  readonly #length: number;
  readonly #onClose: () => void;
  #position = 0;
  /** Copies of sessions that changed or ended before they were read. */
  readonly #copies = new Map<number, Session>();

  constructor(
    sessions: ReadonlyMap<number, Session>,
    order: readonly number[],
    onClose: () => void,
  ) {
    this.#sessions = sessions;
    this.#order = order;
    this.#length = order.length;
    this.#onClose = onClose;
    this.size = sessions.size;
  }

  next(): Session | undefined {
    while (this.#position < this.#length) {
      const opened = this.#order[this.#position++] as number;
      const session = this.#copies.get(opened) ?? this.#sessions.get(opened);
      if (session === undefined) continue;
      this.#copies.delete(opened);
      return session;
    }
    this.close();
    return undefined;
  }

  /** Copies a session that is about to change, if the view has not read it yet. */
  copyIfUnread(session: Session): void {
    const { opened } = session;
    const isUnread =
      this.#position < this.#length && opened >= (this.#order[this.#position] as number);
    const isNewer = opened > (this.#order[this.#length - 1] as number);
    if (!isUnread || isNewer || this.#copies.has(opened)) return;
    this.#copies.set(opened, { ...session, answers: new Map(session.answers) });
  }

  close(): void {
    this.#position = this.#length;
    this.#copies.clear();
    this.#onClose();
  }
}
