/**
 * The limits of one request. They are settings of the node that gets it, so only `parse` may use them, never `execute`. They do
 * not apply to a value that a write computes: bound that with a constant.
 */
import { refused } from './refusal.js';
import type { ByteString, KeyRange, Refused } from './types.js';

export interface RequestLimits {
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
  readonly requestBytesMax: number;
  readonly txnOperationsMax: number;
  /** A shorter time to live is raised to this, in seconds. Absent: 1. */
  readonly leaseTtlMin?: number;
}

/** Why a request may not have this key: it is empty or too long. Otherwise null. */
export function keyProblem(key: ByteString, limits: RequestLimits): Refused | null {
  if (key !== '') return keyLengthProblem(key, limits);
  return refused('empty-key', 'the request has an empty key; name one of at least one byte.');
}

export function keyLengthProblem(key: ByteString, { keyBytesMax }: RequestLimits): Refused | null {
  if (key.length <= keyBytesMax) return null;
  return tooLarge('key', key.length, `MAX_KEY_BYTES ${keyBytesMax}`, 'Use a shorter one.');
}

export function valueProblem(value: ByteString, { valueBytesMax }: RequestLimits): Refused | null {
  if (value.length <= valueBytesMax) return null;
  const advice = 'Store it in parts, under several keys.';
  return tooLarge('value', value.length, `MAX_VALUE_BYTES ${valueBytesMax}`, advice);
}

export function tooLarge(what: string, bytes: number, limit: string, advice: string): Refused {
  return refused('too-large', `the ${what} has ${bytes} bytes, the limit is ${limit}. ${advice}`);
}

/** The `end` of a range, from etcd's `range_end`. */
export const endFrom = (rangeEnd: ByteString): KeyRange['end'] =>
  rangeEnd === '' ? null : rangeEnd;
