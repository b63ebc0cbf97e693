/** The whole state as etcd's database. The node sends it in parts, like a long range, and the proxy adds the checksum. */
import type { GuardedDefinition } from './definition.js';

export interface SaveSnapshot {
  readonly kind: 'save-snapshot';
}

export const saveSnapshot: GuardedDefinition<SaveSnapshot, 'Snapshot'> = {
  kind: 'save-snapshot',
  parse: { Snapshot: () => ({ kind: 'save-snapshot' }) },
  // The file has all keys, and the hashes of all passwords.
  authorize: (_, rights) => rights.root(),
  subject: () => '',
};
