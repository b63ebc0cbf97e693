/**
 * Creates and compares positions in the history of changes. A watch is such a position, so it can stop in the middle of
 * a large revision, and continue on another node.
 */
import type { HistoryPosition } from '../types.js';

/** Returns the position before all changes of the revision. */
export function startOf(revision: number): HistoryPosition {
  return { revision, sub: 0, key: '' };
}

/** Returns whether some changes of the same revision may come before this position. */
export function isInsideRevision({ sub, key }: HistoryPosition): boolean {
  return sub > 0 || key !== '';
}

export function isBefore(one: HistoryPosition, other: HistoryPosition): boolean {
  if (one.revision !== other.revision) return one.revision < other.revision;
  return one.sub === other.sub ? one.key < other.key : one.sub < other.sub;
}
