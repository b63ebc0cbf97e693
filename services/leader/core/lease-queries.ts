/** Requests about leases that do not go through the log. The leader answers them, because it has the deadlines. */
import {
  noLease,
  type ByteString,
  type LeaseView,
  type Refused,
  type Store,
} from '../../../core/kv/index.js';
import type { Expiry, LeaseTable } from './expiry.js';

export type LeaseQuery =
  /** Gives the lease a full term. */
  | { readonly kind: 'keep-alive'; readonly lease: number }
  | { readonly kind: 'time-to-live'; readonly lease: number; readonly keys: boolean }
  /** Lists the leases after this one; null: from the first on. */
  | { readonly kind: 'list'; readonly after: LeaseView | null };

/** All times are in seconds. */
export type LeaseAnswer =
  | { readonly kind: 'keep-alive'; readonly ttl: number }
  | {
      readonly kind: 'time-to-live';
      readonly lease: number;
      readonly ttl: number;
      readonly grantedTtl: number;
      readonly keys: readonly ByteString[];
      readonly keyCount: number;
    }
  | { readonly kind: 'list'; readonly leases: readonly LeaseView[]; readonly more: boolean };

/** The most leases in one answer, and the most keys of one lease. */
const LEASES_AT_ONCE = 1_000;
const KEYS_MAX = 10_000;

/** What the leader knows of the leases. */
export interface LeaseKeeping {
  readonly leases: Expiry<LeaseTable, LeaseView>;
  /** All entries from earlier terms are applied. One of them may end a lease. */
  readonly caughtUp: boolean;
  /** Whether a lease may still be kept alive. `isEnding`: its end is already in the log. */
  readonly mayRenew: (isEnding: boolean) => boolean;
}

/**
 * Answers a request about leases. Call it only after a majority has confirmed, since the request came, that this node
 * leads. Otherwise another leader might end a lease that was kept alive here. Returns null if the request must wait.
 */
export function answerLeaseQuery(
  query: LeaseQuery,
  store: Store,
  { leases, caughtUp, mayRenew }: LeaseKeeping,
  now: number,
): LeaseAnswer | Refused | null {
  if (!caughtUp) return null;
  if (query.kind === 'list') return list(store, query.after);
  const lease = store.leaseOf(query.lease);
  if (lease === undefined) return noLease(query.lease);
  const { ttl } = lease;
  if (query.kind === 'keep-alive') {
    if (!mayRenew(leases.isEnding(query.lease))) return null;
    leases.renew(query.lease, ttl * 1_000, now);
    return { kind: 'keep-alive', ttl };
  }
  // While an entry is being applied, some of the keys may be detached already.
  if (query.keys && store.isUnderway) return null;
  const { keys, count } = store.keysOf(query.lease, query.keys ? KEYS_MAX : 0);
  const leftMs = leases.leftMs(query.lease, now) ?? ttl * 1_000;
  return {
    kind: 'time-to-live',
    lease: query.lease,
    ttl: Math.floor(leftMs / 1_000),
    grantedTtl: ttl,
    keys,
    keyCount: count,
  };
}

function list(store: Store, after: LeaseView | null): LeaseAnswer {
  const found = store.leases(after ?? undefined, LEASES_AT_ONCE + 1);
  const leases = found.slice(0, LEASES_AT_ONCE);
  return { kind: 'list', leases, more: found.length > LEASES_AT_ONCE };
}
