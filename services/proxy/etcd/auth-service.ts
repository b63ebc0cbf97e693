/** etcdserverpb.Auth. Nodes check the rights; this file translates the changes of users and roles. */
import {
  Permission_Type as PermissionType,
  type Permission,
} from '../../../proto/generated/etcd/auth.js';
import type {
  AuthRoleAddRequest,
  AuthRoleAddResponse,
  AuthRoleDeleteRequest,
  AuthRoleDeleteResponse,
  AuthRoleGetRequest,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionRequest,
  AuthRoleGrantPermissionResponse,
  AuthRoleRevokePermissionRequest,
  AuthRoleRevokePermissionResponse,
  AuthUserAddRequest,
  AuthUserAddResponse,
  AuthUserChangePasswordRequest,
  AuthUserChangePasswordResponse,
  AuthUserDeleteRequest,
  AuthUserDeleteResponse,
  AuthUserGetRequest,
  AuthUserGetResponse,
  AuthUserGrantRoleRequest,
  AuthUserGrantRoleResponse,
  AuthUserRevokeRoleRequest,
  AuthUserRevokeRoleResponse,
  AuthenticateRequest,
  AuthenticateResponse,
  AuthServer,
  ResponseHeader,
} from '../../../proto/generated/etcd/rpc.js';
import type {
  AuthChangeRequest,
  AuthViewResult,
  Permission as OurPermission,
} from '../../../proto/generated/relevo/v1/kv.js';
import { RequestKind } from '../../../core/call/frames.js';
import { read, write, type Ask, type UnaryCalls } from '../unary-calls.js';
import type { ClusterFacts } from './cluster-facts.js';
import {
  emptyUser,
  type EtcdError,
  failureOf,
  noPermission,
  noSuchRole,
  noSuchUser,
  permissionDenied,
} from './errors.js';

const NOTHING = { user: '', role: '' };

interface AuthDependencies {
  readonly calls: UnaryCalls;
  readonly facts: ClusterFacts;
  /** Makes the change with this name (AuthChangeRequest in kv.proto). */
  readonly change: (
    ask: Ask,
    name: string,
    details: Partial<AuthChangeRequest>,
  ) => Promise<{ header: ResponseHeader }>;
  readonly view: (ask: Ask) => Promise<AuthViewResult>;
}

export function authService(calls: UnaryCalls, facts: ClusterFacts): AuthServer {
  const change: AuthDependencies['change'] = async (ask, name, details) => {
    const value = { ...NOTHING, change: name, ...details };
    const result = await ask(write({ $case: 'authChange', value }), 'authChange');
    return { header: facts.header(result.servedBy, result.revision) };
  };
  const view: AuthDependencies['view'] = (ask) =>
    ask(read({ $case: 'authView', value: { secrets: false, purpose: '' } }, false), 'authView');
  const means = { calls, facts, change, view };
  return { ...loginCalls(means), ...userCalls(means), ...roleCalls(means) };
}

function loginCalls({ calls, facts, change, view }: AuthDependencies) {
  return {
    authEnable: calls.handler((_request, ask) => change(ask, 'enable', {}), failureOf),
    authDisable: calls.handler((_request, ask) => change(ask, 'disable', {}), failureOf),
    authStatus: calls.handler(async (_request, ask) => {
      const { enabled, revision: authRevision } = await view(ask);
      return { header: facts.ownHeader(), enabled, authRevision };
    }, failureOf),
    authenticate: calls.handler<AuthenticateRequest, AuthenticateResponse>(
      async ({ name: user, password }, ask) => {
        const operation = { $case: 'login', value: { user, password } } as const;
        const { token } = await ask(
          { kind: RequestKind.login, operation, requestId: null },
          'login',
        );
        return { header: facts.ownHeader(), token };
      },
      failureOf,
    ),
  } satisfies Partial<AuthServer>;
}

function userCalls({ calls, facts, change, view }: AuthDependencies) {
  return {
    userAdd: calls.handler<AuthUserAddRequest, AuthUserAddResponse>(
      ({ name: user, options, ...given }, ask) => {
        // As in etcd, a new user may have the empty password.
        const secret = options?.noPassword === true ? {} : (secretOf(given) ?? EMPTY_PASSWORD);
        return change(ask, 'add-user', { user, ...secret });
      },
      failureOf,
    ),
    userGet: calls.handler<AuthUserGetRequest, AuthUserGetResponse>(async ({ name }, ask) => {
      const seen = await view(ask);
      const found = seen.users.find((each) => each.name === name);
      if (found === undefined) throw hidden(seen) ?? noSuchUser();
      return { header: facts.ownHeader(), roles: found.roles };
    }, failureOf),
    userList: calls.handler(async (_request, ask) => {
      const seen = await view(ask);
      const why = hidden(seen);
      if (why !== null) throw why;
      return { header: facts.ownHeader(), users: seen.users.map(({ name }) => name) };
    }, failureOf),
    userDelete: calls.handler<AuthUserDeleteRequest, AuthUserDeleteResponse>(
      ({ name: user }, ask) => change(ask, 'remove-user', { user }),
      failureOf,
    ),
    userChangePassword: calls.handler<
      AuthUserChangePasswordRequest,
      AuthUserChangePasswordResponse
    >(
      ({ name: user, ...given }, ask) => change(ask, 'set-password', { user, ...secretOf(given) }),
      failureOf,
    ),
    userGrantRole: calls.handler<AuthUserGrantRoleRequest, AuthUserGrantRoleResponse>(
      ({ user, role }, ask) => change(ask, 'grant-role', { user, role }),
      failureOf,
    ),
    userRevokeRole: calls.handler<AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse>(
      ({ name: user, role }, ask) => change(ask, 'revoke-role', { user, role }),
      failureOf,
    ),
  } satisfies Partial<AuthServer>;
}

function roleCalls({ calls, facts, change, view }: AuthDependencies) {
  return {
    roleAdd: calls.handler<AuthRoleAddRequest, AuthRoleAddResponse>(
      ({ name: role }, ask) => change(ask, 'add-role', { role }),
      failureOf,
    ),
    roleGet: calls.handler<AuthRoleGetRequest, AuthRoleGetResponse>(async ({ role }, ask) => {
      const seen = await view(ask);
      const found = seen.roles.find(({ name }) => name === role);
      if (found === undefined) throw hidden(seen) ?? noSuchRole();
      return { header: facts.ownHeader(), perm: found.permissions.map(permissionOf) };
    }, failureOf),
    roleList: calls.handler(async (_request, ask) => {
      const seen = await view(ask);
      const why = hidden(seen);
      if (why !== null) throw why;
      return { header: facts.ownHeader(), roles: seen.roles.map(({ name }) => name) };
    }, failureOf),
    roleDelete: calls.handler<AuthRoleDeleteRequest, AuthRoleDeleteResponse>(
      ({ role }, ask) => change(ask, 'remove-role', { role }),
      failureOf,
    ),
    roleGrantPermission: calls.handler<
      AuthRoleGrantPermissionRequest,
      AuthRoleGrantPermissionResponse
    >(async ({ name: role, perm }, ask) => {
      if (perm === undefined) throw noPermission();
      return change(ask, 'grant-permission', { role, permission: ourPermission(perm) });
    }, failureOf),
    roleRevokePermission: calls.handler<
      AuthRoleRevokePermissionRequest,
      AuthRoleRevokePermissionResponse
    >(({ role, key, rangeEnd }, ask) => {
      const permission = { key, rangeEnd, read: true, write: true };
      return change(ask, 'revoke-permission', { role, permission });
    }, failureOf),
  } satisfies Partial<AuthServer>;
}

const EMPTY_PASSWORD = { secret: { $case: 'password', value: '' } } as const;

/** Null if both are empty. After such a change, no password is right, as in etcd. */
function secretOf({
  password,
  hashedPassword,
}: Omit<AuthUserChangePasswordRequest, 'name'>): Partial<AuthChangeRequest> | null {
  if (password !== '') return { secret: { $case: 'password', value: password } };
  return hashedPassword === ''
    ? null
    : { secret: { $case: 'hashedPassword', value: hashedPassword } };
}

/** Why there are users and roles that the caller does not see; null if all were sent. */
function hidden({ all, users }: Pick<AuthViewResult, 'all' | 'users'>): EtcdError | null {
  if (all) return null;
  // A user who is logged in sees at least itself.
  return users.length === 0 ? emptyUser() : permissionDenied();
}

function ourPermission({ permType, key, rangeEnd }: Permission): OurPermission {
  const [read, write] = [PermissionType.WRITE, PermissionType.READ].map((not) => permType !== not);
  return { key, rangeEnd, read: read === true, write: write === true };
}

function permissionOf({ key, rangeEnd, read, write }: OurPermission): Permission {
  const one = read ? PermissionType.READ : PermissionType.WRITE;
  return { key, rangeEnd, permType: read && write ? PermissionType.READWRITE : one };
}
