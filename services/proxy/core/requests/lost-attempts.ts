/**
 * Keeps a request that makes nodes fail from ending them all. The router can't tell such a request from one that was only in
 * flight when its nodes were killed. So the request first waits, and fails only if that goes on
 * (docs/decisions/requests-that-end-nodes.md).
 */
import { NodeRole } from '../../../../core/session/frames.js';
import type { NodeConnection } from './in-flight.js';
import type { LostConnection, PendingRequest } from './pending-request.js';

/** After this many dead nodes, a request waits for a majority. One more ends it, unless it is a watch. */
const DEATHS_MAX = 2;
/** Including connections that broke while their node lived on. */
const LOSSES_MAX = 8;

/**
 * Whether a request must fail instead of being sent again. Ask only when it need not wait any more, because a node that was
 * only cut off counts as dead until it is back. A watch has no deadline, so an honest one may meet more deaths than other requests.
 */
export function hasLostTooOften({ losses, isWatch }: PendingRequest): boolean {
  if (losses === null) return false;
  return losses.length >= LOSSES_MAX || (!isWatch && deathsIn(losses) > DEATHS_MAX);
}

/** Whether a request must not go to the nodes that are left, because it may have ended the others. */
export function mustWait(
  losses: readonly LostConnection[],
  nodes: readonly NodeConnection[],
): boolean {
  if (deathsIn(losses) < DEATHS_MAX) return false;
  const voters = nodes.filter(({ state }) => state !== null && state.role !== NodeRole.learner);
  return voters.every(({ state }) => 2 * voters.length <= (state?.voters ?? 0));
}

function deathsIn(losses: readonly LostConnection[]): number {
  return losses.filter(({ hasNodeSurvived }) => !hasNodeSurvived).length;
}
