/** The lines of a snapshot about users, roles and logins. */
import { Auth, type AuthContents, type User } from './auth.js';
import { permissionOf } from './command-decoding.js';
import { permissionText } from './command-encoding.js';
import {
  asMembers,
  countMember,
  flagMember,
  listMember,
  Malformed,
  optionalCount,
  textMember,
  type Members,
} from './json-members.js';
import { LoginTable, type Login } from './login-table.js';
import type { Permission } from './types.js';

/** The settings come first, then the users, the roles and the logins. */
export type AuthLine =
  | { readonly kind: 'auth'; readonly enabled: boolean; readonly revision: number }
  | { readonly kind: 'user'; readonly name: string; readonly user: User }
  | { readonly kind: 'role'; readonly name: string; readonly permissions: readonly Permission[] }
  | { readonly kind: 'login'; readonly login: Login };

/** All lines about users and roles; none if there never was a change. */
export function* authLines({ tables, logins }: AuthContents): Iterable<string> {
  const { enabled, revision, users, roles } = tables;
  if (revision === 1) return;
  yield `{"auth":{"enabled":${enabled},"revision":${revision}}}`;
  for (const [name, user] of users) {
    const since = user.passwordRevision === 0 ? '' : `,"since":${user.passwordRevision}`;
    const password = `"verifier":${JSON.stringify(user.verifier)}${since}`;
    yield `{"user":${JSON.stringify(name)},${password},"roles":${JSON.stringify(user.roles)}}`;
  }
  for (const [name, permissions] of roles) {
    yield `{"role":${JSON.stringify(name)},"permissions":[${permissions.map(permissionText).join()}]}`;
  }
  for (const { digest, user, index } of logins) {
    yield `{"login":${JSON.stringify(digest)},"of":${JSON.stringify(user)},"at":${index}}`;
  }
}

export function authLineCount({ tables, logins }: AuthContents): number {
  const { revision, users, roles } = tables;
  return revision === 1 ? 0 : 1 + users.size + roles.size + logins.length;
}

/** Returns null if the line is about something else. Throws `Malformed`. */
export function authLineOf(members: Members): AuthLine | null {
  const { auth, user, role, login } = members;
  if (auth !== undefined) {
    const settings = asMembers(auth, '"auth"');
    const revision = countMember(settings, 'revision');
    return { kind: 'auth', enabled: flagMember(settings, 'enabled'), revision };
  }
  if (user !== undefined) {
    const roles = listMember(members, 'roles').map((name) => textMember({ name }, 'name'));
    const passwordRevision = optionalCount(members, 'since', 0);
    const verifier = textMember(members, 'verifier');
    return {
      kind: 'user',
      name: textMember(members, 'user'),
      user: { verifier, passwordRevision, roles },
    };
  }
  if (role !== undefined) {
    const permissions = listMember(members, 'permissions').map((each) =>
      permissionOf(asMembers(each, 'a permission')),
    );
    return { kind: 'role', name: textMember(members, 'role'), permissions };
  }
  if (login === undefined) return null;
  const [digest, index] = [textMember(members, 'login'), countMember(members, 'at')];
  return { kind: 'login', login: { index, digest, user: textMember(members, 'of') } };
}

export class AuthReader {
  lines = 0;
  #settings = { enabled: false, revision: 1 };
  readonly #users = new Map<string, User>();
  readonly #roles = new Map<string, readonly Permission[]>();
  readonly #logins: Login[] = [];

  /** Throws `Malformed` if the settings are not the first line, or a login is not newer than the one before. */
  add(line: AuthLine): void {
    if ((this.lines === 0) !== (line.kind === 'auth')) throw new Malformed('is out of order');
    this.lines += 1;
    switch (line.kind) {
      case 'auth':
        this.#settings = { enabled: line.enabled, revision: line.revision };
        return;
      case 'user':
        this.#users.set(line.name, line.user);
        return;
      case 'role':
        this.#roles.set(line.name, line.permissions);
        return;
      case 'login':
        if (line.login.index <= (this.#logins.at(-1)?.index ?? 0)) {
          throw new Malformed('is out of order');
        }
        this.#logins.push(line.login);
    }
  }

  get auth(): Auth {
    const tables = { users: this.#users, roles: this.#roles };
    return new Auth({ ...this.#settings, ...tables }, new LoginTable(this.#logins));
  }
}
