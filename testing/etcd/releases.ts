/** Where releases of etcd differ. Relevo answers as the newest of them. */
import type { IsKnown } from './difference.js';

const CHECKS = [
  'key not found',
  'requested lease not found',
  'mvcc: required revision has been compacted',
  'mvcc: required revision is a future revision',
].map((text) => `etcdserver: ${text}`);

const KINDS = [
  // The answer to `keys_only` had the lease of each key.
  String.raw`(Range|Txn\..*response_range)\.kvs\.lease`,
  'AuthStatus: unknown method .*',
  // Some requests needed no user, or no rights.
  '(Compact|Lease.*|User.*|Role.*): .* [|] etcdserver: (permission denied|user name is empty)',
  // If several operations of a transaction are refused, another error came first.
  `Txn: (${CHECKS.join('|')}) [|] (${CHECKS.join('|')})`,
];

const OLDER = new RegExp(`^(${KINDS.join('|')})$`);

/** Relevo differs from each release here, because etcd's error shows that the user exists (docs/etcd.md). */
const ON_PURPOSE =
  'Authenticate: auth: authentication failed, password was given for no password user | ' +
  'etcdserver: authentication failed, invalid user ID or password';

/** The first release that answers as the newest. */
const SINCE = [3, 7] as const;

/**
 * `version`: of the etcd to compare with. Older releases let users without rights change the state,
 * for example compact.
 */
export function isNewest(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > SINCE[0] || (major === SINCE[0] && minor >= SINCE[1]);
}

export function acceptedFor(version: string): IsKnown {
  return (kind) => kind === ON_PURPOSE || (!isNewest(version) && OLDER.test(kind));
}
