/**
 * The keys and leases that are reserved in an etcd cluster behind a proxy. The proxy keeps a record of each write
 * there, to deduplicate retries, and hides the records from clients
 * (services/proxy/over-etcd/exactly-once/records.ts).
 * Relevo's nodes reserve other lease ids for the deadlines of keys. One more key belongs to `npm start`.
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
 * A key with a time to live has this number plus its deadline in the field `lease`. So each version of a key has its
 * own deadline, and etcd's clients see that the key expires. No lease has such an id: it is only a time, which the keys
 * of different users can have in common.
 */
const DEADLINE_BASE = 8e15;
/** In the year 2603. The longest time to live is 285 years. */
const DEADLINE_MS_MAX = 2e13;

export function isDeadline(lease: Int64): boolean {
  return lease >= DEADLINE_BASE && lease <= DEADLINE_BASE + DEADLINE_MS_MAX;
}

/** Whether the field `lease` of a pair names a lease that was granted. */
export function isGrantedLease(lease: Int64): boolean {
  return lease !== 0 && !isDeadline(lease);
}

/** Returns the field `lease` for a deadline in whole ms since 1970. */
export function encodeDeadline(deadlineMs: number): number {
  return DEADLINE_BASE + Math.min(deadlineMs, DEADLINE_MS_MAX);
}

/** Returns the deadline in the field `lease` in ms since 1970, or Infinity if the field has no deadline. */
export function deadlineOf(lease: Int64): number {
  return isDeadline(lease) ? Number(lease) - DEADLINE_BASE : Infinity;
}

/** Rounds up, and returns at least 1, which is the shortest time of a lease. */
export function secondsUntil(deadlineMs: number, nowMs: number): number {
  return Math.max(1, Math.ceil((deadlineMs - nowMs) / 1_000));
}

/** `npm start` measures a failover by deleting this key. The key does not exist, so the deletion changes no data. */
export const FAILOVER_PROBE_KEY = '\0relevo\0probe';
