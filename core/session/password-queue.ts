/**
 * The queue of logins that wait for their password check. It makes guessing slow, without locking an account or
 * delaying other users:
 * - Client addresses are served round-robin, and so are the user names of one address.
 * - After a wrong password, that name pauses at that address, with exponential backoff.
 * - Clients with different certificates count as different addresses, because a load balancer is one address.
 * - A repeat of the last wrong password causes no pause. It comes from a client that still has an old password.
 */

/** A login that waits for its check. */
export interface Attempt {
  readonly address: string;
  /** The name in the certificate of the client, if it has one. */
  readonly certificate?: string | undefined;
  readonly user: string;
  /** The password, to recognise a repeat. Without it, each failure counts as a new guess. */
  readonly password?: string | undefined;
}

/** Half of the requests that a proxy may have at a node, so that waiting logins leave room for other requests. */
export const WAITING_MAX = 4_096;
/** The pause after the first wrong password. Each further one doubles it. */
const PAUSE_MS_MIN = 50;
export const PAUSE_MS_MAX = 1_000;
/** Wrong passwords are forgotten after this time without another one. */
const REMEMBERED_MS = 60_000;
/** The limit on remembered pauses. Checks are slow, so a node does not reach it within `REMEMBERED_MS`. */
const REMEMBERED_MAX = 10_000;

interface Pause {
  readonly ms: number;
  readonly until: number;
  /** The last wrong password. */
  readonly password: string | undefined;
  /**
   * The order flips with each wrong password. The newest attempt must get turns, or the real user would wait behind all earlier
   * guesses. So must the oldest, or a client that repeats a wrong password would always be first.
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
  readonly #parallel: number;
  /** The sources that have waiting attempts, in round-robin order. */
  readonly #sources = new Map<string, Source<Item>>();
  /**
   * The pauses by `userKey`, oldest first. A source has an entry too, under `sourceKey`, but only for its
   * `isNewestFirst`.
   */
  readonly #pauses = new Map<string, Pause>();
  readonly #running = new Set<Item>();
  #size = 0;
  #resumeAt = Infinity;

  /** `parallel` is how many checks may run at the same time. */
  constructor(parallel: number) {
    this.#parallel = parallel;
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
   * reject: the oldest one of the address and user that have the most.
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

  /** Returns the attempt to check now, or null. `done` must follow for it. */
  next(now: number): Item | null {
    this.#resumeAt = Infinity;
    if (this.#running.size >= this.#parallel) return null;
    for (const [address, source] of this.#sources) {
      // The order of a source's users flips too, for the reason given at `isNewestFirst`.
      const isReversed = this.#findPause(address, now)?.isNewestFirst === true;
      for (const [user, items] of isReversed ? [...source.users].reverse() : source.users) {
        const [oldest] = items;
        if (oldest === undefined || !this.#checkPause(oldest, now)) continue;
        const isNewestFirst = this.#findPause(userKey(oldest), now)?.isNewestFirst === true;
        const item = (isNewestFirst ? items.pop() : items.shift()) ?? oldest;
        if (!isReversed) moveToEnd(source.users, user, items);
        moveToEnd(this.#sources, address, source);
        this.#countRemoval(item);
        this.#running.add(item);
        return item;
      }
    }
    return null;
  }

  /**
   * Records the result of a check. A right password does not end the pauses, because an attacker at the same address
   * would profit from that.
   */
  done(item: Item, wasWrong: boolean, now: number): void {
    this.#running.delete(item);
    if (!wasWrong) return;
    const { password } = item;
    const last = this.#findPause(userKey(item), now);
    const isRepeat = password !== undefined && password === last?.password;
    const ms = isRepeat ? last.ms : Math.min(PAUSE_MS_MAX, 2 * (last?.ms ?? PAUSE_MS_MIN / 2));
    // A repeat may have been checked at the same time as the first guess. It must not shorten that guess's pause.
    const until = isRepeat ? Math.max(now, last.until) : now + ms;
    this.#pause(userKey(item), { ms, until, password }, now);
    this.#pause(sourceKey(item), { ms: 0, until: now, password: undefined }, now);
    for (const oldest of this.#pauses.keys()) {
      if (this.#pauses.size <= REMEMBERED_MAX) break;
      this.#pauses.delete(oldest);
    }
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

  /** Returns false during a pause, and lowers `#resumeAt` to its end. After the pause, attempts run one at a time. */
  #checkPause(item: Item, now: number): boolean {
    const key = userKey(item);
    const pause = this.#findPause(key, now);
    if (pause === undefined) return true;
    if (now >= pause.until) return ![...this.#running].some((other) => userKey(other) === key);
    this.#resumeAt = Math.min(this.#resumeAt, pause.until);
    return false;
  }

  #pause(key: string, pause: Omit<Pause, 'isNewestFirst'>, now: number): void {
    const isNewestFirst = this.#findPause(key, now)?.isNewestFirst !== true;
    moveToEnd(this.#pauses, key, { ...pause, isNewestFirst });
  }

  #findPause(key: string, now: number): Pause | undefined {
    const pause = this.#pauses.get(key);
    return pause !== undefined && now < pause.until + REMEMBERED_MS ? pause : undefined;
  }

  /** Updates the counts after an attempt was taken from its list. */
  #countRemoval(item: Item): void {
    const [address, { user }] = [sourceKey(item), item];
    const source = this.#sources.get(address);
    if (source === undefined) return;
    this.#size -= 1;
    source.size -= 1;
    if (source.users.get(user)?.length === 0) source.users.delete(user);
    if (source.size === 0) this.#sources.delete(address);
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
