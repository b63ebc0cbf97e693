// Exercise 4: Old leaders (Raft paper, section 5.1 and figure 2)
//
// A leader that was cut off may not know that it was replaced. This node receives AppendEntries.
// Decide whether it follows the sender. Otherwise it refuses, and replies with its own term.
//
// Check your rule: npm run exercise -- old-leader

/**
 * @param leaderTerm The term in the message.
 * @param currentTerm The latest term that this node has seen.
 */
export function acceptsLeader(leaderTerm: number, currentTerm: number): boolean {
  return true;
}
