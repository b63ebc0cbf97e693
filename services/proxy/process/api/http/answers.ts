/**
 * The answers of plain HTTP, and the status of each error. Clients and balancers repeat a request after 429, and some
 * after any status from 500 on. So with these statuses, a repetition must be safe.
 */
import type { OutgoingHttpHeaders } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ERRORS, errorRule, isAnswerMissing, Status, type ErrorCode } from '#core/api/errors.js';
import { reasonOf } from '#core/api/messages.js';
import type { ClientMemory } from '#core/memory/client-memory.js';
import { RelevoError } from '#library/index.js';
import { CODE_TRAILER, OUTCOME_TRAILER } from '#runtime/rpc/errors.js';
import type { Failure } from '#services/proxy/api/index.js';
import { findCode } from '#services/proxy/over-etcd/library/error-codes.js';
import { toApiFailure } from '../errors.js';
import { joinChunks } from '../gateway/responses.js';
import type { ApiCall } from '../handler.js';

export interface Answer {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  /** A function makes a long text in chunks. An array has such a text, encoded. */
  readonly body?: string | Uint8Array | Uint8Array[] | (() => Iterable<string>);
}

/** Without the charset, Windows PowerShell reads Latin-1. */
export const JSON_TYPE = 'application/json; charset=utf-8';
/** The write may have happened. Only with a request id may a client repeat it. */
const UNKNOWN_OUTCOME = { write: 424, 'repeatable write': 520 };

/**
 * Encodes a long text for several clients, and counts it until the call ends. Returns the answer as it is if the pool
 * has no room for that.
 */
export async function encodeOnce(
  answer: Answer,
  pool: ClientMemory,
  { caller, signal }: ApiCall,
): Promise<Answer> {
  const { body: format } = answer;
  if (typeof format !== 'function' || signal.aborted) return answer;
  const memory = pool.open(caller, 'responses');
  signal.addEventListener('abort', () => memory.release());
  const body: Buffer[] = [];
  for (const text of joinChunks(format())) {
    const bytes = Buffer.from(text);
    if (!memory.tryGrow(memory.bytes + bytes.length)) {
      memory.release();
      return answer;
    }
    body.push(bytes);
    await nextTurn();
  }
  return { ...answer, body };
}

/** A request that the proxy refuses for its form. `answer` says why. */
export class BadRequest extends Error {
  override readonly name = 'BadRequest';
  readonly answer: Answer;

  /** `message` is `REASON; ADVICE`. */
  constructor(message: string, status = 400, code: ErrorCode = 'invalid') {
    super(message);
    this.answer = refusal(status, code, message);
  }
}

export function refusal(
  status: number,
  code: ErrorCode | 'conflict',
  message: string,
  headers?: OutgoingHttpHeaders,
): Answer {
  return errorAnswer(status, { code, outcome: 'refused', message }, headers);
}

const STATUS_BY_CODE: Readonly<Partial<Record<ErrorCode, number>>> = {
  'not-authenticated': 401,
  'login-failed': 401,
  'password-too-long': 401,
  'key-not-found': 404,
  'answer-forgotten': 409,
  'answer-withheld': 409,
  'too-large': 413,
  'response-too-large': 422,
  overloaded: 429,
  'too-many-sessions': 429,
  'session-full': 429,
  corrupt: 503,
  'writes-lost': 503,
  'no-space': 507,
};

/** For the other refusals. Each error with the outcome `not-done` is a 503. */
const STATUS_BY_GRPC_STATUS: Readonly<Partial<Record<Status, number>>> = {
  [Status.invalidArgument]: 400,
  [Status.outOfRange]: 400,
  [Status.unauthenticated]: 401,
  [Status.permissionDenied]: 403,
  [Status.notFound]: 404,
  [Status.failedPrecondition]: 409,
  [Status.unimplemented]: 501,
};

/** These replace advice that is meant for users of the library or of etcd. */
const ADVICE_BY_CODE: Readonly<Partial<Record<ErrorCode, string>>> = {
  'not-authenticated':
    'send a password (curl -u USER) or a token; a web page needs a token, unless CORS names its origin',
  'login-failed': 'check both, or ask root for a new password',
  'key-not-found': 'write it with PUT',
  unimplemented: "times to live, counters and request ids need Relevo's own nodes",
  'too-large': 'store less, or raise MAX_REQUEST_BYTES',
  'response-too-large': 'read it in pages, with ?limit=',
};

/** What the request was: a read, a write, or a write with a request id. */
export type Attempt = 'read' | 'write' | 'repeatable write';

/** Returns the code, outcome and message of anything that an endpoint throws. An error of etcd gets our code. */
export function failureOf(error: unknown): Failure & { readonly code: ErrorCode } {
  const failure = error instanceof RelevoError ? error : toApiFailure(error);
  const code = findCode(failure);
  const isFromEtcd = errorRule(failure.code) === undefined;
  // Without its session, nobody knows of an earlier attempt. And etcd may apply a write that it refuses for space.
  const isUnknown =
    isAnswerMissing(code) || code === 'session-expired' || (isFromEtcd && code === 'no-space');
  return { code, outcome: isUnknown ? 'unknown' : failure.outcome, message: failure.message };
}

/** Converts anything that a route throws. */
export function failureAnswer(error: unknown, attempt: Attempt): Answer {
  if (error instanceof BadRequest) return error.answer;
  const { code, outcome, message } = failureOf(error);
  const rule = ERRORS[code];
  const status =
    STATUS_BY_CODE[code] ??
    (rule.outcome === 'not-done' ? 503 : (STATUS_BY_GRPC_STATUS[rule.status] ?? 500));
  const advised = (advice: string | undefined): string =>
    advice === undefined ? message : `${reasonOf(message)}; ${advice}`;

  if (outcome !== 'unknown')
    return errorAnswer(status, { code, outcome, message: advised(ADVICE_BY_CODE[code]) });
  if (attempt === 'read')
    return errorAnswer(503, { code, outcome: 'not-done', message: advised('try again') });

  // With a request id, a refusal is certain, and only an earlier request with that id may have happened.
  const isRefused = attempt === 'repeatable write' && rule.outcome === 'refused';
  const advice =
    attempt === 'write' || isRefused
      ? 'the write may have happened: read the key before you write again'
      : 'the write may have happened: repeat it with the same request id';
  return errorAnswer(isRefused ? status : UNKNOWN_OUTCOME[attempt], {
    code,
    outcome,
    message: advised(advice),
  });
}

function errorAnswer(
  status: number,
  { code, outcome, message }: Failure,
  headers?: OutgoingHttpHeaders,
): Answer {
  const reason = reasonOf(message);
  const advice = message.slice(reason.length + 1).trim() || `look up ${code} in docs/errors.md`;
  return {
    status,
    headers: {
      'content-type': JSON_TYPE,
      [CODE_TRAILER]: code,
      [OUTCOME_TRAILER]: outcome,
      ...(status === 401 && { 'www-authenticate': 'Basic realm="Relevo", charset="UTF-8"' }),
      ...headers,
    },
    body: `${JSON.stringify({ code, outcome, message: reason, advice })}\n`,
  };
}
