/** Passes the calls of operators to the leader. Like other requests, they wait while an election runs. */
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
 * Waits for at most ten seconds, and less than the deadline of the call. A `change` is sent again only if it was
 * certainly not done. Rejects with an `AdminFailed`.
 */
export type AskLeader = <Response>(
  kind: 'read' | 'change',
  ask: AdminCall<Response>,
  call: ApiCall,
) => Promise<Response>;

export interface LeaderAccess {
  /** As `host:port`; empty: there is no leader. */
  readonly address: () => string;
  readonly isStopping: () => boolean;
  /** The certificate of this proxy; null: no TLS. */
  readonly identity: TlsIdentity | null;
}

const PAUSE_MS = 50;
/** The rest of the time is left for the last attempt, so that the caller gets an answer before its deadline. */
const WAITING_SHARE = 0.8;
/** Further calls fail at once. */
const WAITING_MAX = 64;
const DURING_ELECTION = new Set(['no-leader', 'leader-changed']);

export function leaderAsker({ address, isStopping, identity }: LeaderAccess): AskLeader {
  let waiting = 0;
  return async (kind, ask, call) => {
    const allowedMs = timeLeft(call.deadline);
    const began = performance.now();
    const passedMs = (): number => performance.now() - began;
    const forwarding = { identity, lastHop: false, caller: call.caller };
    for (;;) {
      try {
        const timeoutMs = allowedMs - passedMs();
        const answer = askNode(ask, { address: address(), timeoutMs, ...forwarding });
        // A change can't be taken back, and a transfer replaces the leader before it is answered.
        return await (kind === 'read' ? unlessReplaced(answer, address) : answer);
      } catch (error) {
        if (!(error instanceof AdminFailed)) throw error;
        if (isBroken(error) && kind === 'change') throw unknownOutcome(error);
        if (!isBroken(error) && !isDuringElection(error)) throw error;
        if (waiting >= WAITING_MAX) throw error;
        waiting += 1;
        await sleep(PAUSE_MS);
        waiting -= 1;
        if (call.signal.aborted || isStopping() || passedMs() > WAITING_SHARE * allowedMs)
          throw error;
      }
    }
  };
}

/** Rejects as soon as another node leads. A leader that is frozen or cut off neither answers nor breaks its connection. */
function unlessReplaced<Response>(
  answer: Promise<Response>,
  address: () => string,
): Promise<Response> {
  const asked = address();
  let timer: NodeJS.Timeout;
  const replaced = new Promise<never>((_, reject) => {
    timer = setInterval(() => {
      if (address() === asked || address() === '') return;
      const message = `the leader at ${asked} was replaced before it answered; try again`;
      reject(new AdminFailed(unaryError({ code: 'leader-changed', outcome: 'not-done', message })));
    }, PAUSE_MS);
  });
  return Promise.race([answer, replaced]).finally(() => clearInterval(timer));
}

/** The connection broke after the call was sent. */
function isBroken({ code, metadata }: AdminFailed): boolean {
  return code === status.UNAVAILABLE && metadata.get(OUTCOME_TRAILER).length === 0;
}

function isDuringElection({ metadata }: AdminFailed): boolean {
  const [outcome] = metadata.get(OUTCOME_TRAILER);
  return outcome === 'not-done' && DURING_ELECTION.has(String(metadata.get(CODE_TRAILER)[0]));
}

function unknownOutcome({ details }: AdminFailed): AdminFailed {
  const message = `${details}; \`relevo cluster\` shows whether it was done`;
  return new AdminFailed(unaryError({ code: 'connection-lost', outcome: 'unknown', message }));
}
