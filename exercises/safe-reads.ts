// Exercise 7: Safe reads (Raft paper, section 8)
//
// A read must never return a value that a finished write has replaced. But a leader may not know
// that a newer leader exists. So it sends heartbeats when a read arrives. It calls your function at
// once, and again after each reply. Decide when it may answer the read. Reads must work whenever
// writes do.
//
// Check your rule: npm run exercise -- safe-reads

/**
 * @param replies How many OTHER nodes have accepted this leader since the read arrived.
 * @param clusterSize The number of all nodes, including the leader: 1 to 7.
 */
export function mayAnswerRead(replies: number, clusterSize: number): boolean {
  return true;
}
