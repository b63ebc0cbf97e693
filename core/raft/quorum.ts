/**
 * The arithmetic of majorities, for elections, commits and reads. Any two majorities share a node. That node carries
 * each decision to the next majority, and all of Raft's safety depends on this.
 */

/** The size of a strict majority, so that any two quorums overlap. Two of four are not a quorum. */
export function quorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

export function isQuorum(count: number, voters: number): boolean {
  return voters > 0 && count >= quorumSize(voters);
}

/**
 * The highest value that a quorum has reached. For the match indexes 9, 7 and 4, it is 7. `values` has one value for
 * each voter, and is sorted in place.
 */
export function quorumValue(values: number[]): number {
  values.sort((a, b) => b - a);
  return values[quorumSize(values.length) - 1] ?? 0;
}
