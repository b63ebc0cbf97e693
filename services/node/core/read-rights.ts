/** Who may ask for what, among the requests that do not go through the log. */
import {
  loginExpired,
  mayNotKeepLease,
  needsRoot,
  notAuthenticated,
  type Refused,
  type Store,
} from '../../../core/kv/index.js';
import { PURPOSES } from '../../../core/api/purposes.js';
import type { WaitingRead } from './reads.js';

/** How many keys of a lease are checked when it is kept alive. */
const LEASE_KEYS_CHECKED_MAX = 1_000;

/** Why the read is refused while authentication is enabled, or null. `user` undefined: nobody, or the login has ended. */
export function denialOfRead(
  { operation, caller }: Pick<WaitingRead, 'operation' | 'caller'>,
  user: string | undefined,
  store: Store,
): Refused | null {
  const { auth } = store;
  if (user === undefined) {
    if (caller.token !== undefined) return loginExpired();
    // Everybody may ask whether authentication is enabled. The answer has only what the user may see.
    return operation.kind === 'auth-view' && operation.purpose === null ? null : notAuthenticated();
  }
  if (auth.isRoot(user)) return null;
  switch (operation.kind) {
    case 'auth-view':
      return operation.purpose && PURPOSES[operation.purpose] === 'root' ? needsRoot(user) : null;
    case 'keep-alive': {
      const { keys } = store.keysOf(operation.lease, LEASE_KEYS_CHECKED_MAX);
      const mayWrite = keys.every((key) => auth.mayWriteKey(user, key));
      return mayWrite ? null : mayNotKeepLease(operation.lease);
    }
    case 'list':
    case 'time-to-live':
      return null;
    default:
      return auth.problemOf(user, operation);
  }
}
