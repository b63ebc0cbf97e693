/**
 * Creates the errors that handlers throw, and converts these errors to what a client gets over gRPC or the gateway.
 * etcd's clients decide by status and text whether to retry, so both must be etcd's. The statuses and texts are in the
 * table of errors (core/api/errors.ts).
 */
import { errorRule, Status, type ErrorCode, ERRORS } from '#core/api/errors.js';
import { MalformedMessage } from '#core/protobuf/index.js';
import { statusOf, type Failure } from '#runtime/rpc/errors.js';
import { INTERNAL_ERROR, requestErrors } from '#runtime/rpc/request-errors.js';
import { RelevoError } from '#library/index.js';

/** An error as a client gets it. `outcome` says whether the request may have taken effect (`unknown`) or not. */
export interface ApiFailure extends Failure {
  /** A gRPC status. */
  readonly status: number;
}

/** An error without a row in the table has this prefix and its gRPC status as its code, such as `status-14`. */
const STATUS_PREFIX = 'status-';

/** Creates an error of the table. Clients get `message` only if etcd has no text for this code. */
export function apiError(code: ErrorCode, message = ERRORS[code].etcdText ?? code): RelevoError {
  return new RelevoError(code, ERRORS[code].outcome, message);
}

/** An error that reaches the client with exactly this gRPC status and text, such as an error that etcd has sent. */
export function statusError(
  status: number,
  text: string,
  outcome: Failure['outcome'] = 'refused',
): RelevoError {
  return new RelevoError(`${STATUS_PREFIX}${status}`, outcome, text);
}

/** An error that reaches the client with another status or outcome than the table of errors has for it. */
export class AdjustedError extends Error {
  override readonly name = 'AdjustedError';
  readonly failure: ApiFailure;

  constructor(error: RelevoError, changes: Partial<ApiFailure>) {
    super(error.message);
    this.failure = { ...toApiFailure(error), ...changes };
  }
}

/** Converts anything that a handler throws to what the client gets. Also logs unexpected errors, which are bugs. */
export function toApiFailure(error: unknown): ApiFailure {
  if (error instanceof AdjustedError) return error.failure;
  const { code: rawCode, outcome, message } = toRelevoError(error);
  // A newer node may send a code that is not a valid value of a header.
  const code = /^[a-z0-9-]{1,64}$/.test(rawCode) ? rawCode : 'unknown';
  if (code.startsWith(STATUS_PREFIX)) {
    return { status: Number(code.slice(STATUS_PREFIX.length)), code, outcome, message };
  }
  const rule = errorRule(code);
  if (outcome !== 'unknown') {
    return { status: statusOf(code, outcome), code, outcome, message: rule?.etcdText ?? message };
  }
  if (code === 'cancelled' || code === 'internal') {
    return { status: ERRORS[code].status, code, outcome, message };
  }
  // A retry would fail in the same way, so clients must not get a status after which they retry.
  if (rule?.outcome === 'refused' && rule.etcdText === null) {
    return { status: Status.unknown, code, outcome, message };
  }
  // etcd reports every unknown outcome as a timeout.
  const text = `etcdserver: request timed out${TIMEOUT_SUFFIXES.get(code) ?? ''}`;
  return { status: Status.unavailable, code, outcome, message: text };
}

/** Returns the gRPC status of an error for the metrics. Logs nothing. */
export function statusOfError(error: unknown): number {
  const isExpected = [RelevoError, MalformedMessage, AdjustedError].some(
    (errorClass) => error instanceof errorClass,
  );
  return isExpected ? toApiFailure(error).status : Status.internal;
}

/** The cause that etcd appends to its timeout message, by our error code. */
const TIMEOUT_SUFFIXES = new Map([
  ['leader-changed', ', possibly due to previous leader failure'],
  ['connection-lost', ', possibly due to connection lost'],
]);

function toRelevoError(error: unknown): RelevoError {
  if (error instanceof RelevoError) return error;
  if (error instanceof MalformedMessage) {
    const text = `the request is not a valid message for this method (see the directory proto/): ${error.message}`;
    return apiError('malformed', text);
  }
  requestErrors.add('grpc', "etcd's API", error);
  return new RelevoError('internal', 'unknown', INTERNAL_ERROR);
}
