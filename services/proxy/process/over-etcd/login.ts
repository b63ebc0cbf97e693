/**
 * Sets the user for each call to etcd. A client's request runs with the client's token. The proxy's own calls run as
 * BACKEND_USER, or as the name in the proxy's certificate. A client must never get the proxy's rights.
 */
import { Metadata } from '@grpc/grpc-js';
import type { MethodName } from '#core/api/methods.js';
import { encode } from '#core/protobuf/index.js';
import type { Caller } from '#core/envelope/frames.js';
import { RangeRequest } from '#proto/generated/messages.js';
import type { Field } from '#runtime/rpc/http2/hpack.js';
import { isTokenError, type OwnUser } from '../../over-etcd/own-user.js';

/** The placeholder for the token of a client that has not logged in. */
export const ANONYMOUS = 'nobody';

/** A cheap read, whose error shows whether a token is still valid. */
export const LOGIN_CHECK = new Uint8Array(
  encode(RangeRequest, { key: '\0', countOnly: true, serializable: true }),
);

/** Returns the token with which the proxy calls etcd for this client. */
export const clientToken = (caller: Caller | undefined): string => caller?.token || ANONYMOUS;

/** Makes a call of etcd's API. Rejects with the error of etcd. */
export type Invoke = (method: MethodName, message: Uint8Array) => Promise<Uint8Array>;

/** Makes a call of etcd's API with this token. With an empty token, only the proxy's certificate counts. */
export type InvokeAs = (...call: [...Parameters<Invoke>, token: string]) => ReturnType<Invoke>;

/** Returns the HTTP/2 headers for a token, which may be `ANONYMOUS`, or empty for the proxy itself. */
export function createAuthHeaders(token: string): readonly Field[] {
  if (token === '') return [];
  // Even with a token, the certificate must not count: an HTTP/2 library may drop an invalid token header.
  return token === ANONYMOUS ? NO_CERTIFICATE : [...NO_CERTIFICATE, ['token', token]];
}

/**
 * For a call without a token, etcd takes the name in the certificate as the user. This header turns that off. etcd's
 * own JSON gateway sends this header for the same reason.
 */
const NO_CERTIFICATE: readonly Field[] = [['grpcgateway-accept', 'relevo']];

/** Returns the same headers as metadata of grpc-js. */
export function createAuthMetadata(token: string): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of createAuthHeaders(token)) metadata.set(name, value);
  return metadata;
}

/** Makes a call with the proxy's own rights. This does the I/O for `user`, which decides when to log in. */
export async function invokeAsProxy(
  user: OwnUser,
  invokeAs: InvokeAs,
  ...call: Parameters<Invoke>
): Promise<Uint8Array> {
  const steps = user.steps();
  let next = steps.next();
  while (next.done !== true) {
    const step = next.value;
    const pending =
      step.type === 'request'
        ? invokeAs(...call, step.token)
        : invokeAs('Authenticate', step.request, '');
    next = await pending.then(
      (response) => steps.next(response),
      (error: unknown) => steps.throw(error),
    );
  }
  return next.value;
}

/** Returns advice to append to an error of the proxy's own call, or an empty string if there is no advice. */
export function suggestRemedy(error: unknown): string {
  return isTokenError(error) ? '; set BACKEND_USER, because this cluster has users' : '';
}
