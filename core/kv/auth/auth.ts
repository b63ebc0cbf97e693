/**
 * Users, roles and permissions, as in etcd. A user has roles, and a role permits reading or writing ranges of keys. The
 * user `root` has the role `root`, which permits everything. Nothing is checked until authentication is enabled.
 *
 * The state has no password and no token: only the bcrypt hash of each password (`verifier.ts`), and the digest of each
 * token (`login-table.ts`).
 */
import { LoginTable, type Login } from './login-table.js';
import * as refusal from '../refusal.js';
import { binarySearch } from '../../collections/binary-search.js';
import type { AuthChange, ByteString, KeyRange, LogIn, Permission, Refused } from '../types.js';
import { BCRYPT_COST, parseCost, LOCKED, NO_PASSWORD } from './verifier.js';
import { exclusiveEnd } from '../data/key-range.js';

/** The name of the user and of the role that may do everything. */
export const ROOT = 'root';

/** The request has neither a token nor the certificate of a user. */
export const NO_LOGIN = undefined;
/** The request has a token that is not valid, or no longer. No user can have this name. */
export const LOGIN_ENDED = '';

/** Who sends a request: the name of a user, `NO_LOGIN`, or `LOGIN_ENDED`. The log stores the user in this form. */
export type RequestUser = string | typeof NO_LOGIN;

export const isLoggedIn = (user: RequestUser): user is string =>
  user !== NO_LOGIN && user !== LOGIN_ENDED;

export interface User {
  /** The bcrypt hash of the password, or `LOCKED` or `NO_PASSWORD`, which match no password. */
  readonly verifier: string;
  /** The revision of the tables at which the password was set, or 0 if it came from etcd's snapshot. */
  readonly passwordRevision: number;
  readonly roles: readonly string[];
}

export interface AuthTables {
  readonly enabled: boolean;
  /**
   * The revision of these tables. As in etcd, it grows with each change of users and roles, and when authentication is
   * disabled.
   */
  readonly revision: number;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, readonly Permission[]>;
}

/** What a snapshot or a backup has about users. These contents never change. */
export interface AuthContents {
  readonly tables: AuthTables;
  readonly logins: readonly Login[];
}

const EMPTY_TABLES: AuthTables = {
  enabled: false,
  revision: 1,
  users: new Map(),
  roles: new Map(),
};

interface UserRights {
  readonly isRoot: boolean;
  /** The gaps between the user's permissions: the keys that the user may not read, and may not write. */
  readonly read: readonly KeyRange[];
  readonly write: readonly KeyRange[];
}

/** A change returns a new `Auth`, so that an open snapshot can read the old tables. Only logins change in place. */
export class Auth {
  readonly tables: AuthTables;
  readonly logins: LoginTable;
  readonly #memoryOfTables: number;
  readonly #rightsCache = new Map<string, UserRights>();
  #highestCost: number | undefined;

  constructor(tables: AuthTables = EMPTY_TABLES, logins = new LoginTable()) {
    this.tables = tables;
    this.logins = logins;
    this.#memoryOfTables = estimateTablesMemory(tables);
  }

  /**
   * Approximately how much memory the users, roles and logins take, in bytes. The value is the same on all replicas.
   */
  get memory(): number {
    return this.#memoryOfTables + this.logins.memory;
  }

  /** The highest bcrypt cost of all passwords, and at least the cost of a new password. */
  get highestCost(): number {
    return (this.#highestCost ??= [...this.tables.users.values()].reduce(
      (highest, { verifier }) => Math.max(highest, parseCost(verifier) ?? 0),
      BCRYPT_COST,
    ));
  }

  get enabled(): boolean {
    return this.tables.enabled;
  }

  /** Returns a copy for a snapshot, which is written while logins begin and end. */
  contents(): AuthContents {
    return { tables: this.tables, logins: this.logins.all() };
  }

  /** Returns the contents for a backup. Logins are left out, because the restored cluster has other clients. */
  withoutLogins(): AuthContents {
    return { tables: this.tables, logins: [] };
  }

  /** Returns the user whose token has this digest, or undefined if there is no such login. */
  userOf(digest: string): string | undefined {
    return this.logins.findByDigest(digest)?.user;
  }

  isRoot(user: string): boolean {
    return this.#getRights(user).isRoot;
  }

  mayRead(user: string, range: KeyRange): boolean {
    const { isRoot, read } = this.#getRights(user);
    return isRoot || avoidsGaps(read, range);
  }

  mayWrite(user: string, range: KeyRange): boolean {
    const { isRoot, write } = this.#getRights(user);
    return isRoot || avoidsGaps(write, range);
  }

  /** Returns the parts of the keyspace that the user may not read, or may not write, in order. */
  forbiddenRanges(user: string, access: 'read' | 'write'): readonly KeyRange[] {
    const rights = this.#getRights(user);
    return rights.isRoot ? [] : rights[access];
  }

  /**
   * Lists the users and roles that this user may see, sorted by name. `all` is true if the lists are complete:
   * for root, and while authentication is disabled. Only then does `includeHashes` add the password hashes,
   * which a backup needs.
   */
  viewFor(user: string | undefined, includeHashes = false) {
    const { enabled, revision, users, roles } = this.tables;
    const all = !enabled || (user !== undefined && this.isRoot(user));
    const caller = user === undefined ? undefined : users.get(user);
    const isVisible = (name: string): boolean => all || caller?.roles.includes(name) === true;
    return {
      enabled,
      revision,
      all,
      users: [...users]
        .filter(([name]) => all || name === user)
        .map(([name, { roles: granted, verifier }]) => ({
          name,
          roles: granted,
          hasPassword: verifier !== NO_PASSWORD && verifier !== LOCKED,
          verifier: includeHashes && all ? verifier : '',
        }))
        .sort(byName),
      roles: [...roles]
        .filter(([name]) => isVisible(name))
        .map(([name, permissions]) => ({ name, permissions }))
        .sort(byName),
    };
  }

  withChange(change: AuthChange): Auth | Refused {
    const tables = this.#changeTables(change);
    // Only a refusal has a `kind`.
    if ('kind' in tables) return tables;
    if (tables === this.tables) return this;
    const revision = tables.revision + (change.change === 'enable' ? 0 : 1);
    return new Auth({ ...tables, revision }, this.#loginsAfter(change));
  }

  /** Begins the login of the log entry `index`. Returns why it is refused, or null. */
  logIn({ user, digest, checkedAt }: LogIn, index: number): Refused | null {
    if (!this.enabled) return refusal.authDisabled();
    const existing = this.tables.users.get(user);
    // The leader verified the password at the revision `checkedAt`. The password may have changed since then.
    if (existing === undefined || existing.passwordRevision > checkedAt)
      return refusal.loginFailed();
    this.logins.add({ index, digest, user });
    return null;
  }

  #loginsAfter({ change, user }: AuthChange): LoginTable {
    if (change === 'disable') return new LoginTable();
    const endsLogins = change === 'remove-user' || change === 'set-password';
    return endsLogins ? this.logins.withoutUser(user) : this.logins;
  }

  /** Returns the present tables if there is nothing to change. */
  #changeTables(change: AuthChange): AuthTables | Refused {
    const { tables } = this;
    const { enabled, users } = tables;
    const { user, role, verifier } = change;
    const passwordRevision = tables.revision + 1;
    const existing = users.get(user);
    switch (change.change) {
      case 'enable':
        if (!users.has(ROOT)) return refusal.noRootUser();
        if (!hasRootRole(users.get(ROOT))) return refusal.noRootRole();
        return enabled ? tables : { ...tables, enabled: true };
      case 'disable':
        return enabled ? { ...tables, enabled: false } : tables;
      case 'add-user':
        if (user === '') return refusal.emptyName('user');
        if (existing !== undefined) return refusal.userExists(user);
        return this.#withUser(user, { verifier, passwordRevision, roles: [] });
      case 'add-role':
      case 'remove-role':
      case 'grant-permission':
      case 'revoke-permission':
        return this.#changeRole(change);
      default: // The other changes need an existing user.
    }
    if (existing === undefined) return refusal.userNotFound(user);
    const { roles } = existing;
    switch (change.change) {
      case 'remove-user':
        if (enabled && user === ROOT) return refusal.rootCannotBeRemoved();
        return { ...tables, users: without(users, user) };
      case 'set-password':
        // As in etcd, a user who was added without a password never gets one.
        if (existing.verifier === NO_PASSWORD)
          return this.#withUser(user, { ...existing, passwordRevision });
        return this.#withUser(user, { verifier: verifier || LOCKED, passwordRevision, roles });
      case 'grant-role':
        if (role !== ROOT && !tables.roles.has(role)) return refusal.roleNotFound(role);
        if (roles.includes(role)) return tables;
        return this.#withUser(user, { ...existing, roles: [...roles, role].sort() });
      case 'revoke-role':
        if (enabled && user === ROOT && role === ROOT) return refusal.rootCannotBeRemoved();
        if (!roles.includes(role)) return refusal.roleNotGranted(user, role);
        return this.#withUser(user, { ...existing, roles: roles.filter((each) => each !== role) });
    }
  }

  #changeRole({ change, role, permission }: AuthChange): AuthTables | Refused {
    const { enabled, roles, users } = this.tables;
    const existing = roles.get(role);
    if (change === 'add-role') {
      if (role === '') return refusal.emptyName('role');
      return existing === undefined ? this.#withRole(role, []) : refusal.roleExists(role);
    }
    if (change === 'remove-role' && enabled && role === ROOT) return refusal.rootCannotBeRemoved();
    if (change === 'grant-permission' && !isNonEmptyRange(permission))
      return refusal.badPermission();
    if (existing === undefined) return refusal.roleNotFound(role);
    if (change === 'remove-role') {
      const updatedUsers = [...users].map(([name, user]): [string, User] => {
        return [name, { ...user, roles: user.roles.filter((each) => each !== role) }];
      });
      return { ...this.tables, users: new Map(updatedUsers), roles: without(roles, role) };
    }
    if (permission === null) return refusal.badPermission();
    const sameRange = existing.find((each) => isSameRange(each, permission));
    if (change === 'grant-permission') {
      const replaced = existing.map((each) => (each === sameRange ? permission : each));
      return this.#withRole(role, sameRange ? replaced : [...existing, permission].sort(byKey));
    }
    if (sameRange === undefined) return refusal.permissionNotGranted(role, permission.key);
    const others = existing.filter((each) => each !== sameRange);
    return this.#withRole(role, others);
  }

  #withUser(name: string, user: User): AuthTables {
    return { ...this.tables, users: new Map(this.tables.users).set(name, user) };
  }

  #withRole(name: string, permissions: readonly Permission[]): AuthTables {
    return { ...this.tables, roles: new Map(this.tables.roles).set(name, permissions) };
  }

  #getRights(name: string): UserRights {
    const cached = this.#rightsCache.get(name);
    if (cached !== undefined) return cached;
    const { users, roles } = this.tables;
    const user = users.get(name);
    const permissions = (user?.roles ?? []).flatMap((role) => roles.get(role) ?? []).sort(byKey);
    const rights = {
      isRoot: hasRootRole(user),
      read: findGaps(permissions.filter(({ access }) => access !== 'write')),
      write: findGaps(permissions.filter(({ access }) => access !== 'read')),
    };
    this.#rightsCache.set(name, rights);
    return rights;
  }
}

function hasRootRole(user: User | undefined): boolean {
  return user?.roles.includes(ROOT) === true;
}

/** Returns the gaps: the ranges of keys that no permission covers. The permissions must be sorted by key. */
function findGaps(permissions: readonly Permission[]): KeyRange[] {
  const gaps: KeyRange[] = [];
  let coveredUpTo: ByteString = '\0'; // The smallest key.
  for (const permission of permissions) {
    if (permission.key > coveredUpTo) gaps.push({ key: coveredUpTo, end: permission.key });
    const upTo = exclusiveEnd(permission);
    if (upTo === null) return gaps;
    if (upTo > coveredUpTo) coveredUpTo = upTo;
  }
  return [...gaps, { key: coveredUpTo, end: '\0' }]; // As an end, '\0' means unbounded.
}

/** Returns the gap that contains the key, or else the next gap. */
export function findNextGap(gaps: readonly KeyRange[], key: ByteString): KeyRange | undefined {
  const endsLater = (at: number): boolean => {
    const end = exclusiveEnd(gaps[at] as KeyRange);
    return end === null || end > key;
  };
  return gaps[binarySearch(0, gaps.length, endsLater)];
}

/**
 * Returns whether no key of the range is in a gap. As in etcd, an empty range counts as its first key. The empty key is
 * always forbidden.
 */
function avoidsGaps(gaps: readonly KeyRange[], range: KeyRange): boolean {
  if (range.key === '') return false;
  const [gap, end] = [findNextGap(gaps, range.key), exclusiveEnd(range)];
  return gap === undefined || (gap.key > range.key && end !== null && gap.key >= end);
}

function isNonEmptyRange(range: KeyRange | null): boolean {
  if (range === null) return false;
  const { key, end } = range;
  return key !== '' && (end === null || end === '\0' || key < end);
}

const isSameRange = (a: KeyRange, b: KeyRange): boolean => a.key === b.key && a.end === b.end;

const byName = (a: { readonly name: string }, b: { readonly name: string }): number =>
  a.name < b.name ? -1 : 1;

/** As in etcd, permissions with the same key keep their order. */
function byKey(a: KeyRange, b: KeyRange): number {
  if (a.key === b.key) return 0;
  return a.key < b.key ? -1 : 1;
}

function without<Value>(map: ReadonlyMap<string, Value>, name: string): ReadonlyMap<string, Value> {
  const rest = new Map(map);
  rest.delete(name);
  return rest;
}

/** The approximate memory of a user, a role or a permission without its strings, in bytes. */
const MEMORY_OF_ENTRY = 300;

const MEMORY_OF_STRING = 32;

/** A name may need two bytes for each character. */
const memoryOfName = (name: string): number => MEMORY_OF_STRING + 2 * name.length;

function estimateTablesMemory({ users, roles }: AuthTables): number {
  let bytes = 0;
  for (const [name, user] of users) {
    bytes += MEMORY_OF_ENTRY + memoryOfName(name) + user.verifier.length;
    for (const role of user.roles) bytes += memoryOfName(role);
  }
  for (const [name, permissions] of roles) {
    bytes += MEMORY_OF_ENTRY + memoryOfName(name);
    for (const { key, end } of permissions)
      bytes += MEMORY_OF_ENTRY + key.length + (end?.length ?? 0);
  }
  return bytes;
}
