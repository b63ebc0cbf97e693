/** Users, roles and permissions. */
import { RequestKind } from '../../core/call/frames.js';
import {
  Operation,
  type AuthChangeRequest,
  type AuthViewResult,
} from '../../proto/generated/relevo/v1/kv.js';
import { DEFAULT_CALL, type Calls } from './calls.js';
import { wireRange } from './operations.js';
import { decoded } from './results.js';
import type { Access, Auth, AuthOptions, AuthStatus, KeySelector } from './types.js';

const NOTHING = { user: '', role: '' };
/** The user and the role that may do everything. */
const ROOT = 'root';

export class AuthCalls implements Auth {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  async status({ secrets = false, consistency }: AuthOptions = {}): Promise<AuthStatus> {
    const kind = consistency === 'stale' ? RequestKind.staleRead : RequestKind.read;
    const { enabled, revision, all, users, roles } = await this.#view(secrets, kind);
    return {
      enabled,
      revision,
      all,
      users,
      roles: roles.map(({ name, permissions }) => ({
        name,
        permissions: permissions.map(({ key, rangeEnd, read, write }) => ({
          key,
          end: rangeEnd.length === 0 ? null : rangeEnd,
          access: read && write ? 'read-write' : read ? 'read' : 'write',
        })),
      })),
    };
  }

  async enable(rootPassword?: string): Promise<void> {
    const { users } = await this.#view();
    const root = users.find(({ name }) => name === ROOT);
    if (root === undefined && rootPassword !== undefined) await this.addUser(ROOT, rootPassword);
    if (root?.roles.includes(ROOT) !== true) await this.grantRole(ROOT, ROOT);
    await this.#change('enable', {});
  }

  disable(): Promise<void> {
    return this.#change('disable', {});
  }

  addUser(user: string, password: string | null): Promise<void> {
    return this.#change('add-user', { user, secret: secretOf(password) });
  }

  removeUser(user: string): Promise<void> {
    return this.#change('remove-user', { user });
  }

  setPassword(user: string, password: string | null): Promise<void> {
    return this.#change('set-password', { user, secret: secretOf(password) });
  }

  grantRole(user: string, role: string): Promise<void> {
    return this.#change('grant-role', { user, role });
  }

  revokeRole(user: string, role: string): Promise<void> {
    return this.#change('revoke-role', { user, role });
  }

  addRole(role: string): Promise<void> {
    return this.#change('add-role', { role });
  }

  removeRole(role: string): Promise<void> {
    return this.#change('remove-role', { role });
  }

  async permit(role: string, access: Access, keys: KeySelector): Promise<void> {
    const permission = { ...wireRange(keys), read: access !== 'write', write: access !== 'read' };
    return this.#change('grant-permission', { role, permission });
  }

  async forbid(role: string, keys: KeySelector): Promise<void> {
    const permission = { ...wireRange(keys), read: true, write: true };
    return this.#change('revoke-permission', { role, permission });
  }

  #view(secrets = false, kind: number = RequestKind.read): Promise<AuthViewResult> {
    const value = { secrets, purpose: '' };
    const payload = Operation.encode({ kind: { $case: 'authView', value } }).finish();
    return this.#calls.call(kind, payload, DEFAULT_CALL, (done) =>
      decoded(done.payload, 'authView'),
    );
  }

  #change(change: string, details: Partial<AuthChangeRequest>): Promise<void> {
    const value = { ...NOTHING, change, ...details };
    const payload = Operation.encode({ kind: { $case: 'authChange', value } }).finish();
    return this.#calls.call(RequestKind.write, payload, DEFAULT_CALL, () => undefined);
  }
}

function secretOf(password: string | null): AuthChangeRequest['secret'] {
  return password === null ? undefined : { $case: 'password', value: password };
}
