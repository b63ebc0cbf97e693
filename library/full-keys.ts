/**
 * Lets `isOwner` guard a transaction in any namespace. The key of that compare is relative to the lock's namespace. In
 * another namespace, the compare would name another key, and never hold.
 */
import type { Compare, Data } from './types.js';

/** The prefix of each namespace, including the prefixes of its parents. */
export const fullPrefixes = new WeakMap<object, Uint8Array>();

/** The keys that are sent for these compares. A namespace passes such a compare on unchanged. */
export const fullKeys = new WeakMap<Compare, Uint8Array>();

/** Converts a key of a client or a namespace to the key in the store. */
export function toFullKey(keyspace: object, key: Data): Uint8Array {
  return Buffer.concat([fullPrefixes.get(keyspace) ?? new Uint8Array(), Buffer.from(key)]);
}
