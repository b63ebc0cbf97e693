/**
 * Finds the sessions, leases and logins ("items") that were not renewed in time. `LeaderDuties` calls `poll`
 * periodically (a "check"), and proposes the commands that end them. One class serves all three kinds.
 *
 * The deadlines are on the leader's monotonic clock, in ms, and are not replicated. So a new leader gives each item its
 * full lifetime again: after a failover an item may expire late, but never early. A renewal only changes a number, and
 * each check does a limited amount of work, however many items there are.
 */
import type {
  Command,
  LeaseId,
  LeaseView,
  Login,
  LoginTable,
  SessionView,
} from '#core/kv/index.js';
import { Heap, type HeapEntry } from '#core/collections/heap.js';
import { check, checkEqual } from '#core/invariants/checks.js';

/** The id of a session, a lease or a login. Only a lease id can be a bigint. */
type Id = number | bigint;

/** Describes one kind of item that expires, and how to find it in the replicated state. */
export interface ExpiryKind<State, Item> {
  idOf(item: Item): Id;
  lifetimeMs(item: Item): number;
  /** Returns up to `max` items in the order of creation: those after `last`, or from the start if `last` is null. */
  listAfter(state: State, last: Item | null, max: number): readonly Item[];
  /** Returns the command that ends the item, or null if the item no longer exists. */
  endCommand(state: State, item: Item): Command | null;
}

export interface SessionTable {
  /** Returns at most `max` sessions that were opened after the entry `after`, in that order. */
  sessions(after: number, max: number): readonly SessionView[];
  sessionOf(session: number): SessionView | undefined;
}

/** The command carries the session's last activity, so the command has no effect if the session has written since. */
export const sessionExpiry = (timeoutMs: number): ExpiryKind<SessionTable, SessionView> => ({
  idOf: ({ session }) => session,
  lifetimeMs: () => timeoutMs,
  listAfter: (table, last, max) => table.sessions(last?.opened ?? 0, max),
  endCommand: (table, { session }) => {
    const view = table.sessionOf(session);
    if (view === undefined) return null;
    return { kind: 'expire-session', session, lastActivity: view.lastActivity };
  },
});

export interface LeaseTable {
  leases(after: LeaseView | undefined, max: number): readonly LeaseView[];
  leaseOf(lease: LeaseId): LeaseView | undefined;
}

/** A lease id can be reused, so `granted`, the log index of the grant, identifies the lease. `ttl` is in seconds. */
export const leaseExpiry: ExpiryKind<LeaseTable, LeaseView> = {
  idOf: ({ lease }) => lease,
  // A new leader does not know when a lease was last kept alive, so the lifetime is always the full TTL.
  lifetimeMs: ({ ttl }) => ttl * 1_000,
  listAfter: (table, last, max) => table.leases(last ?? undefined, max),
  endCommand: (table, { lease, granted }) => {
    const isSameGrant = table.leaseOf(lease)?.granted === granted;
    return isSameGrant ? { kind: 'expire-lease', lease, granted } : null;
  },
};

export interface Logins {
  readonly auth: { readonly logins: Pick<LoginTable, 'listAfter' | 'findByIndex'> };
}

/** Describes logins. The id of a login is the index of its entry. */
export const loginExpiry = (lifetimeMs: number): ExpiryKind<Logins, Login> => ({
  idOf: ({ index }) => index,
  lifetimeMs: () => lifetimeMs,
  listAfter: ({ auth }, last, max) => auth.logins.listAfter(last?.index ?? 0, max),
  endCommand: ({ auth }, { index }) =>
    auth.logins.findByIndex(index) === undefined ? null : { kind: 'expire-login', login: index },
});

interface Timer<Item> {
  readonly item: Item;
  expiresAt: number;
  /** Whether the leader has proposed the end of the item. */
  isEnding: boolean;
}

/** One check starts at most this many timers. */
const NEW_TIMERS_MAX = 1_000;
/** One check examines at most this many due timers. */
export const EXPIRIES_MAX = 200;
/** An expiry is retried after a tenth of the lifetime, within these limits. */
const RETRY_MS_MIN = 1;
const RETRY_MS_MAX = 5_000;

export class Expiry<State, Item> {
  readonly #kind: ExpiryKind<State, Item>;
  readonly #timers = new Map<Id, HeapEntry<Timer<Item>>>();
  /** A renewal does not reorder this heap. `poll` reschedules a renewed timer when its old time is reached. */
  readonly #timersByCheckTime = new Heap<Timer<Item>>();
  /** The newest item that has a timer. It is null after an election, so that all items get a new timer. */
  #newestItem: Item | null = null;
  /** The items whose end the last check has proposed, until the proposals are accepted or refused. */
  #proposedTimers: Timer<Item>[] = [];
  /** The items whose end is in the log. The next check removes their timers. */
  #endingTimers: Timer<Item>[] = [];

  constructor(kind: ExpiryKind<State, Item>) {
    this.#kind = kind;
  }

  /** The number of timers. */
  get size(): number {
    return this.#timers.size;
  }

  /** Returns the item for which the timer with this id was started. */
  itemOf(id: Id): Item | undefined {
    return this.#timers.get(id)?.item.item;
  }

  renew(id: Id, lifetimeMs: number, now: number): void {
    const entry = this.#timers.get(id);
    if (entry !== undefined) entry.item.expiresAt = now + lifetimeMs;
  }

  /** Whether the end of the item was proposed, so that it may end at any moment. */
  isEnding(id: Id): boolean {
    return this.#timers.get(id)?.item.isEnding === true;
  }

  /** Returns the time until the item expires, or null if this leader has no timer for it yet. */
  leftMs(id: Id, now: number): number | null {
    const entry = this.#timers.get(id);
    return entry === undefined ? null : Math.max(0, entry.item.expiresAt - now);
  }

  remove(id: Id): void {
    const entry = this.#timers.get(id);
    if (entry === undefined) return;
    this.#timersByCheckTime.remove(entry);
    this.#timers.delete(id);
  }

  /** Call it when Raft has appended the commands of the last check. */
  onProposalsAccepted(): void {
    this.#endingTimers.push(...this.#proposedTimers);
    this.#proposedTimers = [];
  }

  /** Call it when Raft has refused those commands. The items can then be renewed again. */
  onProposalsRefused(): void {
    for (const timer of this.#proposedTimers) timer.isEnding = false;
    this.#proposedTimers = [];
  }

  /**
   * Starts timers for new items, and returns the commands that end expired ones. Raft may refuse a command, so the
   * command is repeated until the item is gone.
   */
  poll(state: State, now: number): Command[] {
    for (const { item } of this.#endingTimers.splice(0))
      if (this.#kind.endCommand(state, item) === null) this.remove(this.#kind.idOf(item));
    for (const item of this.#kind.listAfter(state, this.#newestItem, NEW_TIMERS_MAX)) {
      const expiresAt = now + this.#kind.lifetimeMs(item);
      // An earlier lease with the same id may still have a timer.
      this.remove(this.#kind.idOf(item));
      this.#schedule({ item, expiresAt, isEnding: false }, expiresAt);
      this.#newestItem = item;
    }
    const expiries: Command[] = [];
    this.#proposedTimers = [];
    for (let checked = 0; checked < EXPIRIES_MAX; checked++) {
      const { first } = this.#timersByCheckTime;
      if (first === undefined || first.key > now) break;
      const timer = first.item;
      this.#timersByCheckTime.remove(first);
      timer.isEnding = timer.expiresAt <= now;
      const retryMs = Math.min(
        RETRY_MS_MAX,
        Math.max(RETRY_MS_MIN, this.#kind.lifetimeMs(timer.item) / 10),
      );
      this.#schedule(timer, timer.isEnding ? now + retryMs : timer.expiresAt);
      if (!timer.isEnding) continue;
      const command = this.#kind.endCommand(state, timer.item);
      if (command === null) this.remove(this.#kind.idOf(timer.item));
      else {
        expiries.push(command);
        this.#proposedTimers.push(timer);
      }
    }
    return expiries;
  }

  #schedule(timer: Timer<Item>, checkAt: number): void {
    this.#timers.set(this.#kind.idOf(timer.item), this.#timersByCheckTime.add(checkAt, timer));
  }

  checkInvariants(state: State): void {
    this.#timersByCheckTime.checkInvariants();
    const rule = 'the heap of an expiry has each timer once';
    checkEqual(rule, this.#timersByCheckTime.size, this.#timers.size);
    for (const { index } of this.#timers.values()) check(rule, index >= 0);
    checkEqual('Raft accepts or refuses expiries at once', this.#proposedTimers.length, 0);

    const items = this.#kind.listAfter(state, null, Infinity);
    const newCount = this.#kind.listAfter(state, this.#newestItem, Infinity).length;
    for (const item of items.slice(0, items.length - newCount)) {
      const timed = this.itemOf(this.#kind.idOf(item));
      const hasTimer = timed !== undefined && this.#kind.endCommand(state, timed) !== null;
      check('each session, lease and login that the leader has seen has a timer', hasTimer);
    }
  }

  /** Call it if all proposals are applied, but not for sessions: a session may survive the command that ends it. */
  checkNoneIsAwaited(state: State): void {
    for (const { item: timer } of this.#timers.values())
      if (timer.isEnding)
        check(
          'a leader waits only for an expiry that is on its way',
          this.#kind.endCommand(state, timer.item) === null,
        );
  }

  checkAtRest(state: State): void {
    const unseen = this.#kind.listAfter(state, this.#newestItem, 1);
    checkEqual('the leader sees each new session, lease and login', unseen.length, 0);
    checkEqual('the timers of expired items are removed', this.#endingTimers.length, 0);
  }
}
