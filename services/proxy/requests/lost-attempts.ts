/**
 * Keeps a poison request, which crashes every node that gets it, from crashing the whole cluster through its retries.
 *
 * The router can't tell such a request from one that was only in flight when its nodes were killed. So the request
 * first waits until a majority is back, and fails only if its nodes keep crashing.
 */
import { NodeRole } from '#core/envelope/frames.js';
import type { TrackedNode } from '../health.js';
import type { LostConnection, PendingRequest } from './pending-request.js';

/**
 * After this many crashes of its nodes, a request waits for a majority. One more crash fails the request, unless it is
 * a watch.
 */
const CRASHES_MAX = 2;
/** Any request fails after this many broken connections, even if their nodes have survived. */
const LOSSES_MAX = 8;

/** Adds a broken connection to the `losses` of each request that its node had not begun to answer. */
export function recordLostAttempts(node: TrackedNode, connection: LostConnection): void {
  for (const [, pending] of node.requests.calls.open) {
    if (!pending.isServed && !pending.isSettled) (pending.losses ??= []).push(connection);
  }
}

/**
 * Whether a request must fail instead of being retried. Call this only when `mustWaitForMajority` is false, because a
 * node that was only cut off counts as crashed until it is back. A watch has no deadline, so a harmless watch may see
 * more crashes than other requests.
 */
export function exceedsLossLimit({ losses, isWatch }: PendingRequest): boolean {
  if (losses === null) return false;
  return losses.length >= LOSSES_MAX || (!isWatch && countCrashes(losses) > CRASHES_MAX);
}

/** Whether a request must not go to the minority that is left, because it may have crashed the other nodes. */
export function mustWaitForMajority(
  losses: readonly LostConnection[],
  nodes: readonly TrackedNode[],
): boolean {
  if (countCrashes(losses) < CRASHES_MAX) return false;
  const connectedVoters = nodes.filter(
    ({ state }) => state !== null && state.role !== NodeRole.learner,
  );
  // `state.voters` is the cluster's number of voters, as that node knows it. Only connected nodes have a state.
  return connectedVoters.every(({ state }) => 2 * connectedVoters.length <= (state?.voters ?? 0));
}

function countCrashes(losses: readonly LostConnection[]): number {
  return losses.filter(({ hasNodeSurvived }) => !hasNodeSurvived).length;
}
