/**
 * How decisions are worded. Another node appears as # and its id, so that the reader of the text can insert its name.
 */
import type { LogPosition, NodeId } from './types.js';
import { phrase, type Phrase } from '../events/phrase.js';

export const mark = (node: NodeId): string => `#${node}`;

export const marks = (nodes: readonly NodeId[]): string => nodes.map(mark).join(', ');

export const place = ({ term, index }: LogPosition): Phrase => phrase('position', { term, index });

/** Compares the last entry of a candidate with that of the voter. */
export function comparison(its: LogPosition, mine: LogPosition, isOlder: boolean): Phrase {
  if (its.index === 0) return phrase(mine.index === 0 ? 'both-logs-empty' : 'candidate-log-empty');
  if (mine.index === 0) return phrase('voter-log-empty');
  return phrase(isOlder ? 'log-older' : 'log-up-to-date', {
    Candidate: place(its),
    Voter: place(mine),
  });
}
