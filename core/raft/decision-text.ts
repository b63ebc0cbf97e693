/** Builds the parts of the texts that explain Raft's decisions in the logs and on the dashboard. */
import type { LogPosition } from './types.js';
import { phrase, type Phrase } from '../events/phrase.js';

export const describePosition = ({ term, index }: LogPosition): Phrase =>
  phrase('position', { term, index });

/** Explains a vote by the last entries of the candidate and of the voter. */
export function describeLogs(candidate: LogPosition, voter: LogPosition, isOlder: boolean): Phrase {
  if (candidate.index === 0)
    return phrase(voter.index === 0 ? 'both-logs-empty' : 'candidate-log-empty');
  if (voter.index === 0) return phrase('voter-log-empty');
  return phrase(isOlder ? 'log-older' : 'log-up-to-date', {
    Candidate: describePosition(candidate),
    Voter: describePosition(voter),
  });
}
