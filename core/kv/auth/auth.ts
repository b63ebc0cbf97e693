/**
 * Users, roles and permissions, as in etcd. A user has roles, and a role permits reading or writing ranges of keys. The
 * user `root` has the role `root`, which permits everything. Nothing is checked until authentication is enabled.
 *
 * The state has no password and no token: only the bcrypt hash of each password (`verifier.ts`), and the digest of each
 * token (`login-table.ts`).
 */
import { LoginTable, type Login } from './login-table.js';
import * as refusal from '../refusal.js';
import { avoidsGaps, findGaps } from './gaps.js';
import type { AuthChange, KeyRange, LogIn, Permission, Refused } from '../types.js';
import { BCRYPT_COST, parseCost, LOCKED, NO_PASSWORD } from './verifier.js';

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
  /** The keys that the user may not read, and may not write: the gaps between the user's permissions (`gaps.ts`). */
  readonly unreadable: readonly KeyRange[];
  readonly unwritable: readonly KeyRange[];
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
    this.#highestCost ??= [...this.tables.users.values()].reduce(
      (highest, { verifier }) => Math.max(highest, parseCost(verifier) ?? 0),
      BCRYPT_COST,
    );
    return this.#highestCost;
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
    const { isRoot, unreadable } = this.#getRights(user);
    return isRoot || avoidsGaps(unreadable, range);
  }

  mayWrite(user: string, range: KeyRange): boolean {
    const { isRoot, unwritable } = this.#getRights(user);
    return isRoot || avoidsGaps(unwritable, range);
  }

  /** Returns the parts of the keyspace that the user may not read, or may not write, in order. */
  forbiddenRanges(user: string, access: 'read' | 'write'): readonly KeyRange[] {
    const { isRoot, unreadable, unwritable } = this.#getRights(user);
    if (isRoot) return [];
    return access === 'read' ? unreadable : unwritable;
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

  /** Returns the state after the change, which is this object if the change has no effect. */
  withChange(change: AuthChange): Auth | Refused {
    const tables = changeTables(this.tables, change);
    // Only a refusal has a `kind`.
    if ('kind' in tables) return tables;
    if (tables === this.tables) return this;

    const revision = tables.revision + (change.change === 'enable' ? 0 : 1);
    return new Auth({ ...tables, revision }, this.#loginsAfter(change));
  }

  /**
   * Begins the login of the log entry `index`. Returns why it is refused, or null.
   *
   * The leader has verified the password, but that is not enough:
   * 1. The leader begins to verify a password, at the revision `checkedAt` of the tables.
   * 2. A change of this password is applied. It ends all logins of the user.
   * 3. The login is applied. Without the check of the revisions, the old password would now have a valid token.
   */
  logIn({ user, digest, checkedAt }: LogIn, index: number): Refused | null {
    if (!this.enabled) return refusal.authDisabled();
    const existing = this.tables.users.get(user);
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

  #getRights(name: string): UserRights {
    const cached = this.#rightsCache.get(name);
    if (cached !== undefined) return cached;

    const { users, roles } = this.tables;
    const user = users.get(name);
    const permissions = (user?.roles ?? []).flatMap((role) => roles.get(role) ?? []).sort(byKey);
    const rights = {
      isRoot: hasRootRole(user),
      unreadable: findGaps(permissions.filter(({ access }) => access !== 'write')),
      unwritable: findGaps(permissions.filter(({ access }) => access !== 'read')),
    };
    this.#rightsCache.set(name, rights);
    return rights;
  }
}

/** Returns new tables, or the same object if there is nothing to change. The caller increases the revision. */
function changeTables(tables: AuthTables, change: AuthChange): AuthTables | Refused {
  switch (change.change) {
    case 'enable':
      return enable(tables);
    case 'disable':
      return tables.enabled ? { ...tables, enabled: false } : tables;
    case 'add-user':
      return addUser(tables, change);
    case 'remove-user':
      return removeUser(tables, change);
    case 'set-password':
      return setPassword(tables, change);
    case 'grant-role':
      return grantRole(tables, change);
    case 'revoke-role':
      return revokeRole(tables, change);
    case 'add-role':
      return addRole(tables, change);
    case 'remove-role':
      return removeRole(tables, change);
    case 'grant-permission':
      return grantPermission(tables, change);
    case 'revoke-permission':
      return revokePermission(tables, change);
  }
}

function enable(tables: AuthTables): AuthTables | Refused {
  const root = tables.users.get(ROOT);
  if (root === undefined) return refusal.noRootUser();
  if (!hasRootRole(root)) return refusal.noRootRole();

  return tables.enabled ? tables : { ...tables, enabled: true };
}

function addUser(tables: AuthTables, { user, verifier }: AuthChange): AuthTables | Refused {
  if (user === '') return refusal.emptyName('user');
  if (tables.users.has(user)) return refusal.userExists(user);

  return withUser(tables, user, { verifier, passwordRevision: tables.revision + 1, roles: [] });
}

function removeUser(tables: AuthTables, { user }: AuthChange): AuthTables | Refused {
  if (!tables.users.has(user)) return refusal.userNotFound(user);
  if (tables.enabled && user === ROOT) return refusal.rootCannotBeRemoved();

  return { ...tables, users: without(tables.users, user) };
}

function setPassword(tables: AuthTables, { user, verifier }: AuthChange): AuthTables | Refused {
  const existing = tables.users.get(user);
  if (existing === undefined) return refusal.userNotFound(user);

  return withUser(tables, user, {
    // As in etcd, a user who was added without a password never gets one.
    verifier: existing.verifier === NO_PASSWORD ? NO_PASSWORD : verifier || LOCKED,
    passwordRevision: tables.revision + 1,
    roles: existing.roles,
  });
}

function grantRole(tables: AuthTables, { user, role }: AuthChange): AuthTables | Refused {
  const existing = tables.users.get(user);
  if (existing === undefined) return refusal.userNotFound(user);
  if (role !== ROOT && !tables.roles.has(role)) return refusal.roleNotFound(role);
  if (existing.roles.includes(role)) return tables;

  return withUser(tables, user, { ...existing, roles: [...existing.roles, role].sort() });
}

function revokeRole(tables: AuthTables, { user, role }: AuthChange): AuthTables | Refused {
  const existing = tables.users.get(user);
  if (existing === undefined) return refusal.userNotFound(user);
  if (tables.enabled && user === ROOT && role === ROOT) return refusal.rootCannotBeRemoved();
  if (!existing.roles.includes(role)) return refusal.roleNotGranted(user, role);

  return withUser(tables, user, withoutRole(existing, role));
}

function addRole(tables: AuthTables, { role }: AuthChange): AuthTables | Refused {
  if (role === '') return refusal.emptyName('role');
  if (tables.roles.has(role)) return refusal.roleExists(role);

  return withPermissions(tables, role, []);
}

function removeRole(tables: AuthTables, { role }: AuthChange): AuthTables | Refused {
  if (tables.enabled && role === ROOT) return refusal.rootCannotBeRemoved();
  if (!tables.roles.has(role)) return refusal.roleNotFound(role);

  const users = new Map<string, User>();
  for (const [name, user] of tables.users) users.set(name, withoutRole(user, role));
  return { ...tables, users, roles: without(tables.roles, role) };
}

/** The permission replaces an earlier one for exactly the same range. */
function grantPermission(
  tables: AuthTables,
  { role, permission }: AuthChange,
): AuthTables | Refused {
  if (permission === null || !isNonEmptyRange(permission)) return refusal.badPermission();
  const granted = tables.roles.get(role);
  if (granted === undefined) return refusal.roleNotFound(role);

  const sameRange = granted.find((each) => isSameRange(each, permission));
  const permissions =
    sameRange === undefined
      ? [...granted, permission].sort(byKey)
      : granted.map((each) => (each === sameRange ? permission : each));
  return withPermissions(tables, role, permissions);
}

function revokePermission(
  tables: AuthTables,
  { role, permission }: AuthChange,
): AuthTables | Refused {
  const granted = tables.roles.get(role);
  if (granted === undefined) return refusal.roleNotFound(role);
  if (permission === null) return refusal.badPermission();
  const sameRange = granted.find((each) => isSameRange(each, permission));
  if (sameRange === undefined) return refusal.permissionNotGranted(role, permission.key);

  const others = granted.filter((each) => each !== sameRange);
  return withPermissions(tables, role, others);
}

function withUser(tables: AuthTables, name: string, user: User): AuthTables {
  return { ...tables, users: new Map(tables.users).set(name, user) };
}

function withPermissions(
  tables: AuthTables,
  role: string,
  permissions: readonly Permission[],
): AuthTables {
  return { ...tables, roles: new Map(tables.roles).set(role, permissions) };
}

function withoutRole(user: User, role: string): User {
  return { ...user, roles: user.roles.filter((each) => each !== role) };
}

function hasRootRole(user: User | undefined): boolean {
  return user?.roles.includes(ROOT) === true;
}

function isNonEmptyRange({ key, end }: KeyRange): boolean {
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
