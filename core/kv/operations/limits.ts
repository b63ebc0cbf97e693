/**
 * The limits of one request. They are settings of the node that gets it, so only `parse` may use them, never `execute`. They do
 * not apply to a value that a write computes: bound that with a constant.
 */
import { refused } from '../refusal.js';
import type { ByteString, KeyRange, Refused } from '../types.js';

export interface RequestLimits {
  readonly requestBytesMax: number;
  readonly txnOperationsMax: number;
  /** A shorter time to live is raised to this, in seconds. Absent: 1. */
  readonly leaseTtlMin?: number;
}

/** Why a request may not have this key, or null. Only the size of the request limits its length. */
export function keyProblem(key: ByteString): Refused | null {
  if (key !== '') return null;
  return refused('empty-key', 'the request has an empty key; name one of at least one byte.');
}

export function tooLarge(what: string, bytes: number, limit: string, advice: string): Refused {
  return refused('too-large', `the ${what} has ${bytes} bytes, the limit is ${limit}. ${advice}`);
}

/** The `end` of a range, from etcd's `range_end`. */
export const endFrom = (rangeEnd: ByteString): KeyRange['end'] =>
  rangeEnd === '' ? null : rangeEnd;
