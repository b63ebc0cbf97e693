/**
 * `relevo user set` makes a user and its role equal to a description. It changes only what differs, and gives rights
 * before it takes others away. So a running service keeps working, and a second run finishes an interrupted one.
 */
import type { Access, Auth, CallOptions, KeySelector, Permission } from '#library/index.js';
import { endOfPrefix } from '#library/requests.js';
import { PreconditionFailed, UsageError } from './exit-code.js';
import type { Invocation } from './invocation.js';
import { formatBytes } from './output/bytes.js';

export interface RightOptions {
  readonly read?: readonly string[];
  readonly write?: readonly string[];
  readonly readWrite?: readonly string[];
}

interface ServiceUser {
  readonly name: string;
  /** With null, a user who exists keeps its password. */
  readonly password: string | null;
  readonly rights: readonly Permission[];
}

const SLASH = 0x2f;

export const isPrefixRange = ({ key, end }: Permission): boolean =>
  end !== null && Buffer.compare(endOfPrefix(key), end) === 0;

const rangeOf = ({ key, end }: Permission): string =>
  [key, end].map((bytes) => (bytes === null ? '' : Buffer.from(bytes).toString('hex'))).join();

/** A role has one permission for the same keys, so `--read a --write a` becomes `read-write`. */
export function parseRights(invocation: Invocation, options: RightOptions): Permission[] {
  const { read = [], write = [], readWrite = [] } = options;
  const rights = new Map<string, Permission>();
  const given: [Access, readonly string[]][] = [
    ['read', read],
    ['write', write],
    ['read-write', readWrite],
  ];
  for (const [access, words] of given) {
    for (const key of words.map((word) => Buffer.from(invocation.key(word)))) {
      if (key.length === 0) throw new UsageError(`the keys of --${access} are empty`);
      const right = {
        key,
        end: key.at(-1) === SLASH ? Buffer.from(endOfPrefix(key)) : null,
        access,
      };
      const earlier = rights.get(rangeOf(right))?.access ?? access;
      rights.set(rangeOf(right), earlier === access ? right : { ...right, access: 'read-write' });
    }
  }
  return [...rights.values()];
}

/** The user keeps its other roles. Throws before the first change if it would affect another user. */
export async function setServiceUser(
  auth: Auth,
  { name, password, rights }: ServiceUser,
  options: CallOptions,
): Promise<void> {
  const shown = formatBytes(Buffer.from(name));
  if (name === 'root')
    throw new UsageError('root has all rights; use auth enable, or user password');
  // Otherwise a user who only wants to change a password would take all rights away.
  if (rights.length === 0)
    throw new UsageError(`give all rights of ${shown}, as in --read app/; nothing was changed`);
  const { users, roles } = await auth.status(options);
  const [user, role] = [
    users.find((each) => each.name === name),
    roles.find((each) => each.name === name),
  ];
  if (users.some((each) => each !== user && each.roles.includes(name)))
    throw new PreconditionFailed(
      `other users have the role ${shown}; change it with role permit, or choose another name`,
    );
  if (user?.hasPassword === false && password !== null)
    throw new PreconditionFailed(
      `${shown} was added without a password, and cannot get one; remove that user first`,
    );

  if (user === undefined) await auth.addUser(name, password, options);
  else if (password !== null) await auth.setPassword(name, password, options);
  if (role === undefined) await auth.addRole(name, options);
  const old = new Map(role?.permissions.map((each) => [rangeOf(each), each]));
  for (const right of rights) {
    if (old.get(rangeOf(right))?.access !== right.access)
      await auth.permit(name, right.access, toSelector(right), options);
    old.delete(rangeOf(right));
  }
  if (user?.roles.includes(name) !== true) await auth.grantRole(name, name, options);
  for (const right of old.values()) await auth.forbid(name, toSelector(right), options);
}

const toSelector = ({ key, end }: Permission): KeySelector =>
  end === null ? { key } : { key, end };
