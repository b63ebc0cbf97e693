/** Logs a user in, and again if the login has ended. */
import { ANONYMOUS, RequestKind } from '../../core/call/frames.js';
import { Operation } from '../../proto/generated/relevo/v1/kv.js';
import { PLAIN_CALL, type Calls, type CallSettings, type UserLogin } from './calls.js';
import { RelevoError } from './error.js';
import { newToken, proofOf } from './password.js';
import { decoded } from './results.js';
import type { User } from './types.js';

/** Explicitly no login, so that `Calls` adds none. */
const WITHOUT_LOGIN: CallSettings = { ...PLAIN_CALL, caller: ANONYMOUS };

/** With these errors, nothing has happened yet. */
const LOGGED_OUT: ReadonlySet<string> = new Set(['not-authenticated', 'login-expired']);

export class Login implements UserLogin {
  readonly #user: User;
  readonly #calls: Calls;
  token: string | undefined;
  #renewing: Promise<void> | null = null;

  constructor(user: User, calls: Calls) {
    this.#user = user;
    this.#calls = calls;
  }

  /** Rejects with the code `login-failed` if the name or the password is wrong. */
  renew(): Promise<void> {
    this.#renewing ??= this.#logIn().finally(() => (this.#renewing = null));
    return this.#renewing;
  }

  async with<Result>(send: (token: string | undefined) => Promise<Result>): Promise<Result> {
    const { token } = this;
    try {
      return await send(token);
    } catch (error) {
      if (!(error instanceof RelevoError) || !LOGGED_OUT.has(error.code)) throw error;
    }
    if (this.token === token) await this.renew();
    return send(this.token);
  }

  async #logIn(): Promise<void> {
    const { name: user, password } = this.#user;
    const question = Operation.encode({
      kind: { $case: 'authView', value: { user, secrets: false } },
    }).finish();
    const { enabled, salt } = await this.#calls.call(
      RequestKind.read,
      question,
      WITHOUT_LOGIN,
      (done) => decoded(done.payload, 'authView'),
    );
    this.token = undefined;
    if (!enabled) return;
    const token = newToken();
    const proof = await proofOf(password, salt);
    const value = { change: 'login', user, role: '', salt: '', proof, token };
    const login = Operation.encode({ kind: { $case: 'authChange', value } }).finish();
    await this.#calls.call(RequestKind.write, login, WITHOUT_LOGIN, () => undefined);
    this.token = token;
  }
}
