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

export function isBefore(a: HistoryPosition, b: HistoryPosition): boolean {
  if (a.revision !== b.revision) return a.revision < b.revision;
  return a.sub === b.sub ? a.key < b.key : a.sub < b.sub;
}
