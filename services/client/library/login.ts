/**
 * Holds the auth token of a client. When the token expires, the client logs in again and retries the call
 * transparently.
 */
import { performance } from 'node:perf_hooks';
import { ANONYMOUS } from '#core/envelope/frames.js';
import { callMethod } from './call-method.js';
import type { Calls, CallSettings, CancelSignal, Retry, UserLogin } from './calls.js';
import type { RequestId } from '../session/session-types.js';
import { timeoutUntil } from './durations.js';
import { asNotDone, hasCode, RelevoError } from './error.js';
import { LoginQueue } from './login-queue.js';
import { parseRequestId } from './request-id.js';
import type { CallOptions, User } from './types.js';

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

export class Login implements UserLogin {
  readonly #user: User;
  readonly #calls: Calls;
  readonly #queue: LoginQueue;
  token: string | undefined;
  first: LoginQueue | null;

  constructor(user: User, calls: Calls) {
    this.#user = user;
    this.#calls = calls;
    this.#queue = new LoginQueue((signal) => this.renew({ signal }), calls);
    this.first = this.#queue;
  }

  /** Gets a new token. Rejects with `login-failed` for wrong credentials. Calls share a login through the queue. */
  async renew(options: CallOptions): Promise<void> {
    this.token = await logIn(this.#calls, this.#user, options);
    this.first = null;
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
        await this.#calls.waitForLogin(this.#queue, { ...retryUntil(endsAt, requestId), signal });
      }
    }
  }
}

function retryUntil(endsAt: number, requestId: RequestId | null): Retry {
  return { timeoutMs: timeoutUntil(endsAt), requestId };
}
