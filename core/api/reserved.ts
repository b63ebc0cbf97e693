/** The keys and leases that a proxy keeps for itself in an etcd cluster (services/proxy/backends/etcd/core/exactly-once/README.md). */
import type { Int64 } from '../protobuf/index.js';

/** A byte string. All keys from here on are the proxies'. */
export const RECORDS_PREFIX = '\xff\xff\xff\xffrelevo/';

/** The leases of proxies have ids from this on, so that they can be left out of lists. etcd itself chooses larger ids. */
export const FIRST_LEASE = 0xe1e70 * 2 ** 32;
export const LEASES = 2 ** 32;

export function isOurLease(id: Int64): boolean {
  return id >= FIRST_LEASE && id < FIRST_LEASE + LEASES;
}
