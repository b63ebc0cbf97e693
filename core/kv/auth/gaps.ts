/**
 * The gaps between a user's permissions: the ranges of keys that no permission covers. A request is permitted if it
 * touches no gap. That takes one binary search, even if only several permissions together cover the request.
 *
 * For example, the permissions [b, d), [c, f) and [m, p) leave three gaps: before b, [f, m), and from p on.
 */
import { binarySearch } from '../../collections/binary-search.js';
import { exclusiveEnd } from '../data/key-range.js';
import type { ByteString, KeyRange, Permission } from '../types.js';

/** Returns the gaps in order. The permissions must be sorted by key. */
export function findGaps(permissions: readonly Permission[]): KeyRange[] {
  const gaps: KeyRange[] = [];
  let coveredUpTo: ByteString = '\0'; // The smallest key.
  for (const permission of permissions) {
    if (permission.key > coveredUpTo) gaps.push({ key: coveredUpTo, end: permission.key });
    const upTo = exclusiveEnd(permission);
    if (upTo === null) return gaps;
    if (upTo > coveredUpTo) coveredUpTo = upTo;
  }
  return [...gaps, { key: coveredUpTo, end: '\0' }]; // As an end, '\0' means unbounded.
}

/** Returns the gap that contains the key, or else the next gap. */
export function findNextGap(gaps: readonly KeyRange[], key: ByteString): KeyRange | undefined {
  const endsLater = (at: number): boolean => {
    const end = exclusiveEnd(gaps[at] as KeyRange);
    return end === null || end > key;
  };
  return gaps[binarySearch(0, gaps.length, endsLater)];
}

/**
 * Returns whether no key of the range is in a gap. As in etcd, an empty range counts as its first key. The empty key is
 * always forbidden.
 */
export function avoidsGaps(gaps: readonly KeyRange[], range: KeyRange): boolean {
  if (range.key === '') return false;
  const gap = findNextGap(gaps, range.key);
  if (gap === undefined) return true;

  const end = exclusiveEnd(range);
  const startsBeforeGap = range.key < gap.key;
  const endsBeforeGap = end !== null && end <= gap.key;
  return startsBeforeGap && endsBeforeGap;
}
