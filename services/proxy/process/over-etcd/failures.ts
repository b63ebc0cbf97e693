/**
 * Classifies the errors of calls to etcd, and converts them for the router and for clients. Two questions matter: may
 * etcd have applied the request, and may another member succeed with the request?
 */
import { status, type ServiceError } from '@grpc/grpc-js';
import { emptyReply, failure, Outcome, type Reply } from '#core/envelope/frames.js';
import { RelevoError } from '#library/index.js';
import { statusError } from '../api/errors.js';
import type { CallResult, Reason } from '../../over-etcd/exactly-once/types.js';

/** The error text for requests that only Relevo's nodes understand. */
export const ONLY_ETCD =
  "this proxy stands in front of an etcd cluster; use etcdctl or another client of etcd's API";

/** The error texts of gRPC and etcd when a member stops, or closes its connections. */
const SHUTDOWN_PATTERN =
  /RST_STREAM|stream terminated|context canceled|proposal dropped|raft: stopped|server stopped|GOAWAY/i;

/** These statuses mean that etcd did not apply the request. With any other status, the outcome is unknown. */
const REFUSAL_STATUSES: ReadonlySet<unknown> = new Set([
  status.INVALID_ARGUMENT,
  status.FAILED_PRECONDITION,
  status.OUT_OF_RANGE,
  status.NOT_FOUND,
  status.ALREADY_EXISTS,
  status.RESOURCE_EXHAUSTED,
  status.UNIMPLEMENTED,
  status.PERMISSION_DENIED,
  status.UNAUTHENTICATED,
]);

/** Whether the error says that the request was not applied. */
export function wasRefused(error: unknown): boolean {
  if (error instanceof RelevoError) return error.outcome !== 'unknown';
  return !isMemberDown(error) && REFUSAL_STATUSES.has((error as Partial<ServiceError>).code);
}

/** Whether the member is unreachable or shutting down, so that another member may succeed with the request. */
export function isMemberDown(error: unknown): boolean {
  if (error instanceof RelevoError) return false;
  const { code, details = '' } = error as Partial<ServiceError>;
  return code === status.UNAVAILABLE || SHUTDOWN_PATTERN.test(details);
}

export function isTimeout(error: unknown): boolean {
  return (error as Partial<ServiceError>).code === status.DEADLINE_EXCEEDED;
}

const NO_SPACE_PATTERN = /database space exceeded/;
const REASON_PATTERNS: readonly (readonly [Reason, RegExp])[] = [
  ['no-space', NO_SPACE_PATTERN],
  ['lease-not-found', /requested lease not found/],
  ['compacted', /required revision has been compacted/],
];

/**
 * Converts an error for proxy/over-etcd/exactly-once. There, `lost` means any unknown outcome,
 * even at a healthy member.
 */
export function toCallResult(error: unknown): CallResult {
  if (!wasRefused(error)) return { type: 'lost', error };
  const [reason = 'other'] = REASON_PATTERNS.find(([, text]) => text.test(errorText(error))) ?? [];
  return { type: 'refused', reason, error };
}

/** Returns etcd's own error for a write that may or may not have been applied. */
export function unknownOutcomeError(): RelevoError {
  const text = 'etcdserver: request timed out, possibly due to previous leader failure';
  return statusError(status.UNAVAILABLE, text, 'unknown');
}

/** Returns an error like that of grpc-js for a member that is not connected. */
export function notConnectedError(): Error {
  const details = 'the member is not connected';
  return Object.assign(new Error(details), { code: status.UNAVAILABLE, details });
}

/**
 * Converts an error to a reply for the router, which retries the request if its member was lost. With `isSentOnce`, a
 * retry is not safe, so the client gets any error.
 */
export function toErrorReply(id: number, error: unknown, isSentOnce: boolean): Reply {
  if (isMemberDown(error) && !isSentOnce) {
    // The leader may be the same, but this code makes the router retry.
    return failure(id, Outcome.unknown, 'leader-changed', errorText(error));
  }
  const { code, outcome, message } = toClientError(error);
  // etcd may apply a write and still answer `no-space`. For a write that is sent once, no record shows whether the
  // write was applied.
  const isRefused = outcome === 'refused' && !(isSentOnce && NO_SPACE_PATTERN.test(message));
  const reply = emptyReply(id, isRefused ? Outcome.refused : Outcome.unknown);
  return { ...reply, code, message };
}

/** Wraps an error of etcd, so that it reaches the client with its status and text. */
export function toClientError(error: unknown): RelevoError {
  if (error instanceof RelevoError) return error;
  const { code } = error as Partial<ServiceError>;
  const outcome = wasRefused(error) ? 'refused' : 'unknown';
  return statusError(typeof code === 'number' ? code : status.UNKNOWN, errorText(error), outcome);
}

export function errorText(error: unknown): string {
  const { details, message } = error as Partial<ServiceError>;
  return details ?? message ?? String(error);
}
