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

/**
 * The id of a key's own lease has the digits 800EMMMNNNNNNNNN: its time to live is at most MMM × 10^E seconds, and N is a serial
 * number. Leases have no history, but keys have. So a backup or an archive can restore a key whose lease ended before it was listed.
 */
const FIRST_OWN_LEASE = 8e15;
const SERIAL_COUNT = 1e9;
const MANTISSA_COUNT = 1e3;
const OWN_LEASE_COUNT = 1e13;

export function isOwnLease(id: Int64): boolean {
  return id >= FIRST_OWN_LEASE && id < FIRST_OWN_LEASE + OWN_LEASE_COUNT;
}

/** `ttl` is in seconds, from 1 to 9e9. */
export function ownLeaseId(ttl: number, serial: number): number {
  let [mantissa, exponent] = [ttl, 0];
  for (; mantissa >= MANTISSA_COUNT; exponent++) mantissa = Math.ceil(mantissa / 10);
  return (
    FIRST_OWN_LEASE +
    (exponent * MANTISSA_COUNT + mantissa) * SERIAL_COUNT +
    (serial % SERIAL_COUNT)
  );
}

/** Returns the seconds of a key's own lease, rounded up to three digits. */
export function ttlOfOwnLease(id: Int64): number {
  const digits = Math.floor((Number(id) - FIRST_OWN_LEASE) / SERIAL_COUNT);
  return Math.max(1, (digits % MANTISSA_COUNT) * 10 ** Math.floor(digits / MANTISSA_COUNT));
}

/** `npm start` measures a failover by deleting this key. The key does not exist, so the deletion changes no data. */
export const FAILOVER_PROBE_KEY = '\0relevo\0probe';
