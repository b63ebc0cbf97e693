/**
 * The requests about leases that do not go through the log. The leader answers them, because it has the deadlines. As in etcd,
 * a lease that does not exist is no error.
 */
import { mayNotKeepLease, mayNotSeeLease } from '../refusal.js';
import type { LeaseId, LeaseView } from '../types.js';
import type { QueryDefinition } from './definition.js';

/** How many keys of a lease are checked when it is kept alive. */
const KEYS_CHECKED_MAX = 1_000;
/** The most leases in one response, and the most keys of one lease. */
const LEASES_AT_ONCE = 1_000;
const KEYS_MAX = 10_000;

/** Gives the lease its full time to live again. */
export const keepAlive: QueryDefinition<
  { readonly kind: 'keep-alive'; readonly lease: LeaseId },
  'LeaseKeepAlive'
> = {
  kind: 'keep-alive',
  parse: { LeaseKeepAlive: ({ ID }) => ({ kind: 'keep-alive', lease: ID }) },
  authorize: ({ lease }, rights) =>
    rights.mayWriteKeysOf(lease, KEYS_CHECKED_MAX) ? null : mayNotKeepLease(lease),
  subject: ({ lease }) => `lease ${lease}`,
  answer({ lease: ID }, { store, deadlines }) {
    const header = { revision: store.revision };
    const lease = store.leaseOf(ID);
    if (lease === undefined) return { header, ID, TTL: 0 };
    // If its end is in the log, the response waits for what happens.
    return deadlines?.renew(lease) === true ? { header, ID, TTL: lease.ttl } : null;
  },
};

export const timeToLive: QueryDefinition<
  { readonly kind: 'time-to-live'; readonly lease: LeaseId; readonly withKeys: boolean },
  'LeaseTimeToLive'
> = {
  kind: 'time-to-live',
  parse: {
    LeaseTimeToLive: ({ ID, keys }) => ({ kind: 'time-to-live', lease: ID, withKeys: keys }),
  },
  // `answer` checks the keys that it returns.
  authorize: () => null,
  subject: ({ lease }) => `lease ${lease}`,
  answer({ lease: ID, withKeys }, { store, user, deadlines }) {
    const header = { revision: store.revision };
    const lease = store.leaseOf(ID);
    if (lease === undefined) return { header, ID, TTL: -1 };
    // While an entry is being applied, some of the keys may be detached already.
    if (deadlines === null || (withKeys && store.isUnderway)) return null;
    const { keys } = store.keysOf(ID, withKeys ? KEYS_MAX : 0);
    if (user !== undefined && !store.auth.mayReadKeys(user, keys)) return mayNotSeeLease();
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
