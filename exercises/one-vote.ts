// Exercise 2: One vote in a term (Raft paper, section 5.2 and figure 2)
//
// A candidate asks this node for its vote. Decide whether the node may give it. A term must never
// have two leaders. Other rules compare the terms and the logs.
//
// Check your rule: npm run exercise -- one-vote

/**
 * @param votedFor The id of the node that got this node's vote in the current term, or null.
 * @param candidateId The id of the node that asks. It may ask again if a reply was lost. Both answers
 *   are then safe, but a no can cost another election.
 */
export function mayVote(votedFor: number | null, candidateId: number): boolean {
  return true;
}
