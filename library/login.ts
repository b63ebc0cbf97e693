/**
 * Holds the auth token of a client. When the token expires, the client logs in again and retries the call
 * transparently.
 */
import { performance } from 'node:perf_hooks';
import { ANONYMOUS } from '#core/envelope/frames.js';
import { callMethod } from './call-method.js';
import {
  notSentError,
  withRequestId,
  type Calls,
  type CallSettings,
  type CancelSignal,
  type UserLogin,
} from './calls.js';
import type { EncodedRequest, RequestId } from './session/session-types.js';
import { timeoutUntil } from './durations.js';
import { asNotDone, hasCode, RelevoError } from './error.js';
import { LoginQueue } from './login-queue.js';
import { parseRequestId } from './request-id.js';
import type { Done } from './results.js';
import type { CallOptions, User } from './types.js';

/** A copy of a call's settings, for one attempt with one token. */
type Attempt = { -readonly [Name in keyof CallSettings]: CallSettings[Name] };

/** The time that a call has left after a new login. With a `requestId`, the write may have happened under this id. */
type Retry = Pick<CallSettings, 'timeoutMs' | 'requestId'>;

/** One call may need several logins, because each change of the password invalidates the token. */
const LOGINS_PER_CALL_MAX = 3;

/** The login request is explicitly anonymous, so that `Calls` does not add the expired token. */
const WITHOUT_LOGIN: Partial<CallSettings> = { caller: ANONYMOUS };

const LOGIN_REQUIRED_CODES: ReadonlySet<string> = new Set(['not-authenticated', 'login-expired']);

/** Resolves with a new token, or with undefined if authentication is not enabled. */
async function logIn(calls: Calls, user: User, options: CallOptions): Promise<string | undefined> {
  try {
    return (await callMethod(calls, 'Authenticate', user, options, WITHOUT_LOGIN)).response.token;
  } catch (error) {
    if (hasCode(error, 'auth-disabled')) return undefined;
    if (hasCode(error, 'cancelled')) {
      const text =
        'the login was cancelled before a leader had answered it; check the nodes with `relevo cluster`';
      throw new RelevoError('cancelled', 'not-done', text);
    }
    throw asNotDone(error, 'the client could not log in');
  }
}

/** A user of whom only a token is known. It cannot log in again. */
export const loginWithToken = (token: string, calls: Calls): UserLogin => ({
  token,
  first: null,
  call: (request, settings, convert) =>
    calls.enqueue(request, { ...settings, caller: { token } }, convert),
  withToken: (send) => send(token),
});

export class Login implements UserLogin {
  readonly #user: User;
  readonly #calls: Calls;
  readonly #queue: LoginQueue;
  token: string | undefined;
  first: LoginQueue | null;

  constructor(user: User, calls: Calls) {
    this.#user = user;
    this.#calls = calls;
    this.#queue = new LoginQueue((signal) => this.renew({ signal }), calls.lifeCycle);
    this.first = this.#queue;
  }

  /** Gets a new token. Rejects with `login-failed` for wrong credentials. Calls share a login through the queue. */
  async renew(options: CallOptions): Promise<void> {
    this.token = await logIn(this.#calls, this.#user, options);
    this.first = null;
  }

  call<Result>(
    request: EncodedRequest,
    settings: CallSettings,
    convert: (done: Done) => Result,
  ): Promise<Result> {
    const calls = this.#calls;
    const hasBegun = calls.lifeCycle.accepts(settings);
    const send = (token: string | undefined, retry: Retry | null): Promise<Result> => {
      const attempt: Attempt = Object.assign({}, settings, retry);
      attempt.caller = { token };
      attempt.hasBegun = hasBegun;
      attempt.requestId ??= settings.requestId;
      return calls.enqueue(request, attempt, convert);
    };
    if (this.first === null) {
      const timeoutMs = settings.timeoutMs > 0 ? settings.timeoutMs : calls.timeoutMs;
      return this.withToken(send, LOGINS_PER_CALL_MAX, timeoutMs, settings.signal);
    }

    if (!hasBegun) return Promise.reject(notSentError('closed', settings.requestId));
    return this.#wait(settings).then((timeoutMs) =>
      this.call(request, { ...settings, timeoutMs, hasBegun }, convert),
    );
  }

  async withToken<Result>(
    send: (token: string | undefined, retry: Retry | null) => Promise<Result>,
    loginsMax: number,
    timeoutMs: number,
    signal: CancelSignal | undefined,
  ): Promise<Result> {
    const endsAt = performance.now() + timeoutMs;
    let requestId: RequestId | null = null;
    for (let logins = 0; ; logins++) {
      const { token } = this;
      try {
        return await send(token, logins === 0 ? null : retryUntil(endsAt, requestId));
      } catch (error) {
        if (!(error instanceof RelevoError) || !LOGIN_REQUIRED_CODES.has(error.code)) throw error;
        // An earlier attempt may have been carried out. Then only the request id keeps the write from happening twice.
        const mayBeApplied = error.outcome === 'unknown';
        if (logins >= loginsMax || (mayBeApplied && !error.requestId)) throw error;
        if (mayBeApplied) requestId = parseRequestId(error.requestId ?? '');
        // Another call may have renewed the token meanwhile.
        if (this.token !== token) continue;
        await this.#wait({ ...retryUntil(endsAt, requestId), signal });
      }
    }
  }

  /** Waits for a login. Resolves with the milliseconds that the call has left. */
  async #wait(settings: Pick<CallSettings, 'timeoutMs' | 'requestId' | 'signal'>): Promise<number> {
    const { signal, requestId } = settings;
    const timeoutMs = settings.timeoutMs > 0 ? settings.timeoutMs : this.#calls.timeoutMs;
    const endsAt = performance.now() + timeoutMs;

    this.#calls.lifeCycle.beginAwaited();
    try {
      if (await this.#queue.wait(timeoutMs, signal)) return timeoutUntil(endsAt);
    } catch (error) {
      throw error instanceof RelevoError ? withRequestId(error, requestId) : error;
    } finally {
      this.#calls.lifeCycle.endAwaited();
    }

    if (signal?.aborted) throw notSentError('cancelled', requestId);
    const text = 'the client was not logged in before the timeout; nothing happened: try again';
    throw this.#calls.explainTimeout(
      withRequestId(new RelevoError('timeout', 'not-done', text), requestId),
    );
  }
}

function retryUntil(endsAt: number, requestId: RequestId | null): Retry {
  return { timeoutMs: timeoutUntil(endsAt), requestId };
}
