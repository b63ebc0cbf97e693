/**
 * Gives a guest the right to read a key, and revokes it. After that, the guest's reads must fail, and its open watch
 * must get no event. Each round has a new guest, so that a late request of a failed round does no harm.
 */
import type { MethodName } from '#core/api/methods.js';
import { decode } from '#core/protobuf/index.js';
import { AuthenticateResponse, PermissionType, WatchResponse } from '#proto/generated/messages.js';
import { PropertyBroken } from '../invariants/index.js';
import type { Administrator } from './administrator.js';
import { ApiClient, encoded, type ClientSetup, type Script } from './client.js';

type Change = readonly [MethodName, Uint8Array];

const PAUSE_MS = 200;
const GUESTS = ['guest-1', 'guest-2'];

export class Revoker extends ApiClient {
  constructor(
    setup: ClientSetup,
    private readonly administrator: Administrator,
  ) {
    super(setup, 'root');
  }

  protected *work(): Script {
    while (this.calling && !this.administrator.hasEnabled) yield* this.pause(PAUSE_MS);
    for (const guest of GUESTS) if (this.calling) yield* this.grantAndRevoke(guest);
  }

  /** `name` is the user, its password, its role and its key. */
  private *grantAndRevoke(name: string): Script {
    if (!(yield* this.apply(grantsOf(name)))) return;
    const credentials = encoded('Authenticate', { name, password: name });
    const login = yield* this.callWith('', 'Authenticate', credentials);
    if (login.outcome !== 'ok') return;
    const { token } = decode(AuthenticateResponse, login.payload);

    const watch = this.open('Watch', token, {
      response: (data) => {
        if (decode(WatchResponse, data).events.length > 0) throw revokedRightUsed('Watch');
        watch.read();
      },
      ended: () => undefined,
    });
    watch.send(encoded('Watch', { createRequest: { key: name } }));

    const put: Change = ['Put', encoded('Put', { key: name, value: 'secret' })];
    if (yield* this.apply([this.random.pick(revocationsOf(name)), put])) {
      const { outcome } = yield* this.callWith(token, 'Range', encoded('Range', { key: name }));
      if (outcome === 'ok') throw revokedRightUsed('Range');
      if (outcome === 'refused') this.world.count('etcd call refused after a revocation');
    }
    watch.cancel();
  }

  /** Stops at the first change that fails, and then returns false. */
  private *apply(changes: readonly Change[]): Script<boolean> {
    for (const [method, request] of changes) {
      const { outcome } = yield* this.call(method, request);
      if (outcome !== 'ok') return false;
    }
    return true;
  }
}

function grantsOf(name: string): Change[] {
  const perm = { key: name, permType: PermissionType.READ };
  return [
    ['UserAdd', encoded('UserAdd', { name, password: name })],
    ['RoleAdd', encoded('RoleAdd', { name })],
    ['RoleGrantPermission', encoded('RoleGrantPermission', { name, perm })],
    ['UserGrantRole', encoded('UserGrantRole', { user: name, role: name })],
  ];
}

/** Each of these changes ends the right. */
function revocationsOf(name: string): Change[] {
  return [
    ['RoleRevokePermission', encoded('RoleRevokePermission', { role: name, key: name })],
    ['UserRevokeRole', encoded('UserRevokeRole', { name, role: name })],
    ['RoleDelete', encoded('RoleDelete', { role: name })],
    ['UserDelete', encoded('UserDelete', { name })],
  ];
}

function revokedRightUsed(method: MethodName): PropertyBroken {
  return new PropertyBroken('rights', `${method} has shown a key after the right was revoked`);
}
