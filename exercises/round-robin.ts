// Exercise 8: Round-robin over healthy followers (the proxy; not in the paper)
//
// Clients send their requests to a proxy. Choose the node that gets the next read:
// - The healthy followers take turns, in any fixed order.
// - A node that is not healthy gets no read.
// - The leader is busy with writes. It gets reads only if there is no healthy follower.
//
// Check your rule: npm run exercise -- round-robin

interface ClusterNode {
  /** A positive number. Ids are not consecutive. */
  id: number;
  isLeader: boolean;
  /** False if the node is silent, or has lost contact with the leader. */
  isHealthy: boolean;
}

/**
 * @param nodes The nodes to which the proxy has a connection, ascending by id. It is never empty.
 * @param previousId The node that got the previous read, or 0. It may no longer be in the list.
 * @returns The id of one of the nodes, or null to let the read wait.
 */
export function pickNode(nodes: ClusterNode[], previousId: number): number | null {
  return nodes[0].id;
}
