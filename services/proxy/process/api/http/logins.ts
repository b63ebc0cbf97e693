/**
 * Turns the passwords of requests (RFC 7617) into tokens. A login costs a log entry and a bcrypt, so the proxy keeps
 * the token for the next request. The nodes still check the token each time, and a new password ends it.
 *
 * A kept token must not speed up guessing, which the leader makes slow:
 * 1. A user logs in, and the proxy keeps the token.
 * 2. An attacker sends many guesses at once, and waits only a moment.
 * 3. The right guess finds the token, and is the only one that is answered.
 * So a source (an address, a certificate and a user) has one login, and each new guess replaces it.
 */
import { createHash } from 'node:crypto';
import { decode } from '#core/protobuf/index.js';
import { AuthenticateResponse } from '#proto/generated/messages.js';
import type { KnownCaller } from '#runtime/rpc/caller.js';
import { joined } from '#runtime/rpc/transport/encoded-message.js';
import type { ApiCall } from '../handler.js';
import { failureOf } from './answers.js';
import { SharedCall, type Send } from './calls.js';

export interface Password {
  readonly name: string;
  readonly password: string;
  /** Identifies both. */
  readonly digest: string;
}

export interface Login {
  readonly digest: string;
  /** Resolves with undefined while authentication is disabled. */
  readonly token: Promise<string | undefined>;
  /** The call that checks the password. It is null when that has succeeded. */
  checking: SharedCall | null;
}

interface Source {
  login: Login | null;
  /** The digest of the last wrong password. A program that repeats it is not guessing, and replaces no login. */
  wrong: string | null;
}

const SOURCES_MAX = 10_000;
/** Users whose names begin with the same so many characters are one source. That costs them logins, but no safety. */
const NAME_LENGTH_MAX = 200;

/** Returns null unless the header has the scheme Basic. */
export function readPassword(authorization: string | undefined): Password | null {
  if (authorization === undefined || !/^basic /i.test(authorization)) return null;
  const bytes = Buffer.from(authorization.slice('basic '.length), 'base64');
  const text = bytes.toString();
  const [name = ''] = text.split(':', 1);
  const digest = createHash('sha256').update(bytes).digest('base64');
  return { name, password: text.slice(name.length + 1), digest };
}

export class Logins {
  readonly #send: Send;
  /** The oldest is first. */
  readonly #sources = new Map<string, Source>();

  constructor(send: Send) {
    this.#send = send;
  }

  /** Returns the login for this password, and begins one if needed. The cluster has refused the token of `ended`. */
  find(password: Password, { caller, signal }: ApiCall, ended?: Login): Login {
    const source = this.#sourceOf(caller, password);
    let { login } = source;
    if (login?.digest !== password.digest || login === ended || login.checking?.aborted === true)
      login = this.#logIn(source, password, caller);
    login.checking?.join(signal);
    return login;
  }

  #logIn(source: Source, { name, password, digest }: Password, caller: KnownCaller): Login {
    const checking = new SharedCall(caller);
    const succeed = (token?: string): string | undefined => {
      login.checking = null;
      if (source.wrong === digest) source.wrong = null;
      return token;
    };
    const token = this.#send('Authenticate', { name, password }, checking).then(
      (response) => succeed(decode(AuthenticateResponse, joined(response)).token),
      (error: unknown) => {
        const { code } = failureOf(error);
        if (code === 'auth-disabled') return succeed();
        if (code === 'login-failed') source.wrong = digest;
        if (source.login === login) source.login = null;
        throw error;
      },
    );
    const login: Login = { digest, token, checking };
    if (digest !== source.wrong) source.login = login;
    return login;
  }

  #sourceOf({ address, certificate }: KnownCaller, { name }: Password): Source {
    const key = JSON.stringify([address, certificate, name.slice(0, NAME_LENGTH_MAX)]);
    const sources = this.#sources;
    let source = sources.get(key);
    if (source === undefined) sources.set(key, (source = { login: null, wrong: null }));
    if (sources.size > SOURCES_MAX) sources.delete(sources.keys().next().value as string);
    return source;
  }
}
