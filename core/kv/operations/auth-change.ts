/**
 * The write behind the calls of etcd's Auth service that change users and roles. Each of these calls becomes an
 * `AuthChange`, which `../auth/auth.ts` applies. The two calls with a password begin in `passwords.ts`. `definition.ts`
 * explains the parts of an operation.
 */
import type { Permission as PermissionRequest } from '#proto/generated/messages.js';
import { Auth } from '../auth/auth.js';
import { PERMISSION_CODEC } from '../snapshot/auth-lines.js';
import { describeForAudit, describeKeys } from '../text/descriptions.js';
import * as text from '../text/json-fields.js';
import { refused } from '../refusal.js';
import { checkHeapQuota } from '../state.js';
import { ACCESSES, AUTH_CHANGES, type AuthChange, type Refused } from '../types.js';
import { unitsOf } from '../work.js';
import type { WriteDefinition } from './definition.js';
import { parseRangeEnd } from '../data/key-range.js';

export interface AuthResult {
  readonly kind: 'auth';
  readonly revision: number;
}

type AuthMethod =
  | `Auth${'Enable' | 'Disable'}`
  | `User${'Delete' | 'GrantRole' | 'RevokeRole'}`
  | `Role${'Add' | 'Delete' | 'GrantPermission' | 'RevokePermission'}`;

/**
 * Names are limited, because each write of a user repeats the name in the log, and each login keeps the name in memory.
 */
const NAME_LENGTH_MAX = 1_024;

export const authChange: WriteDefinition<AuthChange, AuthResult, AuthMethod> = {
  kind: 'auth',
  parse: {
    AuthEnable: () => createAuthChange('enable', {}),
    AuthDisable: () => createAuthChange('disable', {}),
    UserDelete: ({ name: user }) => createAuthChange('remove-user', { user }),
    UserGrantRole: ({ user, role }) => createAuthChange('grant-role', { user, role }),
    UserRevokeRole: ({ name: user, role }) => createAuthChange('revoke-role', { user, role }),
    RoleAdd: ({ name: role }) => createAuthChange('add-role', { role }),
    RoleDelete: ({ role }) => createAuthChange('remove-role', { role }),
    RoleGrantPermission: ({ name, perm }) =>
      perm === undefined
        ? refused('permission-not-given', 'the request has no permission; give one.')
        : createPermissionChange('grant-permission', name, perm),
    RoleRevokePermission: ({ role, key, rangeEnd }) => {
      // A revoke matches only the range of keys, so any type of access will do.
      const permType = ACCESSES.indexOf('read-write');
      return createPermissionChange('revoke-permission', role, { permType, key, rangeEnd });
    },
  },

  authorize: (_, rights) => rights.requireRoot(),
  isAudited: () => true,
  action: ({ change }) => change,
  subject({ user, role, permission }, refusal) {
    const keys = permission && `${permission.access} ${describeForAudit(permission, refusal)}`;
    return [user && `user ${user}`, role && `role ${role}`, keys].filter(Boolean).join(', ');
  },

  text: text.operation<AuthChange>('auth', {
    change: text.choice('change', AUTH_CHANGES),
    user: text.string('user'),
    role: text.string('role'),
    verifier: text.string('verifier'),
    permission: text.objectOrNull('permission', PERMISSION_CODEC),
  }),
  describe,

  *execute(change, state) {
    const addsData = change.change.startsWith('add') || change.change.startsWith('grant');
    const result = (addsData ? checkHeapQuota(state) : null) ?? state.auth.withChange(change);
    if (!(result instanceof Auth)) return result;
    state.auth = result;
    // The work grows with the size of the tables, because a change copies one table and recomputes the memory of all
    // tables.
    state.keyspace.counter.total += unitsOf(result.memory);
    return { kind: 'auth', revision: state.keyspace.revision };
  },
  remember: ({ revision }) => ({ revision }),
  recall: (_, { revision }) => ({ kind: 'auth', revision }),
  respond: ({ revision }) => ({ header: { revision } }),
};

/** Creates a change whose other fields are empty. Refuses a name that is too long. */
export function createAuthChange(
  change: AuthChange['change'],
  { user = '', role = '', verifier = '', permission = null }: Partial<AuthChange>,
): AuthChange | Refused {
  const length = Math.max(user.length, role.length);
  if (length <= NAME_LENGTH_MAX) return { kind: 'auth', change, user, role, verifier, permission };
  const message = `a name has ${length} characters, the limit is ${NAME_LENGTH_MAX}. Use a shorter one.`;
  return refused('too-large', message);
}

function createPermissionChange(
  change: AuthChange['change'],
  role: string,
  { permType, key, rangeEnd }: PermissionRequest,
): AuthChange | Refused {
  const access = ACCESSES[permType];
  if (access === undefined) {
    return refused('invalid', `permission type ${permType} is not known; see Permission.`);
  }
  const permission = { key, end: parseRangeEnd(rangeEnd), access };
  return createAuthChange(change, { role, permission });
}

function describe({ change, user, role, permission }: AuthChange): string {
  const keys = permission === null ? '' : describeKeys(permission);
  switch (change) {
    case 'enable':
    case 'disable':
      return `${change} authentication`;
    case 'add-user':
      return `add user ${user}`;
    case 'remove-user':
      return `remove user ${user}`;
    case 'set-password':
      return `set the password of ${user}`;
    case 'grant-role':
      return `grant role ${role} to ${user}`;
    case 'revoke-role':
      return `revoke role ${role} from ${user}`;
    case 'add-role':
      return `add role ${role}`;
    case 'remove-role':
      return `remove role ${role}`;
    case 'grant-permission':
      return `grant role ${role} ${permission?.access ?? 'no'} access to ${keys}`;
    case 'revoke-permission':
      return `revoke the access of role ${role} to ${keys}`;
  }
}
