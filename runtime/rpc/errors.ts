/**
 * Converts Relevo's errors to gRPC statuses, for the handlers of nodes and proxies. The trailer `relevo-code` has our
 * own error code. The trailer `relevo-outcome` has the outcome, which tells a client whether a retry is safe.
 *
 * Ordinary gRPC clients retry UNAVAILABLE. So here that status always means that the operation was *not done*.
 * An unknown outcome is DEADLINE_EXCEEDED if the time ran out, and UNKNOWN otherwise.
 * The methods of etcd differ in this, because etcd's clients expect etcd's statuses (see services/proxy/process/api).
 */
import { Metadata, status } from '@grpc/grpc-js';
import { errorRule } from '#core/api/errors.js';
import { Outcome } from '#core/envelope/frames.js';

/**
 * After `not-done` a retry may succeed, and after `refused` it cannot. After `unknown` the operation
 * may have taken effect.
 */
export type OutcomeName = 'ok' | 'not-done' | 'refused' | 'unknown';

export const OUTCOME_TRAILER = 'relevo-outcome';
export const CODE_TRAILER = 'relevo-code';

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

/** Converts a number to the status enum of grpc-js. A number that is not a status becomes UNKNOWN. */
export function grpcStatus(number: number): status {
  return STATUSES.get(number) ?? status.UNKNOWN;
}

const STATUSES = new Map<number, status>(
  Object.values(status).flatMap((value) => (typeof value === 'string' ? [] : [[value, value]])),
);

/**
 * Returns the gRPC status for one of our error codes. If this release does not know the code,
 * the outcome alone decides.
 */
export function statusOf(code: string, outcome: OutcomeName): status {
  const rule = errorRule(code);
  const statusOfCode = rule && grpcStatus(rule.status);
  switch (outcome) {
    case 'ok':
      return status.OK;
    case 'unknown':
      return code === 'timeout' ? status.DEADLINE_EXCEEDED : status.UNKNOWN;
    case 'not-done':
      return statusOfCode ?? status.UNAVAILABLE;
    case 'refused':
      // UNAVAILABLE would invite a retry, but a refused operation fails again.
      return statusOfCode === undefined || statusOfCode === status.UNAVAILABLE
        ? status.FAILED_PRECONDITION
        : statusOfCode;
  }
}

export interface Failure {
  /** An ErrorCode, or a code of the client library. */
  readonly code: string;
  readonly outcome: Exclude<OutcomeName, 'ok'>;
  readonly message: string;
}

/** The error that a unary handler passes to its callback. */
export interface UnaryError {
  readonly code: status;
  readonly details: string;
  readonly metadata: Metadata;
}

export function unaryError({ code, outcome, message }: Failure): UnaryError {
  const metadata = new Metadata();
  metadata.set(OUTCOME_TRAILER, outcome);
  // A newer node, or a foreign server, may send a code that is not a valid header value.
  if (/^[a-z0-9-]{1,64}$/.test(code)) metadata.set(CODE_TRAILER, code);
  return { code: statusOf(code, outcome), details: message, metadata };
}
