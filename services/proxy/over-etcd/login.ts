/** The user of the proxy itself in etcd (BACKEND_USER). */
import { Metadata } from '@grpc/grpc-js';
import { AuthenticateRequest } from '../../../proto/generated/etcd/rpc.js';
import { Login } from '../../../proto/generated/etcd/passing.js';
import type { EtcdBackend } from '../../../runtime/config/index.js';
import { NOBODY, type Ask } from './call.js';

/** Makes a call of etcd's API with this login; empty: without one. */
export type AskAs = (...call: [...Parameters<Ask>, token: string]) => ReturnType<Ask>;

/** etcd wants a login, or knows this one no more. */
const WANTED = /user name is empty|invalid auth token|auth store is old|revision in header is old/;

/**
 * `token`: a login, or `NOBODY`, or empty for the proxy itself. etcd takes the name in a certificate for that of a user without a login,
 * but not with this header, which its own JSON gateway sends for the same reason.
 */
export function fieldsFor(token: string): [name: string, value: string][] {
  if (token === '') return [];
  return [token === NOBODY ? ['grpcgateway-accept', 'relevo'] : ['token', token]];
}

/** The same for grpc-js. */
export function metadataFor(token: string): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of fieldsFor(token)) metadata.set(name, value);
  return metadata;
}

export class OwnLogin {
  readonly #user: EtcdBackend['user'];
  #token = '';

  constructor(user: EtcdBackend['user']) {
    this.#user = user;
  }

  /**
   * Makes a call as this user. It logs in when etcd asks for it, because a login ends after some minutes, and a member that has
   * restarted knows none.
   */
  async ask(askAs: AskAs, method: string, message: Uint8Array): Promise<Uint8Array> {
    const token = this.#token;
    try {
      return await askAs(method, message, token);
    } catch (error) {
      if (this.#user === null || !WANTED.test(String(error))) throw error;
      // Another call may have logged in meanwhile.
      if (this.#token === token) {
        const login = AuthenticateRequest.encode(this.#user).finish();
        this.#token = Login.decode(await askAs('Auth/Authenticate', login, '')).token;
      }
      return askAs(method, message, this.#token);
    }
  }
}

/** What to do about an error that the proxy itself has got; empty: unknown. */
export function remedyFor(error: unknown): string {
  return WANTED.test(String(error)) ? '; set BACKEND_USER, because this cluster has users' : '';
}
