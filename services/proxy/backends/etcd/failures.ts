/** The errors of etcd and of the connection to it. */
import { status, type ServiceError } from '@grpc/grpc-js';
import { Outcome, type Reply, type Request, failure } from '../../../../core/session/frames.js';
import { RelevoError } from '../../../client/index.js';
import { statusError } from '../../api/errors.js';
import { ONLY_ETCD } from '../backend.js';
import type { CallResult, Reason } from './core/exactly-once/types.js';

/** What gRPC and etcd say when a member ends, or ends its connections. */
const ENDING =
  /RST_STREAM|stream terminated|context canceled|proposal dropped|raft: stopped|server stopped|GOAWAY/i;

/** With these, etcd says that it did not carry out a request. With others, nobody knows. */
const REFUSALS: ReadonlySet<unknown> = new Set([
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

export function wasRefused(error: unknown): boolean {
  if (error instanceof RelevoError) return error.outcome !== 'unknown';
  return !isLost(error) && REFUSALS.has((error as Partial<ServiceError>).code);
}

/**
 * Whether a member can't answer now, so that the request may go to another. All other errors are about the request, and go to the
 * client.
 */
export function isLost(error: unknown): boolean {
  if (error instanceof RelevoError) return false;
  const { code, details = '' } = error as Partial<ServiceError>;
  return code === status.UNAVAILABLE || ENDING.test(details);
}

export function isTimeout(error: unknown): boolean {
  return (error as Partial<ServiceError>).code === status.DEADLINE_EXCEEDED;
}

const REASONS: readonly (readonly [Reason, RegExp])[] = [
  ['no-space', /database space exceeded/],
  ['lease-not-found', /requested lease not found/],
  ['compacted', /required revision has been compacted/],
];

/** What this error of a call says about its effect. */
export function callResultOf(error: unknown): CallResult {
  if (!wasRefused(error)) return { type: 'lost', error };
  const [reason = 'other'] = REASONS.find(([, text]) => text.test(textOf(error))) ?? [];
  return { type: 'refused', reason, error };
}

/** Nobody can know whether the write was carried out. */
export function unknownOutcome(): RelevoError {
  const text = 'etcdserver: request timed out, possibly due to previous leader failure';
  return statusError(status.UNAVAILABLE, text, 'unknown');
}

/** The error of gRPC for a member that is not connected. */
export function notConnected(): Error {
  const details = 'the member is not connected';
  return Object.assign(new Error(details), { code: status.UNAVAILABLE, details });
}

/** `isOnce`: the request must not be sent again, so the client gets the error, whatever it is. */
export function replyFor(id: number, error: unknown, isOnce: boolean): Reply {
  if (isLost(error) && !isOnce) {
    return failure(id, Outcome.unknown, 'leader-changed', textOf(error));
  }
  const { code, outcome, message } = errorForClient(error);
  const reply = failure(
    id,
    outcome === 'refused' ? Outcome.refused : Outcome.unknown,
    'invalid',
    message,
  );
  reply.code = code;
  return reply;
}

/** An error of etcd reaches the client with its status and text. */
export function errorForClient(error: unknown): RelevoError {
  if (error instanceof RelevoError) return error;
  const { code } = error as Partial<ServiceError>;
  const outcome = wasRefused(error) ? 'refused' : 'unknown';
  return statusError(typeof code === 'number' ? code : status.UNKNOWN, textOf(error), outcome);
}

/** The answer to a request of Relevo's own clients. */
export function onlyEtcd({ id }: Request): Reply {
  return failure(id, Outcome.refused, 'unimplemented', ONLY_ETCD);
}

export function textOf(error: unknown): string {
  const { details, message } = error as Partial<ServiceError>;
  return details ?? message ?? String(error);
}
