// Exercise 6: When an entry is committed (Raft paper, section 5.4.2 and figure 8)
//
// The leader sees that a majority has stored an entry. Decide whether it may commit this entry now,
// and with it all earlier ones. No later leader may ever replace a committed entry.
// Every new leader appends a no-op entry of its own term (section 8).
//
// Check your rule: npm run exercise -- commit

/**
 * @param entryTerm The term in which the entry was created.
 * @param currentTerm The term of the leader.
 */
export function mayCommit(entryTerm: number, currentTerm: number): boolean {
  return true;
}
