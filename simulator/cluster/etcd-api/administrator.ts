/**
 * Creates the users and enables authentication while the faults go on. Then it sets passwords again, which ends logins.
 */
import type { MethodName, NewRequest } from '#core/api/methods.js';
import { PermissionType } from '#proto/generated/messages.js';
import { ApiClient, encoded, type ClientSetup, type Script } from './client.js';
import { passwordOf, RIGHTS, type UserName } from './users.js';

const CHANGE_EVERY_MS = 1_500;

export class Administrator extends ApiClient {
  /** It has got the response to AuthEnable. */
  hasEnabled = false;
  /** By user: all tokens that a client had at this time of the world have ended. */
  readonly loginsEndedAt = new Map<UserName, number>();

  constructor(setup: ClientSetup) {
    super(setup, 'root');
  }

  protected *work(): Script {
    for (const name of ['root', 'ada', 'eve'] as const) {
      yield* this.ensure('UserAdd', { name, password: passwordOf(name) });
      if (name !== 'root') {
        const permType = name === 'ada' ? PermissionType.READWRITE : PermissionType.READ;
        yield* this.ensure('RoleAdd', { name });
        yield* this.ensure('RoleGrantPermission', { name, perm: { ...RIGHTS[name], permType } });
      }
      yield* this.ensure('UserGrantRole', { user: name, role: name });
    }
    yield* this.ensure('AuthEnable', {});
    this.hasEnabled = true;
    while (this.calling) {
      const name = this.random.pick(['root', 'ada', 'eve'] as const);
      const sentAt = this.world.now;
      yield* this.ensure('UserChangePassword', { name, password: passwordOf(name) });
      this.loginsEndedAt.set(name, sentAt);
      yield* this.pause(this.random.between(0, 2 * CHANGE_EVERY_MS));
    }
  }

  /** Repeats the change until it is made. */
  private *ensure<Name extends MethodName>(method: Name, request: NewRequest<Name>): Script {
    for (;;) {
      const result = yield* this.call(method, encoded(method, request));
      if (result.outcome === 'ok' || result.code.endsWith('-exists')) return;
      yield* this.pause(100);
    }
  }
}
