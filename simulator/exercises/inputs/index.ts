/** The trials of each exercise. They fail an answer only if it does harm, and not if it differs from Relevo's rule. */
import type { ExerciseName } from '../catalogue.js';
import { commit, majority, matchingLogs, newerLog, oldLeader, oneVote, safeReads } from './raft.js';
import { electionQueue, repeatedWrite, roundRobin } from './requests.js';
import type { Trial } from './trial.js';

export type { Mistake } from './trial.js';

export const TRIALS: Record<ExerciseName, () => Trial[]> = {
  majority,
  'one-vote': oneVote,
  'newer-log': newerLog,
  'old-leader': oldLeader,
  'matching-logs': matchingLogs,
  commit,
  'safe-reads': safeReads,
  'round-robin': roundRobin,
  'election-queue': electionQueue,
  'repeated-write': repeatedWrite,
};
