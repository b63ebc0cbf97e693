/** Implements `client.auth`, which manages users, roles and permissions through etcd's Auth API. */
import { PermissionType, type Permission as WirePermission } from '#proto/generated/messages.js';
import { RelevoError } from './error.js';
import { asOneCall, callMethod } from './call-method.js';
import type { Calls } from './calls.js';
import { checkArguments } from './argument-checks.js';
import { toKeyRange } from './requests.js';
import { AUTH_SIGNATURES } from './signatures.js';
import type {
  Access,
  AuthOptions,
  AuthStatus,
  CallOptions,
  KeySelector,
  Permission,
  WriteOptions,
} from './types.js';

/** The user and the role that may do everything. */
const ROOT = 'root';

const PERMISSION_TYPES = new Map<Access, number>([
  ['read', PermissionType.READ],
  ['write', PermissionType.WRITE],
  ['read-write', PermissionType.READWRITE],
]);

/**
 * The methods of `relevo.auth`. They manage users, and roles that allow reading or writing ranges of keys. Permissions
 * are not enforced until `enable`. From then on, each change needs the role root, which permits everything. Other users
 * get `permission-denied`.
 *
 * @interface
 */
export type Auth = Pick<AuthCalls, keyof AuthCalls>;

export class AuthCalls {
  static {
    checkArguments(this.prototype, AUTH_SIGNATURES);
  }

  readonly #calls: Calls;

  /** @internal */
  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Returns a consistent view of all users and roles that this client may see.
   *
   * @throws Only the {@link RelevoError | errors of every call}.
   */
  async status(options: AuthOptions = {}): Promise<AuthStatus> {
    const request = { secrets: options.secrets };
    const { response } = await callMethod(this.#calls, 'DescribeAuth', request, options);
    const { enabled, authRevision, all, users } = response;
    const roles = response.roles.map(({ name, permissions }) => ({
      name,
      permissions: permissions.map(toPermission),
    }));
    return { enabled, revision: authRevision, all, users, roles };
  }

  /**
   * Turns authentication on. The user root gets `rootPassword`, and is created if it does not exist. This takes several
   * writes, and is safe to retry. If the cluster fails during them, the outcome is `unknown`. Without `rootPassword`,
   * root keeps its password.
   *
   * @throws `user-not-found` if root does not exist, and you give no password. `password-too-long` above 72 bytes.
   * @example
   * ```ts
   * await relevo.auth.enable(process.env['ROOT_PASSWORD']);
   * ```
   */
  async enable(rootPassword?: string, options: CallOptions = {}): Promise<void> {
    const shared = asOneCall(this.#calls, options);
    const status = await this.status(shared);
    await this.#enable(status, rootPassword, shared).catch((error: unknown) => {
      if (!(error instanceof RelevoError) || error.outcome === 'refused') throw error;
      const text = `${error.reason}; some steps may have happened: enable authentication again`;
      throw new RelevoError(error.code, 'unknown', text);
    });
  }

  async #enable(
    { enabled, users }: AuthStatus,
    rootPassword: string | undefined,
    options: CallOptions,
  ): Promise<void> {
    const root = users.find(({ name }) => name === ROOT);
    if (rootPassword === undefined) {
      if (root?.roles.includes(ROOT) !== true) await this.grantRole(ROOT, ROOT, options);
    } else {
      if (root !== undefined) {
        // This refuses an invalid password before root is removed.
        await this.setPassword(ROOT, rootPassword, options);
        if (enabled) return;
        // `setPassword` has no effect on a user who was added without a password, and etcd does not say which users
        // were added that way. So root is removed and added again.
        await this.removeUser(ROOT, options);
      }
      await this.addUser(ROOT, rootPassword, options);
      for (const role of new Set([ROOT, ...(root?.roles ?? [])]))
        await this.grantRole(ROOT, role, options);
    }
    await callMethod(this.#calls, 'AuthEnable', {}, options);
  }

  /**
   * Turns authentication off. The users and roles are kept.
   *
   * @throws Only the {@link RelevoError | errors of every call}.
   */
  async disable(options: WriteOptions = {}): Promise<void> {
    await callMethod(this.#calls, 'AuthDisable', {}, options);
  }

  /**
   * Creates a user without roles. With null, the user can never log in with a password.
   *
   * @throws `user-exists` if the name is in use. `user-is-empty` for an empty name. `password-too-long` above 72 bytes.
   * @example
   * ```ts
   * await relevo.auth.addUser('ada', 'a long password');
   * ```
   */
  async addUser(user: string, password: string | null, options: WriteOptions = {}): Promise<void> {
    const passwordFields = password === null ? { options: { noPassword: true } } : { password };
    await callMethod(this.#calls, 'UserAdd', { name: user, ...passwordFields }, options);
  }

  /**
   * Deletes a user, and invalidates the user's tokens.
   *
   * @throws `user-not-found` if the user does not exist. `invalid-auth-change` for root, while authentication is
   * enabled.
   */
  async removeUser(user: string, options: WriteOptions = {}): Promise<void> {
    await callMethod(this.#calls, 'UserDelete', { name: user }, options);
  }

  /**
   * Changes the password, and invalidates the user's tokens. With null, no password is accepted any more. A user who
   * was added without a password does not get one.
   *
   * @throws `user-not-found` if the user does not exist. `password-too-long` above 72 bytes. A `TypeError` for an empty
   * password.
   */
  async setPassword(
    user: string,
    password: string | null,
    options: WriteOptions = {},
  ): Promise<void> {
    const request = { name: user, password: password ?? '' };
    await callMethod(this.#calls, 'UserChangePassword', request, options);
  }

  /**
   * Gives a user a role. Nothing changes if the user has it already.
   *
   * @throws `user-not-found` if the user does not exist. `role-not-found` if the role does not exist.
   */
  async grantRole(user: string, role: string, options: WriteOptions = {}): Promise<void> {
    await callMethod(this.#calls, 'UserGrantRole', { user, role }, options);
  }

  /**
   * Takes a role away from a user.
   *
   * @throws `user-not-found` if the user does not exist. `role-not-granted` if the user lacks the role.
   * `invalid-auth-change` for the role root of the user root, while authentication is enabled.
   */
  async revokeRole(user: string, role: string, options: WriteOptions = {}): Promise<void> {
    await callMethod(this.#calls, 'UserRevokeRole', { name: user, role }, options);
  }

  /**
   * Creates a role without permissions.
   *
   * @throws `role-exists` if the name is in use. `role-is-empty` for an empty name.
   */
  async addRole(role: string, options: WriteOptions = {}): Promise<void> {
    await callMethod(this.#calls, 'RoleAdd', { name: role }, options);
  }

  /**
   * Deletes a role, and takes it away from all users.
   *
   * @throws `role-not-found` if the role does not exist. `invalid-auth-change` for root, while authentication is
   * enabled.
   */
  async removeRole(role: string, options: WriteOptions = {}): Promise<void> {
    await callMethod(this.#calls, 'RoleDelete', { role }, options);
  }

  /**
   * Gives a role access to the selected keys. This replaces an earlier permission for exactly these keys.
   *
   * @throws `role-not-found` if the role does not exist. `invalid-auth-change` if the range can contain no key.
   * @example
   * ```ts
   * await relevo.auth.addRole('shop');
   * await relevo.auth.permit('shop', 'read-write', { prefix: 'shop/' });
   * await relevo.auth.grantRole('ada', 'shop');
   * ```
   */
  async permit(
    role: string,
    access: Access,
    keys: KeySelector,
    options: WriteOptions = {},
  ): Promise<void> {
    const permType = PERMISSION_TYPES.get(access);
    const request = { name: role, perm: { ...toKeyRange(keys), permType } };
    await callMethod(this.#calls, 'RoleGrantPermission', request, options);
  }

  /**
   * Revokes the permission that `permit` gave for exactly these keys.
   *
   * @throws `role-not-found` if the role does not exist. `permission-not-granted` if it has no such permission.
   */
  async forbid(role: string, keys: KeySelector, options: WriteOptions = {}): Promise<void> {
    await callMethod(this.#calls, 'RoleRevokePermission', { role, ...toKeyRange(keys) }, options);
  }
}

function toPermission({ permType, key, rangeEnd }: WirePermission<Uint8Array>): Permission {
  const [access = 'read'] = [...PERMISSION_TYPES].find(([, type]) => type === permType) ?? [];
  const end = rangeEnd.length === 0 ? null : Buffer.from(rangeEnd);
  return { key: Buffer.from(key), end, access };
}
