/**
 * Finds the sessions, leases and logins that nobody has used for longer than their time. All times come from the leader's own
 * monotonic clock, so a new leader grants each a full term. Renewing is cheap, and the cost of a check does not depend
 * on their number.
 */
import type {
  Command,
  LeaseId,
  LeaseView,
  Login,
  LoginTable,
  SessionView,
} from '../../../core/kv/index.js';
import { Heap, type HeapEntry } from '../../../core/collections/heap.js';

/** The id of a session, a lease or a login. Only that of a lease can be a bigint. */
type Id = number | bigint;

/** What expires, and where it is in the replicated state. */
export interface Kind<State, Item> {
  idOf(item: Item): Id;
  termMs(item: Item): number;
  /** At most `max` items that were created after `last`, in the order of their creation; null: from the first on. */
  following(state: State, last: Item | null, max: number): readonly Item[];
  /** The command that ends the item; null if it has ended. */
  end(state: State, item: Item): Command | null;
}

/** The part of the replicated state that contains the sessions. */
export interface SessionTable {
  /** Returns at most `max` sessions that were opened after the entry `after`, in that order. */
  sessions(after: number, max: number): readonly SessionView[];
  sessionOf(session: number): SessionView | undefined;
}

/** The state ignores the end of a session that has written since. */
export const sessionsFor = (timeoutMs: number): Kind<SessionTable, SessionView> => ({
  idOf: ({ session }) => session,
  termMs: () => timeoutMs,
  following: (table, last, max) => table.sessions(last?.opened ?? 0, max),
  end: (table, { session }) => {
    const view = table.sessionOf(session);
    if (view === undefined) return null;
    return { kind: 'expire-session', session, lastActivity: view.lastActivity };
  },
});

/** The part of the replicated state that contains the leases. */
export interface LeaseTable {
  leases(after: LeaseView | undefined, max: number): readonly LeaseView[];
  leaseOf(lease: LeaseId): LeaseView | undefined;
}

/** `termMs`: how long a lease lives that this leader has just found. */
export const leasesFor = (
  termMs: (ttlMs: number, granted: number) => number,
): Kind<LeaseTable, LeaseView> => ({
  idOf: ({ lease }) => lease,
  termMs: ({ ttl, granted }) => termMs(ttl * 1_000, granted),
  following: (table, last, max) => table.leases(last ?? undefined, max),
  end: (table, { lease, granted }) => {
    const isSame = table.leaseOf(lease)?.granted === granted;
    return isSame ? { kind: 'expire-lease', lease, granted } : null;
  },
});

/** The part of the replicated state that contains the logins. */
export interface Logins {
  readonly auth: { readonly logins: Pick<LoginTable, 'following' | 'withIndex'> };
}

export const loginsFor = (termMs: number): Kind<Logins, Login> => ({
  idOf: ({ index }) => index,
  termMs: () => termMs,
  following: ({ auth }, last, max) => auth.logins.following(last?.index ?? 0, max),
  end: ({ auth }, { index }) =>
    auth.logins.withIndex(index) === undefined ? null : { kind: 'expire-login', login: index },
});

interface Term<Item> {
  readonly item: Item;
  endsAt: number;
  /** Its end was proposed. */
  isEnding: boolean;
}

/** How many new items one check adds, and how many it looks at to end idle ones: 20,000 and 4,000 per second. */
const NEW_MAX = 1_000;
export const EXPIRIES_MAX = 200;
/** After a rejected proposal, the next one comes after a tenth of the term, but after this time at most. */
const AGAIN_MS_MAX = 5_000;

export class Expiry<State, Item> {
  readonly #kind: Kind<State, Item>;
  readonly #terms = new Map<Id, HeapEntry<Term<Item>>>();
  /**
   * Ordered by the time of the next check. Renewing leaves that time as it is; the check then moves the item to its new
   * end.
   */
  readonly #checks = new Heap<Term<Item>>();
  /** The last item that this leader knows. All after it are new: after an election these are all items. */
  #newest: Item | null = null;
  /** The items whose end the last check has proposed, until the proposals are accepted or rejected. */
  #ending: Term<Item>[] = [];

  constructor(kind: Kind<State, Item>) {
    this.#kind = kind;
  }

  /** The item was used: it gets another term of this length. */
  renew(id: Id, termMs: number, now: number): void {
    const entry = this.#terms.get(id);
    if (entry !== undefined) entry.item.endsAt = now + termMs;
  }

  /** Whether the end of the item was proposed, so that it may end at any moment. */
  isEnding(id: Id): boolean {
    return this.#terms.get(id)?.item.isEnding === true;
  }

  /** How long the item lives if it is not used, ms; null: this leader has not found it yet. */
  leftMs(id: Id, now: number): number | null {
    const entry = this.#terms.get(id);
    return entry === undefined ? null : Math.max(0, entry.item.endsAt - now);
  }

  remove(id: Id): void {
    const entry = this.#terms.get(id);
    if (entry === undefined) return;
    this.#checks.remove(entry);
    this.#terms.delete(id);
  }

  /** The last proposals are in the log, so these items end. */
  proposalsAccepted(): void {
    this.#ending = [];
  }

  /** The last proposals were rejected, so these items go on. */
  proposalsRefused(): void {
    for (const term of this.#ending) term.isEnding = false;
    this.#ending = [];
  }

  /**
   * Returns the commands that end idle items. Each is returned again after a while until the item has ended, because the
   * proposal may be rejected.
   */
  due(state: State, now: number): Command[] {
    for (const item of this.#kind.following(state, this.#newest, NEW_MAX)) {
      const endsAt = now + this.#kind.termMs(item);
      this.remove(this.#kind.idOf(item));
      this.#put({ item, endsAt, isEnding: false }, endsAt);
      this.#newest = item;
    }
    const expiries: Command[] = [];
    this.#ending = [];
    for (let checked = 0; checked < EXPIRIES_MAX; checked++) {
      const { first } = this.#checks;
      if (first === undefined || first.key > now) break;
      const term = first.item;
      this.#checks.remove(first);
      term.isEnding = term.endsAt <= now;
      const againMs = Math.min(AGAIN_MS_MAX, this.#kind.termMs(term.item) / 10);
      this.#put(term, term.isEnding ? now + againMs : term.endsAt);
      if (!term.isEnding) continue;
      const command = this.#kind.end(state, term.item);
      if (command === null) this.remove(this.#kind.idOf(term.item));
      else {
        expiries.push(command);
        this.#ending.push(term);
      }
    }
    return expiries;
  }

  #put(term: Term<Item>, checkAt: number): void {
    this.#terms.set(this.#kind.idOf(term.item), this.#checks.add(checkAt, term));
  }
}
