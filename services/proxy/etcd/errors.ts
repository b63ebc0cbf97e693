/**
 * The errors of etcd. Its clients compare the texts, so they must be exactly these. Errors that etcd does not have keep
 * our text.
 */
import { status } from '@grpc/grpc-js';
import { RelevoError } from '../../client/index.js';
import { AdminFailed } from '../../../runtime/rpc/admin.js';
import { unaryError, type OutcomeName, type UnaryError } from '../../../runtime/rpc/errors.js';
import { internalError } from '../../../runtime/rpc/transport/call-boundary.js';

const { FAILED_PRECONDITION, INVALID_ARGUMENT, NOT_FOUND, OUT_OF_RANGE } = status;
const { PERMISSION_DENIED, RESOURCE_EXHAUSTED, UNAUTHENTICATED } = status;
const { UNAVAILABLE, UNIMPLEMENTED } = status;

export class EtcdError extends Error {
  override readonly name = 'EtcdError';

  constructor(
    readonly code: status,
    text: string,
    readonly outcome: Exclude<OutcomeName, 'ok'> = 'refused',
  ) {
    super(text);
  }
}

const refusal = (code: status, text: string) => () => new EtcdError(code, `etcdserver: ${text}`);

export const emptyKey = refusal(INVALID_ARGUMENT, 'key is not provided');
export const noSuchKey = refusal(INVALID_ARGUMENT, 'key not found');
export const valueProvided = refusal(INVALID_ARGUMENT, 'value is provided');
export const leaseProvided = refusal(INVALID_ARGUMENT, 'lease is provided');
export const tooManyOperations = refusal(INVALID_ARGUMENT, 'too many operations in txn request');
export const invalidSortOption = refusal(INVALID_ARGUMENT, 'invalid sort option');
export const noSuchLease = refusal(NOT_FOUND, 'requested lease not found');
export const compacted = refusal(OUT_OF_RANGE, 'mvcc: required revision has been compacted');
export const leaseTooLong = refusal(OUT_OF_RANGE, 'too large lease TTL');
export const noSuchMember = refusal(NOT_FOUND, 'member not found');
export const badTransferee = refusal(FAILED_PRECONDITION, 'bad leader transferee');
export const emptyUser = refusal(INVALID_ARGUMENT, 'user name is empty');
export const noSuchUser = refusal(FAILED_PRECONDITION, 'user name not found');
export const noSuchRole = refusal(FAILED_PRECONDITION, 'role name not found');
export const noPermission = refusal(INVALID_ARGUMENT, 'permission not given');
export const permissionDenied = refusal(PERMISSION_DENIED, 'permission denied');

export function learnersOnly(): EtcdError {
  const text =
    'a new member must be a learner until it has the data; add it with --learner, and promote it then';
  return new EtcdError(INVALID_ARGUMENT, text);
}

export function invalidPeerUrl(url: string): EtcdError {
  const text =
    `the URL ${JSON.stringify(url.slice(0, 80))} needs the host of the node and its PEER_PORT, above 10000, as in ` +
    'http://10.0.0.7:16790; for other ports use `relevo member`';
  return new EtcdError(INVALID_ARGUMENT, text);
}

/** etcd also allows negative ids. */
export function invalidLease(lease: number): EtcdError {
  const text = `the lease has the id ${lease}; choose one from 1 to ${Number.MAX_SAFE_INTEGER}, or 0 for any`;
  return new EtcdError(INVALID_ARGUMENT, text);
}

/** For what etcd has and this server has not. */
export function notSupported(text: string): EtcdError {
  return new EtcdError(UNIMPLEMENTED, text);
}

/** etcd's error for each of our codes, if nothing happened. */
const BY_CODE: Readonly<Record<string, readonly [status, string]>> = {
  'no-leader': [UNAVAILABLE, 'request timed out'],
  'not-leader': [UNAVAILABLE, 'request timed out'],
  'no-follower': [UNAVAILABLE, 'request timed out'],
  'leader-changed': [UNAVAILABLE, 'request timed out'],
  'connection-lost': [UNAVAILABLE, 'request timed out'],
  timeout: [UNAVAILABLE, 'request timed out'],
  stopping: [UNAVAILABLE, 'server stopped'],
  closed: [UNAVAILABLE, 'server stopped'],
  overloaded: [RESOURCE_EXHAUSTED, 'too many requests'],
  'session-full': [RESOURCE_EXHAUSTED, 'too many requests'],
  'too-many-sessions': [RESOURCE_EXHAUSTED, 'too many requests'],
  'too-many-leases': [RESOURCE_EXHAUSTED, 'too many requests'],
  'no-space': [RESOURCE_EXHAUSTED, 'mvcc: database space exceeded'],
  'disk-full': [RESOURCE_EXHAUSTED, 'mvcc: database space exceeded'],
  'too-large': [INVALID_ARGUMENT, 'request is too large'],
  'duplicate-key': [INVALID_ARGUMENT, 'duplicate key given in txn request'],
  'key-not-found': [INVALID_ARGUMENT, 'key not found'],
  'revision-compacted': [OUT_OF_RANGE, 'mvcc: required revision has been compacted'],
  'revision-in-future': [OUT_OF_RANGE, 'mvcc: required revision is a future revision'],
  'lease-not-found': [NOT_FOUND, 'requested lease not found'],
  'lease-exists': [FAILED_PRECONDITION, 'lease already exists'],
  'not-authenticated': [INVALID_ARGUMENT, 'user name is empty'],
  'login-expired': [UNAUTHENTICATED, 'invalid auth token'],
  'permission-denied': [PERMISSION_DENIED, 'permission denied'],
  'login-failed': [INVALID_ARGUMENT, 'authentication failed, invalid user ID or password'],
  'auth-disabled': [FAILED_PRECONDITION, 'authentication is not enabled'],
  'no-root-user': [FAILED_PRECONDITION, 'root user does not exist'],
  'no-root-role': [FAILED_PRECONDITION, 'root user does not have root role'],
  'invalid-auth-change': [INVALID_ARGUMENT, 'invalid auth management'],
  'user-is-empty': [INVALID_ARGUMENT, 'user name is empty'],
  'role-is-empty': [INVALID_ARGUMENT, 'role name is empty'],
  'user-exists': [FAILED_PRECONDITION, 'user name already exists'],
  'user-not-found': [FAILED_PRECONDITION, 'user name not found'],
  'role-exists': [FAILED_PRECONDITION, 'role name already exists'],
  'role-not-found': [FAILED_PRECONDITION, 'role name not found'],
  'role-not-granted': [FAILED_PRECONDITION, 'role is not granted to the user'],
  'permission-not-granted': [FAILED_PRECONDITION, 'permission is not granted to the role'],
};

/** The same if the write may have been carried out. */
const UNKNOWN: Readonly<Record<string, string>> = {
  'leader-changed': 'request timed out, possibly due to previous leader failure',
  'connection-lost': 'request timed out, possibly due to connection lost',
};

/** For a read, `too-large` concerns the answer. etcd has no such limit, and no such error. */
export function readFailureOf(error: unknown): UnaryError {
  const isOurs = error instanceof RelevoError && error.code === 'too-large';
  return failureOf(isOurs ? new EtcdError(RESOURCE_EXHAUSTED, error.message) : error);
}

/** The error that a unary handler passes to its callback. */
export function failureOf(error: unknown): UnaryError {
  const { code, message, outcome } = etcdErrorOf(error);
  // The trailers tell the interceptor of this port that it must not explain this error itself.
  const { metadata } = unaryError({ code: codeOf(error), outcome, message });
  return { code, details: message, metadata };
}

function etcdErrorOf(error: unknown): EtcdError {
  if (error instanceof EtcdError) return error;
  if (error instanceof AdminFailed) {
    const isUnknown = error.code === status.UNKNOWN || error.code === status.DEADLINE_EXCEEDED;
    return new EtcdError(error.code, error.message, isUnknown ? 'unknown' : 'refused');
  }
  if (!(error instanceof RelevoError)) {
    // etcd's own errors have a gRPC status. Anything else is a bug of ours.
    const isOfEtcd = error instanceof Error && 'details' in error;
    const text = isOfEtcd ? error.message : internalError("etcd's API", error).details;
    return new EtcdError(status.INTERNAL, text, 'unknown');
  }
  const { code, outcome, message } = error;
  if (code === 'cancelled') return new EtcdError(status.CANCELLED, message, outcome);
  if (outcome === 'unknown' && code !== 'too-large') {
    const text = Object.hasOwn(UNKNOWN, code) ? UNKNOWN[code] : 'request timed out';
    return new EtcdError(UNAVAILABLE, `etcdserver: ${text ?? ''}`, outcome);
  }
  const known = outcome !== 'unknown' && Object.hasOwn(BY_CODE, code) ? BY_CODE[code] : undefined;
  if (known !== undefined) return new EtcdError(known[0], `etcdserver: ${known[1]}`, outcome);
  return new EtcdError(unaryError(error).code, message, outcome);
}

function codeOf(error: unknown): string {
  return error instanceof RelevoError ? error.code : '';
}
