/** The limits of a request, and the checks that several operations share when they parse a request. */
import { refused } from '../refusal.js';
import type { ByteString, Refused } from '../types.js';

export interface RequestLimits {
  readonly requestBytesMax: number;
  readonly txnOperationsMax: number;
  /** The shortest time to live of a lease, in seconds (default 1). A shorter time is raised to this minimum. */
  readonly leaseTtlMin?: number;
}

/**
 * Refuses the empty key, and returns null for any other key. Only the size of the request limits the length of a key.
 */
export function checkKey(key: ByteString): Refused | null {
  if (key !== '') return null;
  return refused('empty-key', 'the request has an empty key; name one of at least one byte.');
}
