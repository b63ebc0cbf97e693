/**
 * The queries that read users and roles: those of etcd's Auth service, and Relevo's `DescribeAuth` and `CheckRights`. A
 * node answers these queries from its state, without a log entry. `authorize` returns null to permit a query, and
 * `rights.requireRoot()` to reserve it for root. `definition.ts` explains the parts of a query.
 */
import { isPurpose, PURPOSES, type Purpose } from '../../api/purposes.js';
import { ROOT } from '../auth/auth.js';
import { roleNotFound, userNotFound, refused } from '../refusal.js';
import { ACCESSES, type Permission } from '../types.js';
import type { QueryDefinition } from './definition.js';
import { quoteText } from '../../text/safe-text.js';

/** What etcd shows for the role root, whatever was granted to it. */
const ROOT_PERMISSION: Permission = { key: '', end: '\0', access: 'read-write' };

export const authStatus: QueryDefinition<{ readonly kind: 'auth-status' }, 'AuthStatus'> = {
  kind: 'auth-status',
  isPublic: true,
  parse: { AuthStatus: () => ({ kind: 'auth-status' }) },
  authorize: () => null,
  answer: (_, { header, state: { auth } }) => ({
    header,
    enabled: auth.enabled,
    authRevision: auth.tables.revision,
  }),
};

export const getUser: QueryDefinition<
  { readonly kind: 'get-user'; readonly name: string },
  'UserGet'
> = {
  kind: 'get-user',
  parse: { UserGet: ({ name }) => ({ kind: 'get-user', name }) },
  authorize: ({ name }, rights) => (name === rights.user ? null : rights.requireRoot()),
  subject: ({ name }) => `user ${quoteText(name)}`,
  answer({ name }, { header, state }) {
    const user = state.auth.tables.users.get(name);
    return user === undefined ? userNotFound(name) : { header, roles: user.roles };
  },
};

export const listUsers: QueryDefinition<{ readonly kind: 'list-users' }, 'UserList'> = {
  kind: 'list-users',
  parse: { UserList: () => ({ kind: 'list-users' }) },
  authorize: (_, rights) => rights.requireRoot(),
  answer: (_, { header, state }) => ({ header, users: [...state.auth.tables.users.keys()].sort() }),
};

export const getRole: QueryDefinition<
  { readonly kind: 'get-role'; readonly name: string },
  'RoleGet'
> = {
  kind: 'get-role',
  parse: { RoleGet: ({ role }) => ({ kind: 'get-role', name: role }) },
  authorize: ({ name }, rights) => (rights.hasRole(name) ? null : rights.requireRoot()),
  subject: ({ name }) => `role ${quoteText(name)}`,
  answer({ name }, { header, state }) {
    const permissions = state.auth.tables.roles.get(name);
    if (permissions === undefined) return roleNotFound(name);
    const perm = (name === ROOT ? [ROOT_PERMISSION] : permissions).map(permissionMessage);
    return { header, perm };
  },
};

export const listRoles: QueryDefinition<{ readonly kind: 'list-roles' }, 'RoleList'> = {
  kind: 'list-roles',
  parse: { RoleList: () => ({ kind: 'list-roles' }) },
  authorize: (_, rights) => rights.requireRoot(),
  answer: (_, { header, state }) => ({ header, roles: [...state.auth.tables.roles.keys()].sort() }),
};

/** Lists all users and roles that the caller may see. A backup sets `secrets` to get the password hashes too. */
export const describeAuth: QueryDefinition<
  { readonly kind: 'describe-auth'; readonly secrets: boolean },
  'DescribeAuth'
> = {
  kind: 'describe-auth',
  isPublic: true,
  parse: { DescribeAuth: ({ secrets }) => ({ kind: 'describe-auth', secrets }) },
  authorize: () => null,
  action: ({ kind, secrets }) => (secrets ? 'read password hashes' : kind),
  answer({ secrets }, context) {
    const { header, state, user } = context;
    const { enabled, revision, all, users, roles } = state.auth.viewFor(user, secrets);
    // `all` means that the caller may see every user. Only then does the response contain password hashes.
    if (secrets && all) context.audit();
    const described = roles.map(({ name, permissions }) => {
      return { name, permissions: permissions.map(permissionMessage) };
    });
    return { header, enabled, authRevision: revision, all, users, roles: described };
  },
};

/** Only checks the caller's rights, for an action outside the store. `purpose` names that action. */
export const checkRights: QueryDefinition<
  { readonly kind: 'check-rights'; readonly purpose: Purpose },
  'CheckRights'
> = {
  kind: 'check-rights',
  parse: {
    CheckRights: ({ purpose }) =>
      isPurpose(purpose)
        ? { kind: 'check-rights', purpose }
        : refused('invalid', `the purpose ${quoteText(purpose)} is not known.`),
  },
  authorize: ({ purpose }, rights) => (PURPOSES[purpose] === 'root' ? rights.requireRoot() : null),
  action: ({ purpose }) => purpose,
  answer: (_, { header }) => ({ header }),
};

export function permissionMessage({ key, end, access }: Permission) {
  return { permType: ACCESSES.indexOf(access), key, rangeEnd: end ?? '' };
}
