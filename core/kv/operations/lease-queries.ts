/**
 * The queries about leases: keep-alives, the remaining time, and lists. These queries need no log entry, because the
 * deadlines are only in the memory of the leader. As in etcd, a missing lease is not an error. If `answer` returns
 * null, the node retries the query a moment later. `definition.ts` explains the other parts of a query.
 */
import { deadlineOf, isDeadline, secondsUntil } from '../../api/reserved.js';
import { RENEWED_LEASES_MAX } from '../../api/sizes.js';
import { deadlineIsNoLease, mayNotSeeLease, refused } from '../refusal.js';
import { UNKNOWN_TIME_MS } from '../text/time.js';
import type { ByteString, LeaseId, LeaseView, Refused } from '../types.js';
import type { QueryContext, QueryDefinition } from './definition.js';
import type { State } from '../state.js';
import { unitsOf } from '../work.js';

const LEASES_PER_PAGE = 1_000;
/** One response lists this much of a lease's keys, in units of work: 4,096 short keys, or 1 MiB. */
const LEASE_KEYS_UNITS_MAX = 4_096;
const MISSING_LEASE_TTL = -1;

/** Gives the lease its full time to live again. */
export const keepAlive: QueryDefinition<
  { readonly kind: 'keep-alive'; readonly lease: LeaseId },
  'LeaseKeepAlive'
> = {
  kind: 'keep-alive',
  parse: {
    LeaseKeepAlive: ({ ID }) =>
      isDeadline(ID) ? deadlineIsNoLease(ID) : { kind: 'keep-alive', lease: ID },
  },
  authorize: ({ lease }, rights) => rights.writeLease(lease),
  subject: ({ lease }) => `lease ${lease}`,
  answer({ lease: ID }, context) {
    const TTL = renew(ID, context);
    return TTL === null ? null : { header: context.header, ID, TTL };
  },
};

/** Renews several leases at once. A proxy batches the keep-alives of one stream into this query. */
export const renewLeases: QueryDefinition<
  { readonly kind: 'renew-leases'; readonly leases: readonly LeaseId[] },
  'RenewLeases'
> = {
  kind: 'renew-leases',
  parse: {
    RenewLeases(request) {
      if (request.leases.length > RENEWED_LEASES_MAX)
        return refused('invalid', `one request may renew ${RENEWED_LEASES_MAX} leases; split it.`);
      const leases = request.leases.map(({ ID }) => ID);
      const deadline = leases.find(isDeadline);
      return deadline === undefined
        ? { kind: 'renew-leases', leases }
        : deadlineIsNoLease(deadline);
    },
  },
  authorize({ leases }, rights) {
    let refusal: Refused | null = null;
    for (const lease of leases) refusal ??= rights.writeLease(lease);
    return refusal;
  },
  subject: ({ leases }) => `${leases.length} leases`,
  answer({ leases }, context) {
    const renewed = leases.flatMap((ID) => {
      const TTL = renew(ID, context);
      return TTL === null ? [] : { ID, TTL };
    });
    // If the expiry of any lease is pending, the node retries the whole batch. Renewing twice is harmless.
    if (renewed.length < leases.length) return null;
    return { header: context.header, leases: renewed };
  },
};

/**
 * Returns the new time to live in seconds, or 0 for a missing lease. Returns null while the lease's expiry is pending.
 */
function renew(id: LeaseId, { state, deadlines }: QueryContext): number | null {
  const lease = state.leases.get(id);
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
  authorize: ({ lease, withKeys }, rights) => (withKeys ? rights.readLease(lease) : null),
  subject: ({ lease }) => `lease ${lease}`,
  answer({ lease: ID, withKeys }, context) {
    if (isDeadline(ID)) return describeDeadline(ID, context);
    const { header, state, deadlines, isApplying } = context;
    const lease = state.leases.get(ID);
    if (lease === undefined) return { header, ID, TTL: MISSING_LEASE_TTL };
    // While an entry is being applied, some of the keys may be detached already.
    if (deadlines === null || (withKeys && isApplying)) return null;
    const { keys, more } = withKeys ? listKeys(state, ID, '') : { keys: [], more: false };
    if (more) {
      const message = `lease ${ID} has too many keys for one response; ask for them with ListLeaseKeys.`;
      return refused('response-too-large', message);
    }
    const TTL = Math.floor(deadlines.leftMs(lease) / 1_000);
    return { header, ID, TTL, grantedTTL: lease.ttl, keys };
  },
};

/** The answer lists no keys, because they may belong to different users. The original time to live is not stored. */
function describeDeadline(ID: LeaseId, { header, wallClockMs = 0 }: QueryContext) {
  if (wallClockMs === UNKNOWN_TIME_MS) return null;
  const deadlineMs = deadlineOf(ID);
  if (deadlineMs <= wallClockMs) return { header, ID, TTL: MISSING_LEASE_TTL };
  const TTL = secondsUntil(deadlineMs, wallClockMs);
  return { header, ID, TTL, grantedTTL: TTL };
}

export const listLeases: QueryDefinition<
  { readonly kind: 'list-leases'; readonly after: LeaseView | undefined },
  'ListLeases'
> = {
  kind: 'list-leases',
  parse: { ListLeases: ({ after }) => ({ kind: 'list-leases', after }) },
  // `answer` checks that the user may read the keys of all leases.
  authorize: () => null,
  answer({ after }, { header, state, user }) {
    const forbidden = user === undefined ? [] : state.auth.forbiddenRanges(user, 'read');
    if (forbidden.some((range) => state.leases.hasKeysIn(range))) return mayNotSeeLease();
    const found = state.leases.listAfter(after, LEASES_PER_PAGE + 1, state.keyspace.counter);
    const leases = found.slice(0, LEASES_PER_PAGE);
    return { header, leases, more: found.length > leases.length };
  },
};

export const listLeaseKeys: QueryDefinition<
  { readonly kind: 'list-lease-keys'; readonly lease: LeaseId; readonly after: ByteString },
  'ListLeaseKeys'
> = {
  kind: 'list-lease-keys',
  parse: { ListLeaseKeys: ({ lease, after }) => ({ kind: 'list-lease-keys', lease, after }) },
  authorize: ({ lease }, rights) => rights.readLease(lease),
  subject: ({ lease }) => `lease ${lease}`,
  answer: ({ lease, after }, { header, state, isApplying }) =>
    isApplying ? null : { header, ...listKeys(state, lease, after) },
};

/** Lists the keys of a lease that follow the key `after`, up to the limit of one response. */
function listKeys({ keyspace: { counter }, leases }: State, lease: LeaseId, after: ByteString) {
  const unitsEnd = ++counter.total + LEASE_KEYS_UNITS_MAX;
  const keys: ByteString[] = [];
  for (const key of leases.keysOf(lease, `${after}\0`)) {
    if (counter.total >= unitsEnd) return { keys, more: true };
    counter.total += unitsOf(key.length);
    keys.push(key);
  }
  return { keys, more: false };
}
