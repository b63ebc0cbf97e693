/** The user of the proxy itself in etcd (BACKEND_USER). */
import { decode, encode } from '../../../../../core/protobuf/index.js';
import {
  AuthenticateRequest,
  AuthenticateResponse,
} from '../../../../../proto/generated/messages.js';

/** Either the caller's own request, with this token (empty: none), or an encoded AuthenticateRequest. */
export type LoginStep =
  | { readonly type: 'request'; readonly token: string }
  | { readonly type: 'authenticate'; readonly request: Uint8Array };

/** Whether this error says that etcd wants a login, or knows this one no more. */
export function wantsLogin(error: unknown): boolean {
  return /user name is empty|invalid auth token|auth store is old|revision in header is old/.test(
    String(error),
  );
}

export class OwnUser {
  readonly #user: AuthenticateRequest | null;
  #token = '';

  /** Null: the proxy has no user. */
  constructor(user: AuthenticateRequest | null) {
    this.#user = user;
  }

  /**
   * The steps of one request of this user. The caller passes in the response to each step, or throws its error into the generator.
   * It logs in when etcd asks for it, because a login ends after some minutes, and a member that has restarted knows none.
   */
  *steps(): Generator<LoginStep, Uint8Array, Uint8Array> {
    const token = this.#token;
    try {
      return yield { type: 'request', token };
    } catch (error) {
      if (this.#user === null || !wantsLogin(error)) throw error;
      // Another request may have logged in meanwhile.
      if (this.#token === token) {
        const request = encode(AuthenticateRequest, this.#user);
        this.#token = decode(AuthenticateResponse, yield { type: 'authenticate', request }).token;
      }
      return yield { type: 'request', token: this.#token };
    }
  }
}
