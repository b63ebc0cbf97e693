/**
 * The request behind `etcdctl snapshot save`. This file only parses and authorizes the request. The node then sends the
 * whole state in parts, as etcd's database file (`../etcd-snapshot/export.ts`), and the proxy adds the checksum.
 */
import type { GuardedDefinition } from './definition.js';

export interface SaveSnapshot {
  readonly kind: 'save-snapshot';
}

export const saveSnapshot: GuardedDefinition<SaveSnapshot, 'Snapshot'> = {
  kind: 'save-snapshot',
  parse: { Snapshot: () => ({ kind: 'save-snapshot' }) },
  // The file has all keys, and the hashes of all passwords.
  authorize: (_, rights) => rights.requireRoot(),
};
