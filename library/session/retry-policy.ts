/**
 * The retry policy of `ClientSession`: which replies lead to a retry or to a failover, how long to back off, and which
 * outcome the caller gets when the session gives up.
 */
import { Outcome, RequestKind, type Reply } from '#core/envelope/frames.js';
import type { PendingCall } from './pending-call.js';
import type { SessionConfig, Settlement } from './session-types.js';

/**
 * Whether to send the call again, later or to another peer. `no-leader` from a proxy is final, because the proxy has
 * already waited for a leader. A node answers `no-leader` immediately.
 */
export function shouldRetry(reply: Reply, answeredByNode: boolean): boolean {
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

/**
 * Whether the server had no room for the call, or is read-only. The call should then wait and try again. A new watch
 * has no deadline that would end the wait. A login is refused only while passwords are being guessed, and retries would
 * add to that load.
 */
export function shouldWaitForRoom(
  { isWatch, kind, isUnsafeToRetry, failsIfReadOnly }: PendingCall,
  { outcome, code }: Reply,
): boolean {
  // After a failover, the proxy reports this refusal with an unknown outcome.
  if (code === 'read-only')
    return !failsIfReadOnly && (outcome === Outcome.notDone || !isUnsafeToRetry);
  return (
    outcome === Outcome.notDone && code === 'overloaded' && !isWatch && kind !== RequestKind.login
  );
}

/** A watch is retried after any temporary failure, except `overloaded` before its first message (`begun`). */
export function shouldRetryWatch(
  { isWatch, begun }: PendingCall,
  { outcome, code }: Reply,
): boolean {
  return isWatch && outcome === Outcome.notDone && (begun || code !== 'overloaded');
}

/**
 * Whether a caller goes on waiting after a failed attempt to log in. All callers share an attempt, so its
 * timeout is not theirs. A watch has no timeout (`timeoutMs` is Infinity), and outlives any outage.
 */
export function shouldRetryLogin(
  { outcome, code }: { readonly outcome: FailureOutcome; readonly code: string },
  timeoutMs: number,
): boolean {
  if (code === 'timeout' || code === 'cancelled') return true;
  return (
    timeoutMs === Infinity &&
    outcome !== 'refused' &&
    !['closed', 'overloaded', 'malformed'].includes(code)
  );
}

/** Whether another endpoint may succeed where the current endpoint has answered with `code`. */
export function shouldFailOver(code: string): boolean {
  return code === 'stopping' || code === 'no-leader' || code === 'not-leader';
}

/** How well a connection serves (`link-health.ts`). A higher number is better. */
export const Health = { gone: 0, cutOff: 1, slow: 2, serves: 3 } as const;
export type Health = (typeof Health)[keyof typeof Health];

/** What the answer to a ping says about its sender. */
export function healthOf({ outcome, code }: Reply): Health {
  if (outcome === Outcome.ok) return Health.serves;
  return code === 'no-leader' || code === 'not-leader' ? Health.cutOff : Health.gone;
}

/** Whether a proxy refuses to serve from its nodes on purpose. The client must not go around it. */
export function isRejection({ code }: Reply): boolean {
  return code === 'two-clusters' || code === 'writes-lost';
}

export type Backoff = Pick<SessionConfig, 'retryMsMin' | 'retryMsMax'>;

/** Returns the pause before a retry, which doubles with each earlier retry up to the configured limit. */
export function backoffMs({ retryMsMin, retryMsMax }: Backoff, retries: number): number {
  return Math.min(retryMsMax, retryMsMin * 2 ** retries);
}

/**
 * Whether a call that waits for room should be sent once more. A read-only cluster will most likely refuse it again,
 * so that answer needs time too. Otherwise the caller would get a timeout with an unknown outcome.
 */
export function hasTimeForRetry(
  config: SessionConfig,
  { attempts, deadline }: PendingCall,
  { code }: Reply,
  now: number,
): boolean {
  const pauseMs = backoffMs(config, attempts - 1);
  const answerMs = code === 'read-only' ? pauseMs : 0;
  return now + pauseMs + answerMs < deadline;
}

export type FailureOutcome = Exclude<Settlement['outcome'], 'ok'>;

/** The outcome of a call that ends without a reply: it timed out, was cancelled, or the client was closed. */
export function outcomeWithoutReply(call: PendingCall): FailureOutcome {
  return call.mayBeApplied ? 'unknown' : 'not-done';
}

/** The error message for a call that ends without a reply. `connectionStatus` is a whole sentence. */
export function describeGivingUp(
  call: PendingCall,
  reason: string,
  connectionStatus: string,
): string {
  const remedy = call.isUnsafeToRetry ? 'read the keys first' : 'repeat it under its request id';
  return outcomeWithoutReply(call) === 'unknown'
    ? `${reason}; it was sent and may have happened: ${remedy}. ${connectionStatus}`
    : `${reason}; nothing happened: try again. ${connectionStatus}`;
}

/**
 * The error message for writes whose session could not be opened. These writes were never sent, so nothing happened.
 */
export function describeOpenFailure({ outcome, message }: Reply): string {
  return outcome === Outcome.unknown
    ? 'no session could be opened in time; nothing happened: try again'
    : message;
}

/** Whether this reply proves that the peer can reach a majority of the nodes. */
export function provesQuorum({ kind }: PendingCall, { outcome }: Reply): boolean {
  return outcome === Outcome.ok && (kind === RequestKind.write || kind === RequestKind.read);
}

const CONFLICTS_MAX = 20;
const CONFLICT_BACKOFF_MS_MIN = 5;
const CONFLICT_BACKOFF_MS_MAX = 1_000;

/**
 * Returns how long an optimistic update waits after this many conflicts, or null if it gives up. `random` is from 0 to
 * 1, and spreads the clients that have lost together. All pauses together stay below half of the default timeout.
 */
export function conflictBackoffMs(conflicts: number, random: number): number | null {
  if (conflicts >= CONFLICTS_MAX) return null;
  return random * Math.min(CONFLICT_BACKOFF_MS_MAX, CONFLICT_BACKOFF_MS_MIN * 2 ** conflicts);
}
