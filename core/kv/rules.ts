/**
 * The safety rules of the store, as named functions. Production always uses `productionRules`. A test or a lesson
 * replaces one rule with a mutant, to show why the rule is needed. "Dissertation" is Ongaro's dissertation on
 * Raft.
 */
export interface StateRules {
  /** If the answer to a write is stored, the write gets that answer and is not executed again (dissertation, 6.3). */
  recognisesDuplicates(answers: ReadonlyMap<number, unknown>, sequence: number): boolean;
  /**
   * The client has acknowledged all answers below `lowestAwaited`, so these answers are deleted. A write with such a
   * sequence number must not run again.
   */
  refusesConfirmedWrites(sequence: number, lowestAwaited: number): boolean;
  /** A session does not expire if it was active after the entry that the leader based its decision on. */
  expiresOnlyIdleSessions(lastActivity: number, activitySeenByLeader: number): boolean;
  /** A lease does not expire if it has ended and was granted again since the leader proposed the expiry. */
  expiresOnlySameGrant(granted: number, grantSeenByLeader: number): boolean;
  /** A key expires by the time in a log entry, and not by the clock of the node that applies the entry. */
  isDue(deadlineMs: number, entryTimeMs: number): boolean;
  /**
   * Returns the revision up to which versions may be freed. An open snapshot, range or watch still needs the versions
   * from `oldestNeeded` on, which is Infinity if there is no such reader.
   */
  oldestRevisionToKeep(compactedRevision: number, oldestNeeded: number): number;
  /** A write may add data only while the memory of the state is below the quota. Both are in bytes. */
  hasSpace(memory: number, quota: number): boolean;
}

export const productionRules = Object.freeze<StateRules>({
  recognisesDuplicates: (answers, sequence) => answers.has(sequence),
  refusesConfirmedWrites: (sequence, lowestAwaited) => sequence < lowestAwaited,
  expiresOnlyIdleSessions: (lastActivity, activitySeenByLeader) =>
    lastActivity <= activitySeenByLeader,
  expiresOnlySameGrant: (granted, grantSeenByLeader) => granted === grantSeenByLeader,
  isDue: (deadlineMs, entryTimeMs) => deadlineMs <= entryTimeMs,
  oldestRevisionToKeep: Math.min,
  hasSpace: (memory, quota) => memory < quota,
});
