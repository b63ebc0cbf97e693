/**
 * A login is a token that a user got for a correct password. Logins are replicated, so that every node accepts a token.
 * The table has only the digest of each token, so a stolen data file is not enough to use a login.
 */
import { binarySearch } from '../../collections/binary-search.js';
import { checkAscending, checkEqual, checkSameMembers, sumOf } from '../../invariants/checks.js';

export interface Login {
  /** The index of the log entry that began the login. This index is also the id of the login. */
  readonly index: number;
  readonly digest: string;
  readonly user: string;
}

/** Logins expire, so only a flood reaches this limit. A full table takes about 20 MB. */
export const LOGINS_MAX = 50_000;
/** The approximate memory of a login without the name of its user, in bytes. */
const MEMORY_OF_LOGIN = 400;

export class LoginTable {
  /** All logins, the oldest first. */
  readonly #all: Login[] = [];
  readonly #byDigest = new Map<string, Login>();
  /** The logins of each user, the oldest first. */
  readonly #byUser = new Map<string, Set<Login>>();
  #memory = 0;

  /** `logins` must be sorted by index. */
  constructor(logins: Iterable<Login> = []) {
    for (const login of logins) this.add(login);
  }

  /** Approximately how much memory the table takes, in bytes. The value is the same on all replicas. */
  get memory(): number {
    return this.#memory;
  }

  all(): readonly Login[] {
    return this.#all.slice();
  }

  findByDigest(digest: string): Login | undefined {
    return this.#byDigest.get(digest);
  }

  findByIndex(index: number): Login | undefined {
    const login = this.#all[this.#countUpTo(index) - 1];
    return login?.index === index ? login : undefined;
  }

  /** Returns up to `max` logins that began after the entry `index`, in that order. */
  listAfter(index: number, max: number): readonly Login[] {
    const first = this.#countUpTo(index);
    return this.#all.slice(first, first + max);
  }

  /**
   * `login` must be newer than all others. If the table is full, the oldest login of the user with the most logins
   * ends. So a user who floods the table can't end the logins of others.
   */
  add(login: Login): void {
    const replaced =
      this.#byDigest.get(login.digest) ??
      (this.#all.length < LOGINS_MAX ? undefined : this.#chooseLoginToEvict());
    if (replaced !== undefined) this.end(replaced.index);
    this.#all.push(login);
    this.#byDigest.set(login.digest, login);
    this.#byUser.set(login.user, (this.#byUser.get(login.user) ?? new Set<Login>()).add(login));
    this.#memory += estimateLoginMemory(login);
  }

  end(index: number): void {
    const login = this.findByIndex(index);
    if (login === undefined) return;
    this.#all.splice(this.#countUpTo(index) - 1, 1);
    this.#byDigest.delete(login.digest);
    const userLogins = this.#byUser.get(login.user);
    userLogins?.delete(login);
    if (userLogins?.size === 0) this.#byUser.delete(login.user);
    this.#memory -= estimateLoginMemory(login);
  }

  withoutUser(user: string): LoginTable {
    if (!this.#byUser.has(user)) return this;
    return new LoginTable(this.#all.filter((login) => login.user !== user));
  }

  /** A tie between users goes to the older login, because the order of `#byUser` may differ between replicas. */
  #chooseLoginToEvict(): Login | undefined {
    let victim: Login | undefined;
    let countMax = 0;
    for (const userLogins of this.#byUser.values()) {
      if (userLogins.size < countMax) continue;
      const [oldest] = userLogins;
      if (userLogins.size > countMax || (oldest?.index ?? 0) < (victim?.index ?? 0))
        victim = oldest;
      countMax = userLogins.size;
    }
    return victim;
  }

  #countUpTo(index: number): number {
    return binarySearch(0, this.#all.length, (at) => (this.#all[at] as Login).index > index);
  }

  checkInvariants(): void {
    const all = this.#all;
    checkAscending(
      'the logins are in order',
      all.map(({ index }) => index),
    );
    checkSameMembers('the index of digests has the logins', this.#byDigest.values(), all);
    checkEqual(
      'the memory of the logins is their sum',
      this.#memory,
      sumOf(all, estimateLoginMemory),
    );

    const listed = [...this.#byUser.values()].flatMap((logins) => [...logins]);
    checkSameMembers('the index of users has the logins', listed, all);
    checkSameMembers(
      'only users with a login are listed',
      this.#byUser.keys(),
      all.map(({ user }) => user),
    );
  }
}

const estimateLoginMemory = ({ user }: Login): number => MEMORY_OF_LOGIN + 2 * user.length;
