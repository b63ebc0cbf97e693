import type { LeaseDeadlines, LeaseView } from '../../../core/kv/index.js';
import type { Expiry, LeaseTable } from './expiry.js';

/**
 * The leader's deadlines, for the queries about leases (core/kv/operations/lease-queries.ts). Use them only after a majority has
 * confirmed, since the request came, that this node leads. Otherwise another leader might end a lease that was kept alive here.
 * `mayRenew` gets whether the end of the lease is already in the log.
 */
export function leaseDeadlines(
  leases: Expiry<LeaseTable, LeaseView>,
  mayRenew: (isEnding: boolean) => boolean,
  now: number,
): LeaseDeadlines {
  return {
    renew({ lease, ttl }) {
      if (!mayRenew(leases.isEnding(lease))) return false;
      leases.renew(lease, ttl * 1_000, now);
      return true;
    },
    leftMs: ({ lease, ttl }) => leases.leftMs(lease, now) ?? ttl * 1_000,
  };
}
