/** Passes a request that only the leader can answer on to it. */
import type { NodeId } from '../../../core/raft/index.js';
import { timeoutOf, type Request } from '../../../core/session/frames.js';
import type { Forwarding } from './index.js';
import type { ConnectionId, Ports } from '../../node/core/ports.js';
import type { Origin } from '../../leader/core/proposals.js';
import type { ReplicaConfig } from '../../node/core/replica-config.js';
import type { Replies } from '../../node/core/requests/replies.js';

export interface ForwardDependencies {
  readonly config: Pick<ReplicaConfig, 'name' | 'readTimeoutMs'>;
  readonly ports: Pick<Ports, 'network'>;
  readonly replies: Replies;
  readonly forwarding: Forwarding<Origin>;
}

/** Returns false if it has rejected the request instead, for example because it was already forwarded once. */
export function forward(
  { config, ports, replies, forwarding }: ForwardDependencies,
  connection: ConnectionId,
  request: Request,
  leader: NodeId | null,
  now: number,
): boolean {
  const origin = {
    connection,
    id: request.id,
    session: request.session,
    sequence: request.sequence,
  };
  if (leader === null) {
    replies.notDone(origin, 'no-leader', 'an election is in progress; send it again in a moment.');
  } else if (connection < 0) {
    const message = `${config.name} is no longer the leader; node ${leader} is.`;
    replies.notDone(origin, 'not-leader', message, leader);
  } else if (
    ports.network.send(leader, { type: 'forward-request', id: forwarding.nextId, request })
  ) {
    forwarding.sent(origin, leader, now + timeoutOf(request, config.readTimeoutMs));
    return true;
  } else {
    const message =
      `${config.name} cannot reach the leader, node ${leader}; send it again, ` +
      'or to that node.';
    replies.notDone(origin, 'no-leader', message);
  }
  return false;
}
