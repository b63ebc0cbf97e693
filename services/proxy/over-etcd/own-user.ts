/**
 * Keeps the proxy logged in to etcd as BACKEND_USER, for its own calls, such as status polls. It holds the token, and
 * decides when to get a new one. It is pure code: ../process/over-etcd/login.ts and the simulator make the calls.
 */
import { decode, encode } from '#core/protobuf/index.js';
import { AuthenticateRequest, AuthenticateResponse } from '#proto/generated/messages.js';

/** The next call to make: the caller's request with this token (empty before a login), or a login. */
export type LoginStep =
  | { readonly type: 'request'; readonly token: string }
  | { readonly type: 'authenticate'; readonly request: Uint8Array };

/** Whether this error of etcd says that the token is missing or no longer valid. */
export function isTokenError(error: unknown): boolean {
  return /user name is empty|invalid auth token|auth store is old|revision in header is old/.test(
    String(error),
  );
}

export class OwnUser {
  readonly #user: AuthenticateRequest | null;
  #token = '';

  /** `user` is null if BACKEND_USER is not set. */
  constructor(user: AuthenticateRequest | null) {
    this.#user = user;
  }

  /** Call it when a member does not answer: a wiped member waits without end for the log index in an old token. */
  forgetToken(): void {
    this.#token = '';
  }

  /**
   * Yields the steps of one request. The caller passes in the response to each step, or throws its error into the
   * generator. The generator logs in whenever etcd demands it, because a token expires after some minutes, and a
   * restarted member has forgotten the token.
   */
  *steps(): Generator<LoginStep, Uint8Array, Uint8Array> {
    if (this.#user === null) return yield { type: 'request', token: '' };
    const token = this.#token;
    let response = yield* tryToken(token);
    // Another request may have logged in meanwhile, but perhaps at another member, and this member may lag behind that
    // member.
    if (response === null && this.#token !== token) response = yield* tryToken(this.#token);
    if (response !== null) return response;
    const request = encode(AuthenticateRequest, this.#user);
    this.#token = decode(AuthenticateResponse, yield { type: 'authenticate', request }).token;
    return yield { type: 'request', token: this.#token };
  }
}

/** Returns the response, or null if etcd refuses the token. */
function* tryToken(token: string): Generator<LoginStep, Uint8Array | null, Uint8Array> {
  try {
    return yield { type: 'request', token };
  } catch (error) {
    if (isTokenError(error)) return null;
    throw error;
  }
}
