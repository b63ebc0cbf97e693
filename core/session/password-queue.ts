/**
 * Decides whose password is checked next. Addresses take turns, and so do the user names of one address. After a wrong
 * password, that name must pause at that address. So guessing is slow, and does not delay other addresses. Guesses for one name
 * do not delay other names either. No account is ever locked. Clients with different certificates count as different
 * addresses, because a load balancer is one address. A repeat of the last wrong password is no guess, and causes no pause: it
 * comes from clients that still have an old password.
 */

/** The sender that waits for a check. */
export interface Attempt {
  readonly address: string;
  /** The name in the certificate of the client; undefined: it has none. */
  readonly certificate?: string | undefined;
  readonly user: string;
  /** Undefined: it is not known, so it repeats none. */
  readonly password?: string | undefined;
}

/** Half of the requests that a proxy may have at a node, so that other requests still pass. */
export const WAITING_MAX = 4_096;
/** The pause after the first wrong password, ms. Each further one doubles it. */
const PAUSE_MS_MIN = 50;
export const PAUSE_MS_MAX = 1_000;
/** Wrong passwords are forgotten after this time without another one, ms. */
const REMEMBERED_MS = 60_000;
/** Each takes a check, so a node can't have more within `REMEMBERED_MS`. */
const REMEMBERED_MAX = 10_000;

interface Pause {
  readonly ms: number;
  readonly until: number;
  /** The last wrong one. */
  readonly password: string | undefined;
  /**
   * It changes with each wrong password. The newest attempt must get turns, or the real user would wait behind all earlier
   * guesses. So must the oldest, or a client that repeats a wrong password would always be first.
   */
  readonly isNewestFirst: boolean;
}

interface Source<Item> {
  /** By user, in the order of their turns. None is empty. */
  readonly users: Map<string, Item[]>;
  size: number;
}

export class PasswordQueue<Item extends Attempt> {
  readonly #parallel: number;
  /** By address, in the order of their turns. None is empty. */
  readonly #sources = new Map<string, Source<Item>>();
  /** By `keyOf`, the oldest first. An address itself never pauses: its entry only says that it has guessed. */
  readonly #pauses = new Map<string, Pause>();
  readonly #running = new Set<Item>();
  #size = 0;
  #resumeAt = Infinity;

  /** `parallel`: how many checks may run at the same time. */
  constructor(parallel: number) {
    this.#parallel = parallel;
  }

  /** How many attempts wait. */
  get size(): number {
    return this.#size;
  }

  /** After `next` has returned null: when a pause ends for which an attempt waits, ms; Infinity: there is none. */
  get resumeAt(): number {
    return this.#resumeAt;
  }

  /**
   * Returns the attempt that must be rejected because too many wait, or null. It is the oldest one of the address and user
   * that have the most.
   */
  add(item: Item): Item | null {
    const source = this.#sources.get(sourceOf(item)) ?? {
      users: new Map<string, Item[]>(),
      size: 0,
    };
    const items = source.users.get(item.user) ?? [];
    items.push(item);
    moveToEnd(source.users, item.user, items);
    this.#sources.set(sourceOf(item), source);
    source.size += 1;
    this.#size += 1;
    if (this.#size <= WAITING_MAX) return null;
    const largest = largestOf(this.#sources.values(), ({ size }) => size) ?? source;
    const rejected = largestOf(largest.users.values(), ({ length }) => length)?.shift() ?? item;
    this.#removed(rejected);
    return rejected;
  }

  /** Returns the attempt to check now, or null. `done` must follow for it. */
  next(now: number): Item | null {
    this.#resumeAt = Infinity;
    if (this.#running.size >= this.#parallel) return null;
    for (const [address, source] of this.#sources) {
      const isReversed = this.#pauseOf(address, now)?.isNewestFirst === true;
      for (const [user, items] of isReversed ? [...source.users].reverse() : source.users) {
        const [oldest] = items;
        if (oldest === undefined || !this.#mayRun(oldest, now)) continue;
        const isNewestFirst = this.#pauseOf(keyOf(oldest), now)?.isNewestFirst === true;
        const item = (isNewestFirst ? items.pop() : items.shift()) ?? oldest;
        if (!isReversed) moveToEnd(source.users, user, items);
        moveToEnd(this.#sources, address, source);
        this.#removed(item);
        this.#running.add(item);
        return item;
      }
    }
    return null;
  }

  /** A right password does not end the pauses: a guesser at the same address would profit from that. */
  done(item: Item, wasWrong: boolean, now: number): void {
    this.#running.delete(item);
    if (!wasWrong) return;
    const { password } = item;
    const last = this.#pauseOf(keyOf(item), now);
    const isRepeat = password !== undefined && password === last?.password;
    const ms = isRepeat ? last.ms : Math.min(PAUSE_MS_MAX, 2 * (last?.ms ?? PAUSE_MS_MIN / 2));
    // A repeat that was checked beside the guess must not end its pause.
    const until = isRepeat ? Math.max(now, last.until) : now + ms;
    this.#pause(keyOf(item), { ms, until, password }, now);
    this.#pause(sourceOf(item), { ms: 0, until: now, password: undefined }, now);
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
    for (const item of taken) this.#removed(item);
    return taken;
  }

  /** After a wrong password, the attempts of this address and user run one at a time. */
  #mayRun(item: Item, now: number): boolean {
    const key = keyOf(item);
    const pause = this.#pauseOf(key, now);
    if (pause === undefined) return true;
    if (now >= pause.until) return ![...this.#running].some((other) => keyOf(other) === key);
    this.#resumeAt = Math.min(this.#resumeAt, pause.until);
    return false;
  }

  #pause(key: string, pause: Omit<Pause, 'isNewestFirst'>, now: number): void {
    const isNewestFirst = this.#pauseOf(key, now)?.isNewestFirst !== true;
    moveToEnd(this.#pauses, key, { ...pause, isNewestFirst });
  }

  #pauseOf(key: string, now: number): Pause | undefined {
    const pause = this.#pauses.get(key);
    return pause !== undefined && now < pause.until + REMEMBERED_MS ? pause : undefined;
  }

  /** The attempt is no longer in its list. */
  #removed(item: Item): void {
    const [address, { user }] = [sourceOf(item), item];
    const source = this.#sources.get(address);
    if (source === undefined) return;
    this.#size -= 1;
    source.size -= 1;
    if (source.users.get(user)?.length === 0) source.users.delete(user);
    if (source.size === 0) this.#sources.delete(address);
  }
}

const sourceOf = ({ address, certificate }: Attempt): string =>
  JSON.stringify([address, certificate]);
const keyOf = (attempt: Attempt): string => sourceOf(attempt) + attempt.user;

function moveToEnd<Value>(map: Map<string, Value>, key: string, value: Value): void {
  map.delete(key);
  map.set(key, value);
}

/** Of several equal ones, the first. */
function largestOf<Value>(
  values: Iterable<Value>,
  sizeOf: (value: Value) => number,
): Value | undefined {
  let largest: Value | undefined;
  for (const value of values) {
    if (largest === undefined || sizeOf(value) > sizeOf(largest)) largest = value;
  }
  return largest;
}
