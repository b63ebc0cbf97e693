/** What the answers of the other side mean for a call. */
import { Outcome, RequestKind, type Reply } from '../../../core/session/frames.js';
import { mayHappen, type PendingCall } from './call.js';
import type { Settlement } from './session-types.js';

/**
 * Whether to send the call again, later or to another peer. `no-leader` from a proxy is final, because the proxy has
 * already waited for a leader. A node answers `no-leader` immediately.
 */
export function isForLater(reply: Reply, answeredByNode: boolean): boolean {
  if (reply.outcome !== Outcome.notDone && reply.outcome !== Outcome.unknown) return false;
  switch (reply.code) {
    case 'stopping':
    case 'not-leader':
    case 'leader-changed':
    case 'connection-lost':
      return true;
    case 'no-leader':
      return answeredByNode;
    default:
      return false;
  }
}

/** A watch goes on as soon as a node can serve it. Only a limit refuses a new one. */
export function isForLaterWatch(
  { isWatch, begun }: PendingCall,
  { outcome, code }: Reply,
): boolean {
  return isWatch && outcome === Outcome.notDone && (begun || code !== 'overloaded');
}

export function isForAnotherPeer(code: string): boolean {
  return code === 'stopping' || code === 'no-leader' || code === 'not-leader';
}

export type FailureOutcome = Exclude<Settlement['outcome'], 'ok'>;

/** The outcome of a call that is given up. */
export function outcomeUnanswered(call: PendingCall): FailureOutcome {
  return mayHappen(call) ? 'unknown' : 'not-done';
}

export function givenUp(call: PendingCall, why: string, connection: string): string {
  return outcomeUnanswered(call) === 'unknown'
    ? `${why}; it was sent and may have happened: repeat it under its request id. ${connection}`
    : `${why}; nothing happened: try again. ${connection}`;
}

/** Whether a session was opened may be unknown. But the writes that waited for it were certainly not sent. */
export function whyNoSession({ outcome, message }: Reply): string {
  return outcome === Outcome.unknown
    ? 'no session could be opened in time; nothing happened: try again'
    : message;
}

/** Whether the peer could give this answer only in touch with a majority of the nodes. */
export function showsQuorum(call: PendingCall | undefined, { outcome }: Reply): boolean {
  return (
    outcome === Outcome.ok && (call?.kind === RequestKind.write || call?.kind === RequestKind.read)
  );
}
