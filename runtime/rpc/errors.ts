/**
 * Converts our errors to gRPC statuses for unary calls. No other file does this.
 *
 * Ordinary gRPC clients retry UNAVAILABLE. So UNAVAILABLE always means that the operation was *not done*. An unknown
 * outcome is DEADLINE_EXCEEDED if the time ran out, and UNKNOWN otherwise, which clients do not retry by themselves.
 * The trailer `relevo-outcome` names the outcome, `relevo-code` is our own error code, and `relevo-request-id` is the
 * id with which a write of unknown outcome can be repeated safely.
 */
import { Metadata, status } from '@grpc/grpc-js';
import { Outcome, type ReplyCode } from '../../core/call/frames.js';

export type OutcomeName = 'ok' | 'not-done' | 'refused' | 'unknown';

export const OUTCOME_TRAILER = 'relevo-outcome';
export const CODE_TRAILER = 'relevo-code';
export const REQUEST_ID_TRAILER = 'relevo-request-id';

/** The status for each error code. It applies only to the outcomes `not-done` and `refused`. */
const STATUS_BY_CODE: Readonly<Record<ReplyCode | 'cancelled' | 'closed', status>> = {
  'no-leader': status.UNAVAILABLE,
  'not-leader': status.UNAVAILABLE,
  'no-follower': status.UNAVAILABLE,
  'leader-changed': status.UNAVAILABLE,
  'connection-lost': status.UNAVAILABLE,
  'nodes-failed': status.ABORTED,
  stopping: status.UNAVAILABLE,
  timeout: status.UNAVAILABLE,
  closed: status.UNAVAILABLE,
  cancelled: status.CANCELLED,
  internal: status.INTERNAL,
  overloaded: status.RESOURCE_EXHAUSTED,
  'disk-full': status.RESOURCE_EXHAUSTED,
  'session-full': status.RESOURCE_EXHAUSTED,
  'no-space': status.RESOURCE_EXHAUSTED,
  'too-many-sessions': status.RESOURCE_EXHAUSTED,
  'too-large': status.INVALID_ARGUMENT,
  malformed: status.INVALID_ARGUMENT,
  'duplicate-key': status.INVALID_ARGUMENT,
  invalid: status.INVALID_ARGUMENT,
  'unknown-kind': status.UNIMPLEMENTED,
  'revision-compacted': status.OUT_OF_RANGE,
  'revision-in-future': status.OUT_OF_RANGE,
  'lease-exists': status.FAILED_PRECONDITION,
  'too-many-leases': status.RESOURCE_EXHAUSTED,
  'key-not-found': status.INVALID_ARGUMENT,
  'lease-not-found': status.NOT_FOUND,
  'wrong-cluster': status.FAILED_PRECONDITION,
  'session-expired': status.FAILED_PRECONDITION,
  'already-answered': status.FAILED_PRECONDITION,
  'not-authenticated': status.UNAUTHENTICATED,
  'login-expired': status.UNAUTHENTICATED,
  'permission-denied': status.PERMISSION_DENIED,
  'login-failed': status.INVALID_ARGUMENT,
  'auth-disabled': status.FAILED_PRECONDITION,
  'no-root-user': status.FAILED_PRECONDITION,
  'no-root-role': status.FAILED_PRECONDITION,
  'invalid-auth-change': status.FAILED_PRECONDITION,
  'user-is-empty': status.INVALID_ARGUMENT,
  'role-is-empty': status.INVALID_ARGUMENT,
  'user-exists': status.FAILED_PRECONDITION,
  'user-not-found': status.FAILED_PRECONDITION,
  'role-exists': status.FAILED_PRECONDITION,
  'role-not-found': status.FAILED_PRECONDITION,
  'role-not-granted': status.FAILED_PRECONDITION,
  'permission-not-granted': status.FAILED_PRECONDITION,
};

export function outcomeName(outcome: Outcome): OutcomeName {
  switch (outcome) {
    case Outcome.ok:
      return 'ok';
    case Outcome.notDone:
      return 'not-done';
    case Outcome.refused:
      return 'refused';
    default:
      return 'unknown';
  }
}

/** If this release does not know the code, the outcome alone decides. */
export function statusOf(code: string, outcome: OutcomeName): status {
  switch (outcome) {
    case 'ok':
      return status.OK;
    case 'unknown':
      return code === 'timeout' ? status.DEADLINE_EXCEEDED : status.UNKNOWN;
    case 'not-done':
      return known(code) ?? status.UNAVAILABLE;
    case 'refused': {
      const found = known(code);
      // UNAVAILABLE would invite a retry, but a refused operation fails again.
      return found === undefined || found === status.UNAVAILABLE
        ? status.FAILED_PRECONDITION
        : found;
    }
  }
}

export interface Failure {
  /** A ReplyCode, or a code of the client library. */
  readonly code: string;
  readonly outcome: Exclude<OutcomeName, 'ok'>;
  readonly message: string;
  /** `session:sequence`. */
  readonly requestId?: string;
}

/** The error that a unary handler passes to its callback. */
export interface UnaryError {
  readonly code: status;
  readonly details: string;
  readonly metadata: Metadata;
}

export function unaryError({ code, outcome, message, requestId }: Failure): UnaryError {
  const metadata = new Metadata();
  metadata.set(OUTCOME_TRAILER, outcome);
  // A newer node, or a foreign server, may send a code that is not a valid header value.
  if (/^[a-z0-9-]{1,64}$/.test(code)) metadata.set(CODE_TRAILER, code);
  if (requestId !== undefined) metadata.set(REQUEST_ID_TRAILER, requestId);
  return { code: statusOf(code, outcome), details: message, metadata };
}

function known(code: string): status | undefined {
  return Object.hasOwn(STATUS_BY_CODE, code) ? STATUS_BY_CODE[code as ReplyCode] : undefined;
}
