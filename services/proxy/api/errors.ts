/** Turns errors into what a client of the API gets. The statuses and etcd's texts are in core/api/errors.ts. */
import { errorRule, Status, type ErrorCode, ERRORS } from '../../../core/api/errors.js';
import { MalformedMessage } from '../../../core/protobuf/index.js';
import { AdminFailed } from '../../../runtime/rpc/admin/admin.js';
import { OUTCOME_TRAILER, statusOf, type Failure } from '../../../runtime/rpc/errors.js';
import { INTERNAL_ERROR, requestErrors } from '../../../runtime/rpc/request-errors.js';
import { RelevoError } from '../../client/index.js';

/** An error as a client gets it. `code` and `outcome` go into the metadata. */
export interface ApiFailure extends Failure {
  /** A gRPC status. */
  readonly status: number;
}

/** The code of an error that has no row in the table. Its gRPC status follows. */
const STATUS_CODE = 'status-';

/** An error of the table. `message`: for the codes for which etcd has no text. */
export function apiError(code: ErrorCode, message = ERRORS[code].etcdText ?? code): RelevoError {
  return new RelevoError(code, ERRORS[code].outcome, message);
}

/** An error that reaches the client with exactly this gRPC status and text, such as one that etcd has sent. */
export function statusError(
  status: number,
  text: string,
  outcome: Failure['outcome'] = 'refused',
): RelevoError {
  return new RelevoError(`${STATUS_CODE}${status}`, outcome, text);
}

/**
 * A write with a request id may have happened, but only the user of its session can find that out. Only etcd's own error makes a
 * client log in again. Some then repeat the write by themselves, which is safe only with a request id.
 */
export class LoginBeforeRepeat extends Error {
  override readonly name = 'LoginBeforeRepeat';

  constructor(readonly code: 'login-expired' | 'not-authenticated') {
    super(code);
  }
}

/** A refusal that reaches the client with its text and its code, but with the status UNKNOWN. */
export class WithoutStatus extends Error {
  override readonly name = 'WithoutStatus';

  constructor(readonly refusal: RelevoError) {
    super(refusal.message);
  }
}

/** What a client gets for anything that a handler throws. Logs the errors that are bugs. */
export function failureOf(error: unknown): ApiFailure {
  if (error instanceof WithoutStatus)
    return { ...failureOf(error.refusal), status: Status.unknown };
  if (error instanceof LoginBeforeRepeat) {
    return { ...failureOf(apiError(error.code)), outcome: 'unknown' };
  }
  const { code: given, outcome, message } = relevoErrorOf(error);
  // A newer node may send a code that is not a valid value of a header.
  const code = /^[a-z0-9-]{1,64}$/.test(given) ? given : 'unknown';
  if (code.startsWith(STATUS_CODE)) {
    return { status: Number(code.slice(STATUS_CODE.length)), code, outcome, message };
  }
  const rule = errorRule(code);
  if (outcome !== 'unknown') {
    return { status: statusOf(code, outcome), code, outcome, message: rule?.etcdText ?? message };
  }
  if (code === 'cancelled' || code === 'internal') {
    return { status: ERRORS[code].status, code, outcome, message };
  }
  // A repeat would fail in the same way, so the status must not invite one.
  if (rule?.outcome === 'refused' && rule.etcdText === null) {
    return { status: Status.unknown, code, outcome, message };
  }
  const text = `etcdserver: request timed out${CAUSES.get(code) ?? ''}`;
  return { status: Status.unavailable, code, outcome, message: text };
}

/** The gRPC status of `failureOf`, without its log. */
export function statusOfError(error: unknown): number {
  const isKnown = [RelevoError, MalformedMessage, AdminFailed, LoginBeforeRepeat].some(
    (kind) => error instanceof kind,
  );
  return isKnown ? failureOf(error).status : Status.internal;
}

/** How etcd explains that a write may have been carried out. */
const CAUSES = new Map([
  ['leader-changed', ', possibly due to previous leader failure'],
  ['connection-lost', ', possibly due to connection lost'],
]);

function relevoErrorOf(error: unknown): RelevoError {
  if (error instanceof RelevoError) return error;
  if (error instanceof MalformedMessage) {
    const text = `the request is not a valid message for this method (see the folder proto/): ${error.message}`;
    return apiError('malformed', text);
  }
  if (error instanceof AdminFailed) {
    const status: number = error.code;
    const [told] = error.metadata.get(OUTCOME_TRAILER);
    if (told === 'not-done' || told === 'unknown') return statusError(status, error.message, told);
    const isUnknown = status === Status.unknown || status === Status.deadlineExceeded;
    return statusError(status, error.message, isUnknown ? 'unknown' : 'refused');
  }
  requestErrors.add('grpc', "etcd's API", error);
  return new RelevoError('internal', 'unknown', INTERNAL_ERROR);
}
