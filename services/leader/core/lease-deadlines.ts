/**
 * Lets the queries about leases (`core/kv/operations/lease-queries.ts`) read and renew the leader's deadlines.
 * `ReadHandler` uses it for keep-alives and TimeToLive, which therefore need no log entry.
 */
import type { LeaseDeadlines, LeaseView } from '../../../core/kv/index.js';
import type { Expiry, LeaseTable } from './expiry.js';

/**
 * Use the result only if a majority has confirmed this leader since the request arrived. Otherwise another leader
 * might end a lease that was kept alive here. `mayRenew` is the rule `NodeRules.mayRenewLease`.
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
    // Until the next check, the timer may be that of an earlier lease with this id.
    leftMs: ({ lease, ttl }) => Math.min(ttl * 1_000, leases.leftMs(lease, now) ?? Infinity),
  };
}
