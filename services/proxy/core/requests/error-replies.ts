/**
 * The error replies of the router: which errors of a node it retries, and which errors it gives itself when a limit is
 * reached or no node answers. Each reply has an outcome, which tells the client whether a retry is safe.
 */
import { TOO_MANY_LONG_WATCHES } from '../../../../core/api/sizes.js';
import {
  emptyReply,
  Outcome,
  type Reply,
  type ErrorCode,
  type Request,
  failure,
} from '../../../../core/session/frames.js';
import type { PendingRequest } from './pending-request.js';
import { isSafeToRetry } from './request-type.js';
import type { RouterConfig } from '../types.js';

/**
 * Whether another node may succeed where this one has failed. `hasSuccessor` tells whether another node could take over
 * the leadership.
 */
export function isRetriable(reply: Reply, hasSuccessor: boolean): boolean {
  if (reply.outcome !== Outcome.notDone && reply.outcome !== Outcome.unknown) return false;
  switch (reply.code as ErrorCode) {
    case 'not-leader':
    case 'no-leader':
    case 'leader-changed':
    case 'stopping':
    case 'connection-lost':
      return true;
    // Other nodes may have free disk space, and a leader with a full disk gives up the leadership.
    case 'disk-full':
      return hasSuccessor;
    default:
      return false;
  }
}

/** A request without a reply is "not done" if it was never sent or is safe to retry. Otherwise it is "unknown". */
function outcomeWithoutReply(pending: PendingRequest): number {
  const sent = pending.node !== null || pending.mayHaveHappened;
  return sent && !isSafeToRetry(pending.request.kind) ? Outcome.unknown : Outcome.notDone;
}

/** The reply to a ping. An error makes the client try another proxy. */
export function pong(id: number, isCutOff: boolean): Reply {
  return isCutOff
    ? failure(id, Outcome.notDone, 'no-leader', 'the proxy is cut off from the cluster')
    : emptyReply(id, Outcome.ok);
}

/** The reply to a request that has timed out. It says what the request was waiting for. */
export function timedOut(pending: PendingRequest, hasLeader: boolean, config: RouterConfig): Reply {
  const outcome = outcomeWithoutReply(pending);
  const { request, type } = pending;
  const { id } = request;
  if (pending.node !== null) {
    const text = `node ${pending.node.id} did not answer before the request timed out; `;
    return failure(id, outcome, 'timeout', text + retryAdvice(outcome));
  }
  if (type === 'write' && hasLeader) {
    return failure(
      id,
      outcome,
      'timeout',
      `the leader was overloaded until the request timed out; ${retryAdvice(outcome)}`,
    );
  }
  if (type === 'read' && hasLeader && !config.readFromLeader) {
    const text = 'no follower could be read from, and READ_FROM_LEADER is off; ';
    return failure(id, outcome, 'no-follower', text + retryAdvice(outcome));
  }
  if (type === 'stale') {
    return failure(
      id,
      outcome,
      'timeout',
      `no node was reachable in time; ${retryAdvice(outcome)}`,
    );
  }
  return failure(id, outcome, 'no-leader', `no leader was found in time; ${retryAdvice(outcome)}`);
}

export function connectionLost(pending: PendingRequest, node: number): Reply {
  const outcome = outcomeWithoutReply(pending);
  const text = `the connection to node ${node} broke before its answer was complete; `;
  return failure(pending.request.id, outcome, 'connection-lost', text + retryAdvice(outcome));
}

/**
 * The reply to a request that may be crashing its nodes (lost-attempts.ts). A read gets the outcome "refused", because
 * the client library would retry a watch after "not done".
 */
export function nodesFailed({ request, losses }: PendingRequest): Reply {
  const isHarmless = isSafeToRetry(request.kind);
  const text =
    `${losses?.length} times, a node or its connection failed while the node had this request, so it is not sent again; ` +
    `${isHarmless ? 'nothing happened' : 'it may have happened'}. Look for the cause in the logs of the nodes`;
  return failure(request.id, isHarmless ? Outcome.refused : Outcome.unknown, 'nodes-failed', text);
}

export function overloadedConnection(id: number, config: RouterConfig): Reply {
  const text =
    `this connection may have ${config.requestsPerConnection} requests and ` +
    `${config.bytesPerConnection} bytes in flight; wait for replies before sending more`;
  return failure(id, Outcome.notDone, 'overloaded', text);
}

export function tooManySessions(id: number, text: string): Reply {
  return failure(id, Outcome.notDone, 'too-many-sessions', text);
}

export function tooManyWatches(id: number, open: number, config: RouterConfig): Reply {
  const text =
    `the proxy has ${open} watches open; MAX_WATCHES is ${config.watchesMax}; ` +
    'close those that are not needed any more';
  return failure(id, Outcome.notDone, 'overloaded', text);
}

export function tooManyLongWatches(id: number): Reply {
  return failure(id, Outcome.notDone, 'overloaded', TOO_MANY_LONG_WATCHES);
}

export function overloadedQueue(id: number, config: RouterConfig): Reply {
  const text =
    `the proxy's queue (QUEUE_REQUESTS ${config.queueRequestsMax}, QUEUE_BYTES ` +
    `${config.queueBytesMax}) is full while no node can take the request; try again later`;
  return failure(id, Outcome.notDone, 'overloaded', text);
}

export function stopping(id: number): Reply {
  return failure(id, Outcome.notDone, 'stopping', 'this proxy is stopping; use another, or wait');
}

export function cancelled(id: number): Reply {
  return failure(id, Outcome.notDone, 'cancelled', 'cancelled');
}

export function tooLarge(request: Request, config: RouterConfig): Reply {
  const { id, payload, position } = request;
  const bytes = Math.max(payload.length, position?.length ?? 0);
  const text =
    `the request has ${bytes} bytes, more than MAX_REQUEST_BYTES ` +
    `${config.requestBytesMax}; split it`;
  return failure(id, Outcome.refused, 'too-large', text);
}

export function unknownKind(id: number, kind: number): Reply {
  const text = `request kind ${kind} is unknown here; use a client of this version`;
  return failure(id, Outcome.refused, 'unimplemented', text);
}

function retryAdvice(outcome: number): string {
  return outcome === Outcome.unknown
    ? 'it may have happened: repeat it with the same session and sequence'
    : 'nothing happened: try again';
}
