// Exercise 5: Matching logs (Raft paper, section 5.3 and figure 7)
//
// AppendEntries names the entry before the new ones, with prevLogIndex and prevLogTerm. Decide
// whether the follower may append the new entries there. If it refuses, the leader tries an earlier
// index. In the end, all logs must be equal.
//
// Check your rule: npm run exercise -- matching-logs

/**
 * @param ownTerm The term of the follower's entry at prevLogIndex, or null if its log is shorter.
 * @param prevLogTerm The term of the leader's entry there. At index 0, both terms are 0.
 */
export function logsMatch(ownTerm: number | null, prevLogTerm: number): boolean {
  return ownTerm !== null;
}
