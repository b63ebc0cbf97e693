/**
 * Sends the administrative calls to the leader, such as a change of the members. They bypass the router and its
 * election queue. So this module retries them while an election runs.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import {
  AdminFailed,
  askNode,
  timeLeft,
  type AdminCall,
} from '../../../../runtime/rpc/admin/admin.js';
import { CODE_TRAILER, OUTCOME_TRAILER, unaryError } from '../../../../runtime/rpc/errors.js';
import type { TlsIdentity } from '../../../../runtime/tls/index.js';
import type { ApiCall } from '../../api/handler.js';

/**
 * Makes a call at the leader. It waits for at most ten seconds, and less than the client's deadline. A `change` is
 * retried only if it was certainly not done. Rejects with an `AdminFailed`.
 */
export type CallLeader = <Response>(
  kind: 'read' | 'change',
  invoke: AdminCall<Response>,
  call: ApiCall,
) => Promise<Response>;

export const ANY_FOLLOWER = 0;

/** Builds the call that transfers the leadership to a node. With `ANY_FOLLOWER`, the leader chooses the node. */
export function transferTo(to: number): AdminCall<unknown> {
  return (leader, ...rest) => leader.transferLeadership({ to }, ...rest);
}

interface LeaderAccess {
  /** Returns the leader's `host:port`, or an empty string if there is no leader. */
  readonly address: () => string;
  readonly isStopping: () => boolean;
  /** The certificate that the proxy presents to nodes, or null without TLS. */
  readonly identity: TlsIdentity | null;
}

const RETRY_DELAY_MS = 50;
/** Retries end after this fraction of the timeout, so that the client gets a response before its deadline. */
const RETRY_TIME_FRACTION = 0.8;
/** If this many calls wait for a retry, further calls fail at once. */
const WAITING_MAX = 64;
const ELECTION_ERRORS = new Set(['no-leader', 'leader-changed']);

export function createLeaderCaller({ address, isStopping, identity }: LeaderAccess): CallLeader {
  let waiting = 0;
  return async (kind, invoke, call) => {
    const budgetMs = timeLeft(call.deadline);
    const startedAt = performance.now();
    const elapsedMs = (): number => performance.now() - startedAt;
    const forwarding = { identity, lastHop: false, caller: call.caller };
    for (;;) {
      try {
        const timeoutMs = budgetMs - elapsedMs();
        const response = askNode(invoke, { address: address(), timeoutMs, ...forwarding });
        // A change keeps waiting after a leader change: it may still be applied, or may itself be the transfer.
        return await (kind === 'read' ? rejectOnNewLeader(response, address) : response);
      } catch (error) {
        if (!(error instanceof AdminFailed)) throw error;
        if (isConnectionLost(error) && kind === 'change') throw unknownOutcomeError(error);
        if (!isConnectionLost(error) && !isElectionError(error)) throw error;
        if (waiting >= WAITING_MAX) throw error;
        waiting += 1;
        await sleep(RETRY_DELAY_MS);
        waiting -= 1;
        if (call.signal.aborted || isStopping() || elapsedMs() > RETRY_TIME_FRACTION * budgetMs)
          throw error;
      }
    }
  };
}

/** Rejects as soon as another node leads, because a frozen leader neither answers nor breaks its connection. */
function rejectOnNewLeader<Response>(
  response: Promise<Response>,
  address: () => string,
): Promise<Response> {
  const calledAddress = address();
  let timer: NodeJS.Timeout;
  const replaced = new Promise<never>((_, reject) => {
    timer = setInterval(() => {
      if (address() === calledAddress || address() === '') return;
      const message = `the leader at ${calledAddress} was replaced before it answered; try again`;
      reject(new AdminFailed(unaryError({ code: 'leader-changed', outcome: 'not-done', message })));
    }, RETRY_DELAY_MS);
  });
  return Promise.race([response, replaced]).finally(() => clearInterval(timer));
}

/** Whether the connection broke after the call was sent. A node's own errors have an outcome trailer. */
function isConnectionLost({ code, metadata }: AdminFailed): boolean {
  return code === status.UNAVAILABLE && metadata.get(OUTCOME_TRAILER).length === 0;
}

function isElectionError({ metadata }: AdminFailed): boolean {
  const [outcome] = metadata.get(OUTCOME_TRAILER);
  return outcome === 'not-done' && ELECTION_ERRORS.has(String(metadata.get(CODE_TRAILER)[0]));
}

function unknownOutcomeError({ details }: AdminFailed): AdminFailed {
  const message = `${details}; \`relevo cluster\` shows whether it was done`;
  return new AdminFailed(unaryError({ code: 'connection-lost', outcome: 'unknown', message }));
}
