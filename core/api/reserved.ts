/**
 * The keys and leases that are reserved in an etcd cluster behind a proxy. The proxy keeps a record of each write
 * there, to deduplicate retries, and hides the records from clients
 * (services/proxy/over-etcd/exactly-once/records.ts).
 * Relevo's nodes reserve other leases for keys with a time to live. One more key belongs to `npm start`.
 */
import type { Int64 } from '../protobuf/index.js';

/** All keys from this prefix on belong to the proxies. Each character stands for one byte. */
export const RECORDS_PREFIX = '\xff\xff\xff\xffrelevo/';

/**
 * The leases of proxies have ids from this on, so that these leases can be left out of lists. etcd itself chooses
 * larger ids.
 */
export const FIRST_LEASE = 0xe1e70 * 2 ** 32;
export const RESERVED_LEASE_COUNT = 2 ** 32;

export function isReservedLease(id: Int64): boolean {
  return id >= FIRST_LEASE && id < FIRST_LEASE + RESERVED_LEASE_COUNT;
}

/** A key's own lease has an id from this on. The id is its only mark, so the mark survives backups, archives and a move to etcd and back. */
export const FIRST_OWN_LEASE = 8e15;
const OWN_LEASE_COUNT = 1e13;

export function isOwnLease(id: Int64): boolean {
  return id >= FIRST_OWN_LEASE && id < FIRST_OWN_LEASE + OWN_LEASE_COUNT;
}

/** `npm start` measures a failover by deleting this key. The key does not exist, so the deletion changes no data. */
export const FAILOVER_PROBE_KEY = '\0relevo\0probe';
