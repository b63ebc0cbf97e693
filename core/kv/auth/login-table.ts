/** The users that are logged in. The state has only the digest of each token, so a data file is not enough to use a login. */

export interface Login {
  /** The index of the log entry that began it. It is also its id. */
  readonly index: number;
  /** The digest of its token. */
  readonly digest: string;
  readonly user: string;
}

/** Logins expire, so only a flood reaches this number. It takes about 20 MB. */
export const LOGINS_MAX = 50_000;
/** In bytes, without the name of the user. */
const MEMORY_OF_LOGIN = 400;

export class LoginTable {
  /** Ascending by index. */
  readonly #all: Login[] = [];
  readonly #byDigest = new Map<string, Login>();
  /** Each set has the oldest first. */
  readonly #byUser = new Map<string, Set<Login>>();
  #memory = 0;

  /** `logins`: ascending by index. */
  constructor(logins: Iterable<Login> = []) {
    for (const login of logins) this.add(login);
  }

  /** Approximately how much memory it takes, in bytes. The same on all replicas. */
  get memory(): number {
    return this.#memory;
  }

  /** A copy, ascending by index. */
  all(): readonly Login[] {
    return this.#all.slice();
  }

  withDigest(digest: string): Login | undefined {
    return this.#byDigest.get(digest);
  }

  withIndex(index: number): Login | undefined {
    const login = this.#all[this.#countUpTo(index) - 1];
    return login?.index === index ? login : undefined;
  }

  /** Up to `max` logins that began after the entry `index`, in that order. */
  following(index: number, max: number): readonly Login[] {
    const first = this.#countUpTo(index);
    return this.#all.slice(first, first + max);
  }

  /**
   * `login` must be newer than all others. If the table is full, the oldest login of the user with the most logins ends.
   * So a user who floods it can't end the logins of others.
   */
  add(login: Login): void {
    const replaced =
      this.#byDigest.get(login.digest) ??
      (this.#all.length < LOGINS_MAX ? undefined : this.#oldestOfLargestUser());
    if (replaced !== undefined) this.end(replaced.index);
    this.#all.push(login);
    this.#byDigest.set(login.digest, login);
    this.#byUser.set(login.user, (this.#byUser.get(login.user) ?? new Set<Login>()).add(login));
    this.#memory += memoryOf(login);
  }

  /** Does nothing if there is no such login. */
  end(index: number): void {
    const login = this.withIndex(index);
    if (login === undefined) return;
    this.#all.splice(this.#countUpTo(index) - 1, 1);
    this.#byDigest.delete(login.digest);
    const own = this.#byUser.get(login.user);
    own?.delete(login);
    if (own?.size === 0) this.#byUser.delete(login.user);
    this.#memory -= memoryOf(login);
  }

  /** Returns a table without the logins of this user. */
  without(user: string): LoginTable {
    if (!this.#byUser.has(user)) return this;
    return new LoginTable(this.#all.filter((login) => login.user !== user));
  }

  /** The order of `#byUser` differs after a snapshot, so the result must not depend on it. */
  #oldestOfLargestUser(): Login | undefined {
    let found: Login | undefined;
    let most = 0;
    for (const own of this.#byUser.values()) {
      if (own.size < most) continue;
      const [oldest] = own;
      if (own.size > most || (oldest?.index ?? 0) < (found?.index ?? 0)) found = oldest;
      most = own.size;
    }
    return found;
  }

  #countUpTo(index: number): number {
    let [low, high] = [0, this.#all.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#all[middle]?.index ?? Infinity) <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

const memoryOf = ({ user }: Login): number => MEMORY_OF_LOGIN + 2 * user.length;
