/**
 * The requests about leases that do not go through the log. The leader answers them, because it has the deadlines. As in etcd,
 * a lease that does not exist is no error.
 */
import { RENEWED_LEASES_MAX } from '../../api/sizes.js';
import { mayNotKeepLease, mayNotSeeLease, refused } from '../refusal.js';
import type { ByteString, LeaseId, LeaseView } from '../types.js';
import type { QueryContext, QueryDefinition } from './definition.js';

/** The most leases in one response. */
const LEASES_AT_ONCE = 1_000;

/** Gives the lease its full time to live again. */
export const keepAlive: QueryDefinition<
  { readonly kind: 'keep-alive'; readonly lease: LeaseId },
  'LeaseKeepAlive'
> = {
  kind: 'keep-alive',
  parse: { LeaseKeepAlive: ({ ID }) => ({ kind: 'keep-alive', lease: ID }) },
  authorize: ({ lease }, rights) =>
    rights.mayUseKeysOf(lease, 'write') ? null : mayNotKeepLease(lease),
  subject: ({ lease }) => `lease ${lease}`,
  answer({ lease: ID }, context) {
    const TTL = renew(ID, context);
    return TTL === null ? null : { header: { revision: context.store.revision }, ID, TTL };
  },
};

/** The keep-alives of one stream, which a proxy has collected. */
export const renewLeases: QueryDefinition<
  { readonly kind: 'renew-leases'; readonly leases: readonly LeaseId[] },
  'RenewLeases'
> = {
  kind: 'renew-leases',
  parse: {
    RenewLeases: ({ leases }) =>
      leases.length > RENEWED_LEASES_MAX
        ? refused('invalid', `one request may renew ${RENEWED_LEASES_MAX} leases; split it.`)
        : { kind: 'renew-leases', leases: leases.map(({ ID }) => ID) },
  },
  authorize({ leases }, rights) {
    const foreign = leases.find((lease) => !rights.mayUseKeysOf(lease, 'write'));
    return foreign === undefined ? null : mayNotKeepLease(foreign);
  },
  subject: ({ leases }) => `${leases.length} leases`,
  answer({ leases }, context) {
    const renewed = leases.flatMap((ID) => {
      const TTL = renew(ID, context);
      return TTL === null ? [] : { ID, TTL };
    });
    if (renewed.length < leases.length) return null;
    return { header: { revision: context.store.revision }, leases: renewed };
  },
};

/** Returns the new time to live; 0: there is no such lease. Null: its end is in the log, and the response waits for what happens. */
function renew(id: LeaseId, { store, deadlines }: QueryContext): number | null {
  const lease = store.leaseOf(id);
  if (lease === undefined) return 0;
  return deadlines?.renew(lease) === true ? lease.ttl : null;
}

export const timeToLive: QueryDefinition<
  { readonly kind: 'time-to-live'; readonly lease: LeaseId; readonly withKeys: boolean },
  'LeaseTimeToLive'
> = {
  kind: 'time-to-live',
  parse: {
    LeaseTimeToLive: ({ ID, keys }) => ({ kind: 'time-to-live', lease: ID, withKeys: keys }),
  },
  authorize: ({ lease, withKeys }, rights) =>
    !withKeys || rights.mayUseKeysOf(lease, 'read') ? null : mayNotSeeLease(),
  subject: ({ lease }) => `lease ${lease}`,
  answer({ lease: ID, withKeys }, { store, deadlines }) {
    const header = { revision: store.revision };
    const lease = store.leaseOf(ID);
    if (lease === undefined) return { header, ID, TTL: -1 };
    // While an entry is being applied, some of the keys may be detached already.
    if (deadlines === null || (withKeys && store.isUnderway)) return null;
    const { keys, more } = withKeys ? store.keysOf(ID) : { keys: [], more: false };
    if (more) {
      const message = `lease ${ID} has too many keys for one response; ask for them with ListLeaseKeys.`;
      return refused('response-too-large', message);
    }
    const TTL = Math.floor(deadlines.leftMs(lease) / 1_000);
    return { header, ID, TTL, grantedTTL: lease.ttl, keys };
  },
};

export const listLeases: QueryDefinition<
  { readonly kind: 'list-leases'; readonly after: LeaseView | undefined },
  'ListLeases'
> = {
  kind: 'list-leases',
  parse: { ListLeases: ({ after }) => ({ kind: 'list-leases', after }) },
  // `answer` checks that the user may read the keys of all leases.
  authorize: () => null,
  subject: () => '',
  answer({ after }, { store, user }) {
    if (user !== undefined && !store.mayReadAttached(user)) return mayNotSeeLease();
    const found = store.leases(after, LEASES_AT_ONCE + 1);
    const leases = found.slice(0, LEASES_AT_ONCE);
    return { header: { revision: store.revision }, leases, more: found.length > leases.length };
  },
};

export const listLeaseKeys: QueryDefinition<
  { readonly kind: 'list-lease-keys'; readonly lease: LeaseId; readonly after: ByteString },
  'ListLeaseKeys'
> = {
  kind: 'list-lease-keys',
  parse: { ListLeaseKeys: ({ lease, after }) => ({ kind: 'list-lease-keys', lease, after }) },
  authorize: ({ lease }, rights) => (rights.mayUseKeysOf(lease, 'read') ? null : mayNotSeeLease()),
  subject: ({ lease }) => `lease ${lease}`,
  answer: ({ lease, after }, { store }) =>
    store.isUnderway
      ? null
      : { header: { revision: store.revision }, ...store.keysOf(lease, after) },
};
