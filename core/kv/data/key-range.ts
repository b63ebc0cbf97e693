/**
 * Interprets etcd's ranges of keys (`KeyRange`). A range may be a single key, have no end, or stand for a prefix.
 * Reads, deletes, watches and permissions use these functions, so that they all agree on these cases.
 */
import { endOfPrefix } from '#core/api/prefix.js';
import type { KeyRange, ByteString } from '../types.js';

/** Returns the first key after the range, or null if the range has no end. */
export function exclusiveEnd(range: KeyRange): ByteString | null {
  if (range.end === null) return `${range.key}\0`;
  return range.end === '\0' ? null : range.end;
}

export function inRange(key: ByteString, range: KeyRange): boolean {
  if (range.end === null) return key === range.key;
  return key >= range.key && (range.end === '\0' || key < range.end);
}

export const parseRangeEnd = (rangeEnd: ByteString): KeyRange['end'] =>
  rangeEnd === '' ? null : rangeEnd;

/** Returns the prefix if the range consists of exactly the keys with one prefix, and otherwise null. */
export function asPrefix({ key, end }: KeyRange): ByteString | null {
  // No key is empty, so these are all keys.
  if (end === '\0' && key <= '\0') return '';
  return end !== null && key !== '' && end === (endOfPrefix(key) ?? '\0') ? key : null;
}
