/**
 * Users, roles and permissions, as in etcd. A user has roles, and a role permits to read or write ranges of keys. The user
 * `root` has the role `root`, which permits everything. Nothing is checked until authentication is enabled.
 *
 * The state has no password and no token: only the bcrypt hash of each password (`verifier.ts`), and the digest of each token
 * (`login-table.ts`).
 */
import { endOf } from '../data/keyspace.js';
import { LoginTable, type Login } from './login-table.js';
import * as refusal from '../refusal.js';
import { firstPlace } from '../../collections/binary-search.js';
import type {
  AuthChange,
  AuthView,
  ByteString,
  KeyRange,
  LogIn,
  Permission,
  Refused,
} from '../types.js';
import { BCRYPT_COST, costOf, LOCKED } from './verifier.js';

/** The name of the user and of the role that may do everything. */
export const ROOT = 'root';

/** In place of the user of a write: the login has ended. */
export const LOGIN_ENDED = '';

export interface User {
  /** Empty: the user was added without a password, and never gets one. See also `LOCKED`. */
  readonly verifier: string;
  /** The revision of the tables at which the password was set; 0: before the cluster was restored. */
  readonly passwordRevision: number;
  readonly roles: readonly string[];
}

export interface AuthTables {
  readonly enabled: boolean;
  /** As in etcd, it grows with each change of users and roles, and when authentication is disabled. */
  readonly revision: number;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, readonly Permission[]>;
}

/** What a snapshot or a backup has about users. It never changes. */
export interface AuthContents {
  readonly tables: AuthTables;
  readonly logins: readonly Login[];
}

const NOBODY: AuthTables = {
  enabled: false,
  revision: 1,
  users: new Map(),
  roles: new Map(),
};

interface UserRights {
  readonly isRoot: boolean;
  /** The keys that the user may not read, and may not write. */
  readonly read: readonly KeyRange[];
  readonly write: readonly KeyRange[];
}

/** Only its logins change in place: `changed` returns another object. */
export class Auth {
  readonly tables: AuthTables;
  readonly logins: LoginTable;
  readonly #memoryOfTables: number;
  readonly #rights = new Map<string, UserRights>();
  #highestCost: number | undefined;

  constructor(tables: AuthTables = NOBODY, logins = new LoginTable()) {
    this.tables = tables;
    this.logins = logins;
    this.#memoryOfTables = memoryOf(tables);
  }

  /** Approximately how much memory it takes, in bytes. The same on all replicas. */
  get memory(): number {
    return this.#memoryOfTables + this.logins.memory;
  }

  /** The highest bcrypt cost of all passwords, and at least that of a new one. */
  get highestCost(): number {
    return (this.#highestCost ??= [...this.tables.users.values()].reduce(
      (highest, { verifier }) => Math.max(highest, costOf(verifier) ?? 0),
      BCRYPT_COST,
    ));
  }

  get enabled(): boolean {
    return this.tables.enabled;
  }

  /** For a snapshot, which is written while logins begin and end. */
  contents(): AuthContents {
    return { tables: this.tables, logins: this.logins.all() };
  }

  /** For a backup: the restored cluster has other clients. */
  withoutLogins(): AuthContents {
    return { tables: this.tables, logins: [] };
  }

  /** The user with this login; undefined if there is none. `token`: its digest. */
  userOf(token: string): string | undefined {
    return this.logins.withDigest(token)?.user;
  }

  /** The user has the role root. */
  isRoot(user: string): boolean {
    return this.#rightsOf(user).isRoot;
  }

  mayRead(user: string, range: KeyRange): boolean {
    const { isRoot, read } = this.#rightsOf(user);
    return isRoot || avoids(read, range);
  }

  mayWrite(user: string, range: KeyRange): boolean {
    const { isRoot, write } = this.#rightsOf(user);
    return isRoot || avoids(write, range);
  }

  /** The parts of the keyspace that the user may not read, or may not write, in order. */
  forbidden(user: string, access: 'read' | 'write'): readonly KeyRange[] {
    const rights = this.#rightsOf(user);
    return rights.isRoot ? [] : rights[access];
  }

  /** What the user may know about users and roles. `secrets`: with the verifiers, if the user may see all. */
  viewFor(user: string | undefined, secrets = false): AuthView {
    const { enabled, revision, users, roles } = this.tables;
    const all = !enabled || (user !== undefined && this.isRoot(user));
    const own = user === undefined ? undefined : users.get(user);
    const isShown = (name: string): boolean => all || own?.roles.includes(name) === true;
    return {
      enabled,
      revision,
      all,
      users: [...users]
        .filter(([name]) => all || name === user)
        .map(([name, { roles: granted, verifier }]) => ({
          name,
          roles: granted,
          hasPassword: verifier !== '' && verifier !== LOCKED,
          verifier: secrets && all ? verifier : '',
        }))
        .sort(byName),
      roles: [...roles]
        .filter(([name]) => isShown(name))
        .map(([name, permissions]) => ({ name, permissions }))
        .sort(byName),
    };
  }

  /** Returns the state after the change, or why it is refused. */
  changed(change: AuthChange): Auth | Refused {
    const tables = this.#changedTables(change);
    if ('kind' in tables) return tables;
    if (tables === this.tables) return this;
    const revision = tables.revision + (change.change === 'enable' ? 0 : 1);
    return new Auth({ ...tables, revision }, this.#loginsAfter(change));
  }

  /** Begins the login of the log entry `index`. Returns why it is refused, or null. */
  logIn({ user, digest, checkedAt }: LogIn, index: number): Refused | null {
    if (!this.enabled) return refusal.authDisabled();
    const known = this.tables.users.get(user);
    if (known === undefined || known.passwordRevision > checkedAt) return refusal.loginFailed();
    this.logins.add({ index, digest, user });
    return null;
  }

  #loginsAfter({ change, user }: AuthChange): LoginTable {
    if (change === 'disable') return new LoginTable();
    const endsLogins = change === 'remove-user' || change === 'set-password';
    return endsLogins ? this.logins.without(user) : this.logins;
  }

  /** Returns the present tables if there is nothing to change. */
  #changedTables(change: AuthChange): AuthTables | Refused {
    const { tables } = this;
    const { enabled, users } = tables;
    const { user, role, verifier } = change;
    const passwordRevision = tables.revision + 1;
    const known = users.get(user);
    switch (change.change) {
      case 'enable':
        if (!users.has(ROOT)) return refusal.noRootUser();
        if (!isRoot(users.get(ROOT))) return refusal.noRootRole();
        return enabled ? tables : { ...tables, enabled: true };
      case 'disable':
        return enabled ? { ...tables, enabled: false } : tables;
      case 'add-user':
        if (user === '') return refusal.emptyName('user');
        if (known !== undefined) return refusal.userExists(user);
        return this.#withUser(user, { verifier, passwordRevision, roles: [] });
      case 'add-role':
      case 'remove-role':
      case 'grant-permission':
      case 'revoke-permission':
        return this.#changedRole(change);
      default:
    }
    if (known === undefined) return refusal.noUser(user);
    const { roles } = known;
    switch (change.change) {
      case 'remove-user':
        if (enabled && user === ROOT) return refusal.rootIsNeeded();
        return { ...tables, users: without(users, user) };
      case 'set-password':
        // As in etcd, a user who may use only a certificate stays so.
        if (known.verifier === '') return this.#withUser(user, { ...known, passwordRevision });
        return this.#withUser(user, { verifier: verifier || LOCKED, passwordRevision, roles });
      case 'grant-role':
        if (role !== ROOT && !tables.roles.has(role)) return refusal.noRole(role);
        if (roles.includes(role)) return tables;
        return this.#withUser(user, { ...known, roles: [...roles, role].sort() });
      case 'revoke-role':
        if (enabled && user === ROOT && role === ROOT) return refusal.rootIsNeeded();
        if (!roles.includes(role)) return refusal.roleNotGranted(user, role);
        return this.#withUser(user, { ...known, roles: roles.filter((each) => each !== role) });
    }
  }

  #changedRole({ change, role, permission }: AuthChange): AuthTables | Refused {
    const { enabled, roles, users } = this.tables;
    const known = roles.get(role);
    if (change === 'add-role') {
      if (role === '') return refusal.emptyName('role');
      return known === undefined ? this.#withRole(role, []) : refusal.roleExists(role);
    }
    if (change === 'remove-role' && enabled && role === ROOT) return refusal.rootIsNeeded();
    if (change === 'grant-permission' && !isRange(permission)) return refusal.badPermission();
    if (known === undefined) return refusal.noRole(role);
    if (change === 'remove-role') {
      const others = [...users].map(([name, user]): [string, User] => {
        return [name, { ...user, roles: user.roles.filter((each) => each !== role) }];
      });
      return { ...this.tables, users: new Map(others), roles: without(roles, role) };
    }
    if (permission === null) return refusal.badPermission();
    const same = known.find((each) => isSameRange(each, permission));
    if (change === 'grant-permission') {
      const replaced = known.map((each) => (each === same ? permission : each));
      return this.#withRole(role, same ? replaced : [...known, permission].sort(byKey));
    }
    if (same === undefined) return refusal.permissionNotGranted(role, permission.key);
    const others = known.filter((each) => each !== same);
    return this.#withRole(role, others);
  }

  #withUser(name: string, user: User): AuthTables {
    return { ...this.tables, users: new Map(this.tables.users).set(name, user) };
  }

  #withRole(name: string, permissions: readonly Permission[]): AuthTables {
    return { ...this.tables, roles: new Map(this.tables.roles).set(name, permissions) };
  }

  #rightsOf(name: string): UserRights {
    const known = this.#rights.get(name);
    if (known !== undefined) return known;
    const { users, roles } = this.tables;
    const user = users.get(name);
    const permissions = (user?.roles ?? []).flatMap((role) => roles.get(role) ?? []).sort(byKey);
    const rights = {
      isRoot: isRoot(user),
      read: gapsOf(permissions.filter(({ access }) => access !== 'write')),
      write: gapsOf(permissions.filter(({ access }) => access !== 'read')),
    };
    this.#rights.set(name, rights);
    return rights;
  }
}

function isRoot(user: User | undefined): boolean {
  return user?.roles.includes(ROOT) === true;
}

/** The ranges between the permissions, which are sorted by key. */
function gapsOf(permissions: readonly Permission[]): KeyRange[] {
  const gaps: KeyRange[] = [];
  let covered: ByteString = '\0';
  for (const permission of permissions) {
    if (permission.key > covered) gaps.push({ key: covered, end: permission.key });
    const upTo = endOf(permission);
    if (upTo === null) return gaps;
    if (upTo > covered) covered = upTo;
  }
  return [...gaps, { key: covered, end: '\0' }];
}

/** The gap that contains the key, or else the next one. */
export function gapFrom(gaps: readonly KeyRange[], key: ByteString): KeyRange | undefined {
  const endsLater = (at: number): boolean => {
    const end = endOf(gaps[at] as KeyRange);
    return end === null || end > key;
  };
  return gaps[firstPlace(0, gaps.length, endsLater)];
}

/** Whether no key of the range is in a gap. As in etcd, an empty range counts as its first key. No permission has the empty key. */
function avoids(gaps: readonly KeyRange[], range: KeyRange): boolean {
  if (range.key === '') return false;
  const [gap, end] = [gapFrom(gaps, range.key), endOf(range)];
  return gap === undefined || (gap.key > range.key && end !== null && gap.key >= end);
}

function isRange(range: KeyRange | null): boolean {
  if (range === null) return false;
  const { key, end } = range;
  return key !== '' && (end === null || end === '\0' || key < end);
}

const isSameRange = (one: KeyRange, other: KeyRange): boolean =>
  one.key === other.key && one.end === other.end;

const byName = (one: { readonly name: string }, other: { readonly name: string }): number =>
  one.name < other.name ? -1 : 1;

/** As in etcd, permissions with the same key keep their order. */
function byKey(one: KeyRange, other: KeyRange): number {
  if (one.key === other.key) return 0;
  return one.key < other.key ? -1 : 1;
}

function without<Value>(map: ReadonlyMap<string, Value>, name: string): ReadonlyMap<string, Value> {
  const rest = new Map(map);
  rest.delete(name);
  return rest;
}

/** What a user, a role or a permission takes besides its texts. */
const MEMORY_OF_ENTRY = 300;

/** A name may need two bytes for each character. */
const memoryOfName = (name: string): number => 32 + 2 * name.length;

function memoryOf({ users, roles }: AuthTables): number {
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
