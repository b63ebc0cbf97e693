/** The order of places in the history. */
import type { HistoryPosition } from '../types.js';

/** The place before all changes of the revision. */
export function startOf(revision: number): HistoryPosition {
  return { revision, sub: 0, key: '' };
}

/** Whether changes of its revision may come before this place. */
export function isInsideRevision({ sub, key }: HistoryPosition): boolean {
  return sub > 0 || key !== '';
}

export function isBefore(one: HistoryPosition, other: HistoryPosition): boolean {
  if (one.revision !== other.revision) return one.revision < other.revision;
  return one.sub === other.sub ? one.key < other.key : one.sub < other.sub;
}
