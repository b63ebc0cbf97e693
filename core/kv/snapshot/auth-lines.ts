/**
 * Writes and reads the lines about users, roles and logins. These lines are one section of a snapshot or a backup
 * (`state-lines.ts`). They contain password hashes and token digests, but no password and no token.
 */
import { Auth, type AuthContents, type User } from '../auth/auth.js';
import * as fields from '../text/json-fields.js';
import { ACCESSES, type Permission } from '../types.js';
import {
  asObject,
  readCount,
  readFlag,
  readList,
  Malformed,
  readOptionalCount,
  readString,
  type JsonObject,
} from '../text/json-readers.js';
import { LoginTable, type Login } from '../auth/login-table.js';

export const PERMISSION_CODEC = fields.record<Permission>({
  key: fields.bytes('key'),
  end: fields.bytesOrNull('end'),
  access: fields.choice('access', ACCESSES),
});

const encodePermission = (permission: Permission): string =>
  `{${PERMISSION_CODEC.write(permission)}}`;

/** The settings (`auth`) come first, then the users, the roles and the logins. */
export type AuthLine =
  | { readonly kind: 'auth'; readonly enabled: boolean; readonly revision: number }
  | { readonly kind: 'user'; readonly name: string; readonly user: User }
  | { readonly kind: 'role'; readonly name: string; readonly permissions: readonly Permission[] }
  | { readonly kind: 'login'; readonly login: Login };

/** The revision of users and roles that were never changed. */
const INITIAL_REVISION = 1;

/** A user with more roles, or a role with more permissions, has several lines. So no line grows without a bound. */
const ITEMS_PER_LINE = 16;

/** If the keys of any permission exceed this size, its role gets one line for each permission. */
const SHORT_PERMISSION_BYTES_MAX = 64 * 1024;

type RoleOrPermission = string | Permission;

const isLongPermission = (item: RoleOrPermission): boolean =>
  typeof item !== 'string' &&
  item.key.length + (item.end?.length ?? 0) > SHORT_PERMISSION_BYTES_MAX;

const itemsPerLine = (list: readonly RoleOrPermission[]): number =>
  list.some(isLongPermission) ? 1 : ITEMS_PER_LINE;

const countLines = (list: readonly RoleOrPermission[]): number =>
  Math.ceil(list.length / itemsPerLine(list)) || 1; // An empty list still needs a line for the name.

function* splitIntoLines<Each extends RoleOrPermission>(
  list: readonly Each[],
): Iterable<readonly Each[]> {
  const [size, parts] = [itemsPerLine(list), countLines(list)];
  for (let part = 0; part < parts; part++) yield list.slice(part * size, (part + 1) * size);
}

/** Yields all lines of the section. There are no lines if users and roles were never changed. */
export function* authLines({ tables, logins }: AuthContents): Iterable<string> {
  const { enabled, revision, users, roles } = tables;
  if (revision === INITIAL_REVISION) return;
  yield `{"auth":{"enabled":${enabled},"revision":${revision}}}`;
  for (const [name, user] of users) {
    const sinceField = user.passwordRevision === 0 ? '' : `,"since":${user.passwordRevision}`;
    const passwordFields = `"verifier":${JSON.stringify(user.verifier)}${sinceField}`;
    for (const part of splitIntoLines(user.roles)) {
      yield `{"user":${JSON.stringify(name)},${passwordFields},"roles":${JSON.stringify(part)}}`;
    }
  }
  for (const [name, permissions] of roles) {
    for (const part of splitIntoLines(permissions)) {
      yield `{"role":${JSON.stringify(name)},"permissions":[${part.map(encodePermission).join()}]}`;
    }
  }
  for (const { digest, user, index } of logins) {
    yield `{"login":${JSON.stringify(digest)},"of":${JSON.stringify(user)},"at":${index}}`;
  }
}

/** Counts the lines that `authLines` yields, for the first line of the snapshot. */
export function authLineCount({ tables, logins }: AuthContents): number {
  const { revision, users, roles } = tables;
  if (revision === INITIAL_REVISION) return 0;
  let lines = 1 + logins.length;
  for (const user of users.values()) lines += countLines(user.roles);
  for (const permissions of roles.values()) lines += countLines(permissions);
  return lines;
}

/** Returns null if the line is about something else. Throws `Malformed`. */
export function decodeAuthLine(json: JsonObject): AuthLine | null {
  const { auth, user, role, login } = json;
  if (auth !== undefined) {
    const settings = asObject(auth, '"auth"');
    const revision = readCount(settings, 'revision');
    return { kind: 'auth', enabled: readFlag(settings, 'enabled'), revision };
  }
  if (user !== undefined) {
    // `readString` checks a field of an object, so each name is wrapped in an object.
    const roles = readList(json, 'roles').map((name) => readString({ name }, 'name'));
    const passwordRevision = readOptionalCount(json, 'since', 0);
    const verifier = readString(json, 'verifier');
    return {
      kind: 'user',
      name: readString(json, 'user'),
      user: { verifier, passwordRevision, roles },
    };
  }
  if (role !== undefined) {
    const permissions = readList(json, 'permissions').map((each) =>
      PERMISSION_CODEC.read(asObject(each, 'a permission'), 0),
    );
    return { kind: 'role', name: readString(json, 'role'), permissions };
  }
  if (login === undefined) return null;
  const [digest, index] = [readString(json, 'login'), readCount(json, 'at')];
  return { kind: 'login', login: { index, digest, user: readString(json, 'of') } };
}

/** Rebuilds `Auth` from the parsed lines. It joins the lines of the same user or role. */
export class AuthReader {
  lineCount = 0;
  #settings = { enabled: false, revision: INITIAL_REVISION };
  readonly #users = new Map<string, User & { readonly roles: string[] }>();
  readonly #roles = new Map<string, Permission[]>();
  readonly #logins: Login[] = [];

  /** Throws `Malformed` if the settings are not the first line, or a login is not newer than the previous login. */
  add(line: AuthLine): void {
    if ((this.lineCount === 0) !== (line.kind === 'auth')) throw new Malformed('is out of order');
    this.lineCount += 1;
    switch (line.kind) {
      case 'auth':
        this.#settings = { enabled: line.enabled, revision: line.revision };
        return;
      case 'user':
        if (!this.#users.has(line.name)) this.#users.set(line.name, { ...line.user, roles: [] });
        for (const role of line.user.roles) this.#users.get(line.name)?.roles.push(role);
        return;
      case 'role':
        if (!this.#roles.has(line.name)) this.#roles.set(line.name, []);
        for (const each of line.permissions) this.#roles.get(line.name)?.push(each);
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
