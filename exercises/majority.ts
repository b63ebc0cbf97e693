// Exercise 1: The majority (Raft paper, section 5.2)
//
// A candidate becomes the leader when enough nodes have voted for it. It stays the leader while
// enough nodes answer it. Decide how many are enough. A term must never have two leaders, and the
// cluster must survive as many failed nodes as possible.
//
// Check your rule: npm run exercise -- majority

/**
 * @param count The number of nodes that agree, including the candidate or leader itself.
 * @param clusterSize The number of all nodes, running or not: 1 to 7.
 */
export function isMajority(count: number, clusterSize: number): boolean {
  return count >= clusterSize / 2;
}
