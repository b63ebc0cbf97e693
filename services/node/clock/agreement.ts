/** Finds the clocks that a majority of the voters agree with. The search is that of Marzullo's algorithm. */
import { isQuorum, type NodeId } from '#core/raft/index.js';

/** Clocks agree if they differ by at most this. `relevo cluster` warns of a greater difference too. */
export const TOLERANCE_MS = 2_000;

/**
 * The wall clock of a node, minus the leader's monotonic clock. So a reading stays true while time passes. It is an
 * interval, because the node has read its clock at some time during a round trip: a slow network is no wrong clock.
 */
export interface Reading {
  readonly node: NodeId;
  readonly lowMs: number;
  readonly highMs: number;
}

export const agree = (a: Reading, b: Reading): boolean =>
  a.lowMs <= b.highMs + TOLERANCE_MS && b.lowMs <= a.highMs + TOLERANCE_MS;

/**
 * Returns the readings of each group in which all agree with each other, and which has a majority of the voters.
 * The result is empty if there is no such group.
 */
export function findMajority<Item extends Reading>(
  readings: readonly Item[],
  voters: readonly NodeId[],
): Set<Item> {
  const majority = new Set<Item>();
  for (const latest of readings) {
    const group = readings.filter((other) => other.lowMs <= latest.lowMs && agree(other, latest));
    const votes = group.filter(({ node }) => voters.includes(node)).length;
    if (isQuorum(votes, voters.length)) for (const reading of group) majority.add(reading);
  }
  return majority;
}
