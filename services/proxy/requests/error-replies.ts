/**
 * The error replies of the router: which errors of a node it retries, and which errors it gives itself when a limit is
 * reached or no node answers. Each reply has an outcome, which tells the client whether a retry is safe.
 */
import { restateAsUnknown } from '#core/api/messages.js';
import {
  emptyReply,
  Outcome,
  type Reply,
  type ErrorCode,
  type Request,
  failure,
} from '#core/envelope/frames.js';
import type { PendingRequest } from './pending-request.js';
import { isIdempotent } from './request-type.js';
import type { Health } from '../health.js';
import type { RouterConfig } from '../types.js';

const RETRIABLE_CODES: ReadonlySet<string> = new Set<ErrorCode>([
  'not-leader',
  'no-leader',
  'leader-changed',
  'stopping',
  'connection-lost',
]);

/** Whether another node may succeed with the request. `hasSuccessor` is true if another node could become leader. */
export function isRetriable(
  { isWatch }: PendingRequest,
  reply: Reply,
  hasSuccessor: boolean,
): boolean {
  // A watch outlives any temporary failure except `overloaded`: only the client can make room for the watch.
  if (isWatch && reply.outcome === Outcome.notDone) return reply.code !== 'overloaded';
  if (reply.outcome !== Outcome.notDone && reply.outcome !== Outcome.unknown) return false;
  // Other nodes may have free disk space, and a leader with a full disk gives up the leadership.
  return reply.code === 'disk-full' ? hasSuccessor : RETRIABLE_CODES.has(reply.code);
}

/** A request without a reply is "not done" if it was never sent or is safe to retry. Otherwise it is "unknown". */
function unanswered(
  pending: PendingRequest,
  code: ErrorCode,
  cause: string,
  remedy = 'try again',
): Reply {
  const { id } = pending.request;
  const wasSent = pending.node !== null || pending.mayHaveHappened;
  if (!wasSent || isIdempotent(pending.request)) {
    return failure(id, Outcome.notDone, code, `${cause}; nothing happened: ${remedy}`);
  }
  const text = `${cause}; it may have happened: repeat it with the same session and sequence`;
  return failure(id, Outcome.unknown, code, text);
}

/** The reply to a ping. An error makes the client try another proxy. */
export function pong(id: number, isCutOff: boolean): Reply {
  return isCutOff
    ? failure(id, Outcome.notDone, 'no-leader', 'the proxy is cut off from the cluster')
    : emptyReply(id, Outcome.ok);
}

/** The reply to a request that has timed out. It says what the request was waiting for. */
export function timedOut(
  pending: PendingRequest,
  hasLeader: boolean,
  health: Health,
  config: RouterConfig,
): Reply {
  const { node, type } = pending;
  if (node !== null) {
    const cause = `node ${node.id} did not answer before the request timed out`;
    return unanswered(pending, 'timeout', cause);
  }
  if (type === 'write' && hasLeader) {
    return unanswered(pending, 'timeout', 'the leader was overloaded until the request timed out');
  }
  if (type === 'read' && hasLeader && !config.readFromLeader) {
    const cause = 'no follower could be read from, and READ_FROM_LEADER is off';
    return unanswered(pending, 'no-follower', cause);
  }
  if (type === 'stale') return unanswered(pending, 'timeout', 'no node was reachable in time');
  const obstacles = health.listObstacles();
  if (obstacles.length === 0)
    return unanswered(pending, 'no-leader', 'no leader was found in time');
  return unanswered(pending, 'no-leader', obstacles.join('; '), 'solve that first');
}

export function connectionLost(pending: PendingRequest, node: number): Reply {
  const cause = `the connection to node ${node} broke before its answer was complete`;
  return unanswered(pending, 'connection-lost', cause);
}

/**
 * The reply to a request that may be crashing its nodes (lost-attempts.ts). A read gets the outcome "refused", because
 * the client library would retry a watch after "not done".
 */
export function nodesFailed({ request, losses }: PendingRequest): Reply {
  const isHarmless = isIdempotent(request);
  const text =
    `${losses?.length} times, a node or its connection failed while the node had this request, so it is not sent again; ` +
    `${isHarmless ? 'nothing happened' : 'it may have happened'}. Look for the cause in the logs of the nodes`;
  const outcome = isHarmless ? Outcome.refused : Outcome.unknown;
  return failure(request.id, outcome, 'nodes-failed', text);
}

export function tooManySessions(id: number, text: string): Reply {
  return failure(id, Outcome.notDone, 'too-many-sessions', text);
}

export function noMemory(id: number, text: string): Reply {
  return failure(id, Outcome.notDone, 'overloaded', text);
}

export function stopping(id: number): Reply {
  return failure(id, Outcome.notDone, 'stopping', 'this proxy is stopping; use another, or wait');
}

export function twoClusters(id: number, text: string): Reply {
  return failure(id, Outcome.notDone, 'two-clusters', text);
}

/** The outcome is `unknown` for a write that was already sent. No client retries either outcome with this code. */
export function writesLost({ request, mayHaveHappened }: PendingRequest, text: string): Reply {
  const refusal = failure(request.id, Outcome.refused, 'writes-lost', text);
  if (!mayHaveHappened || isIdempotent(request)) return refusal;
  return { ...refusal, outcome: Outcome.unknown, message: restateAsUnknown(refusal) };
}

export function cancelled(pending: PendingRequest): Reply {
  return unanswered(pending, 'cancelled', 'the request was cancelled');
}

export function tooLarge({ id, payload }: Request, config: RouterConfig): Reply {
  const text = `the request has ${payload.length} bytes, more than MAX_REQUEST_BYTES ${config.requestBytesMax}; split it`;
  return failure(id, Outcome.refused, 'too-large', text);
}
