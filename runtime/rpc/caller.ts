/**
 * Reads and writes the identity of a caller in the metadata of a gRPC call: its login token,
 * its address, and the user in its TLS certificate. Handlers use this identity to check permissions.
 * Nodes and proxies use it to forward a call in the name of a client.
 */
import { Metadata, type ServerUnaryCall } from '@grpc/grpc-js';
import type { Caller } from '#core/envelope/frames.js';
import type { CertificateNames } from '../tls/index.js';

/** etcd's clients send their token under this key. */
const TOKEN_KEY = 'token';
/** etcd's JSON gateway takes the token from the header with this name. */
const AUTHORIZATION_KEY = 'authorization';
const BEARER = 'Bearer ';
/** A forwarded call has the address of the original client under this key. */
const CLIENT_ADDRESS_KEY = 'relevo-origin';
/** The key for the user name from the client's certificate. The suffix `-bin` lets gRPC carry any bytes. */
const CERTIFICATE_USER_KEY = 'relevo-certificate-bin';

/** The tokens of etcd's JWT provider are the longest, with about 1 KiB. */
const TOKEN_LENGTH_MAX = 8 * 1024;

export type { Caller };

/** The caller of a gRPC call, which always has an address. */
export interface KnownCaller extends Caller {
  readonly address: string;
  /** The `host:port` of the other end. */
  readonly connection?: string;
}

/**
 * Returns undefined for an empty token. Replaces a token that is too long by a short invalid token, so that a forwarded
 * request stays small.
 */
export function boundedToken(token: string | undefined): string | undefined {
  if (token === undefined || token === '') return undefined;
  return token.length > TOKEN_LENGTH_MAX ? 'too-long' : token;
}

/** Extracts the token from the value of a header. As in etcd, the token may follow `Bearer `. */
export function tokenIn(value: string): string | undefined {
  return boundedToken(value.startsWith(BEARER) ? value.slice(BEARER.length) : value);
}

type IncomingCall = Pick<ServerUnaryCall<unknown, unknown>, 'metadata' | 'getPeer'>;

export function hostOf(peer: string): string {
  return peer.slice(0, peer.lastIndexOf(':'));
}

/** The last result of `callerOf`. Calls of one connection with equal headers share one immutable metadata object. */
let cached: { metadata: Metadata; peer: string; caller: KnownCaller } | null = null;

/** Returns the original client of this call, also if another process has forwarded it. */
export function callerOf(call: IncomingCall): KnownCaller {
  const { metadata } = call;
  const peer = call.getPeer();
  if (cached?.metadata === metadata && cached.peer === peer) return cached.caller;
  const token = metadata.get(TOKEN_KEY)[0] ?? metadata.get(AUTHORIZATION_KEY)[0];
  const caller: KnownCaller = {
    token: typeof token === 'string' ? tokenIn(token) : undefined,
    address: String(metadata.get(CLIENT_ADDRESS_KEY)[0] ?? hostOf(peer)),
    certificate: certificateUser(metadata),
    connection: peer,
  };
  cached = { metadata, peer, caller };
  return caller;
}

/**
 * Returns the user in the client's certificate, or '' if it names none. Returns undefined if the caller has no TLS,
 * or is itself a node or proxy.
 */
export function certificateUser(metadata: Metadata): string | undefined {
  return metadata.get(CERTIFICATE_USER_KEY)[0]?.toString();
}

/** Builds the metadata for a call in the name of this caller. */
export function metadataOf({ token, certificate, address }: Caller): Metadata {
  const metadata = new Metadata();
  if (token !== undefined) metadata.set(TOKEN_KEY, token);
  if (address !== undefined) metadata.set(CLIENT_ADDRESS_KEY, address);
  if (certificate !== undefined) metadata.set(CERTIFICATE_USER_KEY, Buffer.from(certificate));
  return metadata;
}

/**
 * Removes the claims that a caller may not make from `metadata`, and adds the user from its verified certificate.
 * `names` are the names in that certificate, or undefined without TLS.
 *
 * With `acceptsForwarded`, services (nodes and proxies) may name the original client. Without TLS, the server cannot
 * tell services from clients. The server then accepts the claimed address, but never a claimed certificate.
 */
export function sanitizeMetadata(
  metadata: Metadata,
  names: CertificateNames | undefined,
  acceptsForwarded: boolean,
): void {
  if (acceptsForwarded && names?.isService === true) return;
  metadata.remove(CERTIFICATE_USER_KEY);
  if (!acceptsForwarded || names !== undefined) metadata.remove(CLIENT_ADDRESS_KEY);
  if (names?.isService === false) metadata.set(CERTIFICATE_USER_KEY, Buffer.from(names.name));
}
