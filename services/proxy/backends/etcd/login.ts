/** The user of the proxy itself in etcd (BACKEND_USER). */
import { Metadata } from '@grpc/grpc-js';
import type { MethodName } from '../../../../core/api/methods.js';
import type { Caller } from '../../../../core/session/frames.js';
import type { EtcdBackend } from '../../../../runtime/config/index.js';
import type { Field } from '../../../../runtime/rpc/http2/hpack.js';
import { OwnUser, wantsLogin } from './core/own-user.js';

/** Stands for the login of a client that has none. */
export const NOBODY = 'nobody';

/** The login with which the proxy calls etcd for this client. */
export const tokenOf = (caller: Caller | undefined): string => caller?.token || NOBODY;

/** Makes a call of etcd's API. Rejects with the error of etcd. */
export type Ask = (method: MethodName, message: Uint8Array) => Promise<Uint8Array>;

/** Makes a call of etcd's API with this login; empty: without one. */
export type AskAs = (...call: [...Parameters<Ask>, token: string]) => ReturnType<Ask>;

/**
 * `token`: a login, or `NOBODY`, or empty for the proxy itself. etcd takes the name in a certificate for that of a user without a login,
 * but not with this header, which its own JSON gateway sends for the same reason.
 */
export function fieldsFor(token: string): readonly Field[] {
  if (token === '') return [];
  // Also with a token, because HTTP/2 libraries drop a header whose value they do not like.
  return token === NOBODY ? NO_CERTIFICATE : [...NO_CERTIFICATE, ['token', token]];
}

const NO_CERTIFICATE: readonly Field[] = [['grpcgateway-accept', 'relevo']];

/** The same for grpc-js. */
export function metadataFor(token: string): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of fieldsFor(token)) metadata.set(name, value);
  return metadata;
}

export class OwnLogin {
  readonly #user: OwnUser;

  constructor(user: EtcdBackend['user']) {
    this.#user = new OwnUser(user);
  }

  /** Makes a call as this user, and logs in if etcd asks for it. */
  async ask(askAs: AskAs, ...call: Parameters<Ask>): Promise<Uint8Array> {
    const steps = this.#user.steps();
    let next = steps.next();
    while (next.done !== true) {
      const step = next.value;
      const asked =
        step.type === 'request'
          ? askAs(...call, step.token)
          : askAs('Authenticate', step.request, '');
      next = await asked.then(
        (response) => steps.next(response),
        (error: unknown) => steps.throw(error),
      );
    }
    return next.value;
  }
}

/** What to do about an error that the proxy itself has got; empty: unknown. */
export function remedyFor(error: unknown): string {
  return wantsLogin(error) ? '; set BACKEND_USER, because this cluster has users' : '';
}
