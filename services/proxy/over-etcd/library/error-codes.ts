/**
 * Gives the errors of etcd the codes that Relevo's nodes use, so that a program sees the same error with both back
 * ends. etcd identifies an error only by its text.
 */
import { errorRule, ERRORS, Status, type ErrorCode } from '#core/api/errors.js';
import { LOGIN_ADVICE } from '#core/api/messages.js';
import { failure, Outcome, type Reply } from '#core/envelope/frames.js';
import type { Failure } from '../../api/machine.js';

/**
 * The first text that an error contains decides. The prefix `etcdserver: ` is left out, because releases differ in it.
 */
const CODES_BY_TEXT: readonly (readonly [text: string, code: ErrorCode])[] = [
  ['too many requests', 'overloaded'],
  ['database space exceeded', 'no-space'],
  ['request timed out', 'timeout'],
  ['larger than max', 'too-large'],
  ['authentication failed', 'login-failed'],
  ['revision of auth store is old', 'login-expired'],
  ['revision in header is old', 'login-expired'],
  ['which is in sync with leader', 'learner-not-ready'],
  ...Object.entries(ERRORS).flatMap(([code, { etcdText }]) =>
    etcdText === null ? [] : [[etcdText.replace('etcdserver: ', ''), code as ErrorCode] as const],
  ),
];

/** These errors concern only this proxy. Their replacements make the library retry at its next endpoint. */
const FAILOVER_CODES: Partial<Record<ErrorCode, ErrorCode>> = {
  'cut-off': 'not-leader',
  'leader-required': 'not-leader',
  closed: 'stopping',
};

/** Returns the code for an error of the API, which comes either from etcd (`status-N`) or from the proxy. */
export function findCode({ code, outcome, message }: Failure): ErrorCode {
  if (errorRule(code) !== undefined) return code as ErrorCode;
  if (code === `status-${Status.unimplemented}`) return 'unimplemented';
  const [, known] = CODES_BY_TEXT.find(([text]) => message.includes(text)) ?? [];
  return known ?? (outcome === 'refused' ? 'invalid' : 'timeout');
}

/** Converts an error of the API to a reply, whose `id` is not set. */
export function toFailureReply(error: Failure, isWrite: boolean): Reply {
  const code = findCode(error);
  // etcd checks its quota again when it applies a write. etcd then applies the write, and still answers with the error.
  if (isWrite && (error.outcome === 'unknown' || code === 'no-space')) {
    // The proxy's own advice to repeat the write does not hold here. The error code must also be a code that the
    // library does not retry.
    const cause = errorRule(error.code) === undefined ? error.message : 'etcd did not answer';
    const text = `${cause}; the write may have happened: read the keys before you write again`;
    return failure(0, Outcome.unknown, code === 'no-space' ? code : 'timeout', text);
  }
  const outcome = ERRORS[code].outcome === 'refused' ? Outcome.refused : Outcome.notDone;
  const message =
    code === 'not-authenticated' ? `${error.message}; ${LOGIN_ADVICE}` : error.message;
  return failure(0, outcome, FAILOVER_CODES[code] ?? code, message);
}
