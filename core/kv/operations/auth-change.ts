/** Changes users and roles (`auth.ts`). The two methods with a password are in `passwords.ts`. */
import type { Permission as PermissionRequest } from '../../../proto/generated/messages.js';
import { Auth } from '../auth/auth.js';
import { PERMISSION_TEXT } from '../snapshot/auth-lines.js';
import { auditedKeys, describeKeys } from '../text/descriptions.js';
import { FIRST_RELEASE_FORMAT } from '../format-level.js';
import { endFrom } from './limits.js';
import * as text from '../text/json-fields.js';
import { refused } from '../refusal.js';
import { objectQuotaProblem } from '../state.js';
import { ACCESSES, AUTH_CHANGES, type AuthChange, type Refused } from '../types.js';
import { unitsOf } from '../work.js';
import type { WriteDefinition } from './definition.js';

export interface AuthResult {
  readonly kind: 'auth';
  readonly revision: number;
}

type AuthMethod =
  | `Auth${'Enable' | 'Disable'}`
  | `User${'Delete' | 'GrantRole' | 'RevokeRole'}`
  | `Role${'Add' | 'Delete' | 'GrantPermission' | 'RevokePermission'}`;

/** Each write of a user has the name in the log, and each login in memory. */
const NAME_LENGTH_MAX = 1_024;

export const authChange: WriteDefinition<AuthChange, AuthResult, AuthMethod> = {
  kind: 'auth',
  formatLevel: FIRST_RELEASE_FORMAT,
  parse: {
    AuthEnable: () => changeOf('enable', {}),
    AuthDisable: () => changeOf('disable', {}),
    UserDelete: ({ name: user }) => changeOf('remove-user', { user }),
    UserGrantRole: ({ user, role }) => changeOf('grant-role', { user, role }),
    UserRevokeRole: ({ name: user, role }) => changeOf('revoke-role', { user, role }),
    RoleAdd: ({ name: role }) => changeOf('add-role', { role }),
    RoleDelete: ({ role }) => changeOf('remove-role', { role }),
    RoleGrantPermission: ({ name, perm }) =>
      perm === undefined
        ? refused('permission-not-given', 'the request has no permission; give one.')
        : permissionChange('grant-permission', name, perm),
    RoleRevokePermission: ({ role, key, rangeEnd }) => {
      const permType = ACCESSES.indexOf('read-write');
      return permissionChange('revoke-permission', role, { permType, key, rangeEnd });
    },
  },

  authorize: (_, rights) => rights.root(),
  isAudited: () => true,
  act: ({ change }) => change,
  subject({ user, role, permission }, refusal) {
    const keys = permission && `${permission.access} ${auditedKeys(permission, refusal)}`;
    return [user && `user ${user}`, role && `role ${role}`, keys].filter(Boolean).join(', ');
  },

  text: text.operation<AuthChange>('auth', {
    change: text.choice('change', AUTH_CHANGES),
    user: text.string('user'),
    role: text.string('role'),
    verifier: text.string('verifier'),
    permission: text.objectOrNull('permission', PERMISSION_TEXT),
  }),
  describe,

  *execute(change, state) {
    const addsData = change.change.startsWith('add') || change.change.startsWith('grant');
    const changed = (addsData ? objectQuotaProblem(state) : null) ?? state.auth.changed(change);
    if (!(changed instanceof Auth)) return changed;
    state.auth = changed;
    // A change copies a table, and measures all of them.
    state.keyspace.counter.total += unitsOf(changed.memory);
    return { kind: 'auth', revision: state.keyspace.revision };
  },
  remember: ({ revision }) => ({ revision }),
  recall: (_, { revision }) => ({ kind: 'auth', revision }),
  respond: ({ revision }) => ({ header: { revision } }),
};

export function changeOf(
  change: AuthChange['change'],
  { user = '', role = '', verifier = '', permission = null }: Partial<AuthChange>,
): AuthChange | Refused {
  const length = Math.max(user.length, role.length);
  if (length <= NAME_LENGTH_MAX) return { kind: 'auth', change, user, role, verifier, permission };
  const message = `a name has ${length} characters, the limit is ${NAME_LENGTH_MAX}. Use a shorter one.`;
  return refused('too-large', message);
}

function permissionChange(
  change: AuthChange['change'],
  role: string,
  { permType, key, rangeEnd }: PermissionRequest,
): AuthChange | Refused {
  const access = ACCESSES[permType];
  if (access === undefined) {
    return refused('invalid', `permission type ${permType} is not known; see Permission.`);
  }
  const permission = { key, end: endFrom(rangeEnd), access };
  return changeOf(change, { role, permission });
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
