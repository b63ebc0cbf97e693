/**
 * How decisions are worded. Another node appears as # and its id, so that the reader of the text can insert its name.
 */
import type { LogPosition, NodeId } from './types.js';

export const mark = (node: NodeId): string => `#${node}`;

export const marks = (nodes: readonly NodeId[]): string => nodes.map(mark).join(', ');

export const place = ({ term, index }: LogPosition): string => `term ${term}, index ${index}`;

/** Compares the last entry of a candidate with that of the voter. */
export function comparison(its: LogPosition, mine: LogPosition, isOlder: boolean): string {
  if (its.index === 0) return mine.index === 0 ? 'both logs are empty' : 'its log is empty';
  if (mine.index === 0) return 'my log is empty';
  return `its last entry (${place(its)}) is ${isOlder ? '' : 'not '}older than mine (${place(mine)})`;
}
