/** Builds the parts of the texts that explain Raft's decisions in the logs and on the dashboard. */
import type { LogPosition, NodeId } from './types.js';
import { phrase, type Phrase } from '../events/phrase.js';

/** Writes a node as `#` and its id. Raft knows no names, so the program that prints the text inserts the name. */
export const mark = (node: NodeId): string => `#${node}`;

export const marks = (nodes: readonly NodeId[]): string => nodes.map(mark).join(', ');

export const place = ({ term, index }: LogPosition): Phrase => phrase('position', { term, index });

/** Explains a vote by the last entries of the candidate and of the voter. */
export function comparison(its: LogPosition, mine: LogPosition, isOlder: boolean): Phrase {
  if (its.index === 0) return phrase(mine.index === 0 ? 'both-logs-empty' : 'candidate-log-empty');
  if (mine.index === 0) return phrase('voter-log-empty');
  return phrase(isOlder ? 'log-older' : 'log-up-to-date', {
    Candidate: place(its),
    Voter: place(mine),
  });
}
