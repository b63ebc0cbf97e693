/**
 * The queue of logins that wait for their password check. The queue makes guessing slow, without locking an account or
 * delaying other users:
 * - Client addresses are served round-robin, and so are the user names of one address.
 * - After a wrong password, logins of that user from that address pause, with exponential backoff.
 * - Clients with different certificates count as different sources, because they may share a load balancer's address.
 * - A repeat of the last wrong password causes no pause. Such a repeat comes from a client that still has an old
 *   password.
 */
import { check, checkEqual, sumOf } from '../invariants/checks.js';

export interface Attempt {
  readonly address: string;
  /** The name in the certificate of the client, if it has one. */
  readonly certificate?: string | undefined;
  readonly user: string;
  /** The password, to recognise a repeat. If the password is missing, each failure counts as a new guess. */
  readonly password?: string | undefined;
}

/**
 * Half of the requests that a proxy may have in flight at a node, so that waiting logins leave room for other requests.
 */
export const WAITING_MAX = 4_096;
/** The pause after the first wrong password. Each further wrong password doubles the pause. */
const PAUSE_MS_MIN = 50;
export const PAUSE_MS_MAX = 1_000;
/** Wrong passwords are forgotten after this time without another wrong password. */
const FORGET_AFTER_MS = 60_000;
/** The limit on remembered pauses. Checks are slow, so a node does not reach this limit within `FORGET_AFTER_MS`. */
const PAUSES_MAX = 10_000;

interface Pause {
  readonly ms: number;
  readonly until: number;
  /** The last wrong password. */
  readonly password: string | undefined;
  /**
   * Whether the newest waiting attempt is checked next. This flips with each wrong password. With oldest-first only,
   * the real user would wait behind all earlier guesses. With newest-first only, a fast guesser would always be first.
   */
  readonly isNewestFirst: boolean;
}

/** The waiting attempts of one address and certificate. */
interface Source<Item> {
  /** The attempts of each user, in round-robin order. No list is empty. */
  readonly users: Map<string, Item[]>;
  size: number;
}

export class PasswordQueue<Item extends Attempt> {
  readonly #concurrency: number;
  /** The sources that have waiting attempts, in round-robin order. */
  readonly #sources = new Map<string, Source<Item>>();
  /** The pauses by `userKey`, oldest first. An entry under a `sourceKey` only stores that source's `isNewestFirst`. */
  readonly #pauses = new Map<string, Pause>();
  readonly #running = new Set<Item>();
  #size = 0;
  #resumeAt = Infinity;

  constructor(concurrency: number) {
    this.#concurrency = concurrency;
  }

  get size(): number {
    return this.#size;
  }

  /** When to call `next` again after it has returned null, in ms. Infinity if no attempt waits for a pause to end. */
  get resumeAt(): number {
    return this.#resumeAt;
  }

  /**
   * Queues an attempt, and returns null. If the queue is full, it removes and returns an attempt that the caller must
   * reject: the oldest attempt of the address and user with the most waiting attempts.
   */
  add(item: Item): Item | null {
    const source = this.#sources.get(sourceKey(item)) ?? {
      users: new Map<string, Item[]>(),
      size: 0,
    };
    const items = source.users.get(item.user) ?? [];
    items.push(item);
    moveToEnd(source.users, item.user, items);
    this.#sources.set(sourceKey(item), source);
    source.size += 1;
    this.#size += 1;
    if (this.#size <= WAITING_MAX) return null;
    const largest = findLargest(this.#sources.values(), ({ size }) => size) ?? source;
    const rejected = findLargest(largest.users.values(), ({ length }) => length)?.shift() ?? item;
    this.#countRemoval(rejected);
    return rejected;
  }

  /** Removes and returns the next attempt, or null if none may start now. Call `done` after its check. */
  next(now: number): Item | null {
    this.#resumeAt = Infinity;
    if (this.#running.size >= this.#concurrency) return null;
    for (const [key, source] of this.#sources) {
      // The order of a source's users flips too, for the reason given at `isNewestFirst`.
      const isReversed = this.#findPause(key, now)?.isNewestFirst === true;
      for (const [user, items] of isReversed ? [...source.users].reverse() : source.users) {
        const [oldest] = items;
        if (oldest === undefined || !this.#checkPause(oldest, now)) continue;
        const isNewestFirst = this.#findPause(userKey(oldest), now)?.isNewestFirst === true;
        const item = (isNewestFirst ? items.pop() : items.shift()) ?? oldest;
        if (!isReversed) moveToEnd(source.users, user, items);
        moveToEnd(this.#sources, key, source);
        this.#countRemoval(item);
        this.#running.add(item);
        return item;
      }
    }
    return null;
  }

  /** Records a check's result. A correct password ends no pause: that would help an attacker at the same address. */
  done(item: Item, wasWrong: boolean, now: number): void {
    this.#running.delete(item);
    if (!wasWrong) return;
    const { password } = item;
    const last = this.#findPause(userKey(item), now);
    const isRepeat = password !== undefined && password === last?.password;
    const ms = isRepeat ? last.ms : Math.min(PAUSE_MS_MAX, 2 * (last?.ms ?? PAUSE_MS_MIN / 2));
    // A repeat may have been checked at the same time as the first guess. The repeat must not shorten that guess's
    // pause.
    const until = isRepeat ? Math.max(now, last.until) : now + ms;
    this.#storePauseAndFlipOrder(userKey(item), { ms, until, password }, now);
    this.#storePauseAndFlipOrder(sourceKey(item), { ms: 0, until: now, password: undefined }, now);
    for (const oldest of this.#pauses.keys()) {
      if (this.#pauses.size <= PAUSES_MAX) break;
      this.#pauses.delete(oldest);
    }
  }

  /** Returns the waiting attempts. */
  list(): Item[] {
    return [...this.#sources.values()].flatMap(({ users }) => [...users.values()].flat());
  }

  /** Removes the waiting attempts for which `matches` is true, and returns them. */
  take(matches: (item: Item) => boolean): Item[] {
    const taken: Item[] = [];
    for (const { users } of this.#sources.values()) {
      for (const [user, items] of users) {
        taken.push(...items.filter(matches));
        users.set(
          user,
          items.filter((item) => !matches(item)),
        );
      }
    }
    for (const item of taken) this.#countRemoval(item);
    return taken;
  }

  checkInvariants(): void {
    for (const { users, size } of this.#sources.values()) {
      const lists = [...users.values()];
      const count = sumOf(lists, ({ length }) => length);
      checkEqual('a source counts its waiting logins', size, count);
      check('a source without logins is removed', count > 0);
      for (const { length } of lists) check('a user without logins is removed', length > 0);
    }

    const total = sumOf(this.#sources.values(), ({ size }) => size);
    checkEqual('the password queue counts its logins', this.#size, total);
    check('the running password checks are limited', this.#running.size <= this.#concurrency);
  }

  checkAtRest(): void {
    checkEqual('no password waits or is being checked', this.#size + this.#running.size, 0);
  }

  /**
   * Returns whether the attempt may start. During a pause, the result is false, and `#resumeAt` is lowered to the
   * pause's end.
   */
  #checkPause(item: Item, now: number): boolean {
    const key = userKey(item);
    const pause = this.#findPause(key, now);
    if (pause === undefined) return true;
    // After a pause, the user's attempts run one at a time, so that parallel guesses cannot avoid the next pause.
    if (now >= pause.until) return ![...this.#running].some((other) => userKey(other) === key);
    this.#resumeAt = Math.min(this.#resumeAt, pause.until);
    return false;
  }

  #storePauseAndFlipOrder(key: string, pause: Omit<Pause, 'isNewestFirst'>, now: number): void {
    const isNewestFirst = this.#findPause(key, now)?.isNewestFirst !== true;
    moveToEnd(this.#pauses, key, { ...pause, isNewestFirst });
  }

  #findPause(key: string, now: number): Pause | undefined {
    const pause = this.#pauses.get(key);
    return pause !== undefined && now < pause.until + FORGET_AFTER_MS ? pause : undefined;
  }

  /** Updates the counts after an attempt was taken from its list. */
  #countRemoval(item: Item): void {
    const [key, { user }] = [sourceKey(item), item];
    const source = this.#sources.get(key);
    if (source === undefined) return;
    this.#size -= 1;
    source.size -= 1;
    if (source.users.get(user)?.length === 0) source.users.delete(user);
    if (source.size === 0) this.#sources.delete(key);
  }
}

const sourceKey = ({ address, certificate }: Attempt): string =>
  JSON.stringify([address, certificate]);
const userKey = (attempt: Attempt): string => sourceKey(attempt) + attempt.user;

function moveToEnd<Value>(map: Map<string, Value>, key: string, value: Value): void {
  map.delete(key);
  map.set(key, value);
}

/** Returns the largest value, or the first of them if several are equal. */
function findLargest<Value>(
  values: Iterable<Value>,
  measure: (value: Value) => number,
): Value | undefined {
  let largest: Value | undefined;
  for (const value of values) {
    if (largest === undefined || measure(value) > measure(largest)) largest = value;
  }
  return largest;
}
