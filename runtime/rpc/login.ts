/** The identity of the caller, in the metadata of a gRPC call. */
import { Metadata, type ServerUnaryCall } from '@grpc/grpc-js';
import type { Caller } from '../../core/session/frames.js';
import type { CertificateNames } from '../tls/index.js';

/** The same name as in etcd's clients. */
const TOKEN = 'token';
/** etcd's JSON gateway takes the token from the header with this name. */
const FROM_HTTP = 'authorization';
const BEARER = 'Bearer ';
const ORIGIN = 'relevo-origin';
/** Names that end with `-bin` may have any bytes as their value. */
const CERTIFICATE = 'relevo-certificate-bin';

/** The tokens of etcd's JWT provider are the longest, with about 1 KiB. */
const TOKEN_LENGTH_MAX = 8 * 1024;

export type { Caller };

/** The caller of a gRPC call, which always has an address. */
export interface KnownCaller extends Caller {
  readonly address: string;
  /** `host:port` of the other end. Absent in HTTP/1.1, where a connection has one call at a time. */
  readonly connection?: string;
}

/** An empty token is none. One that is too long to be valid becomes a short invalid one, so that a forwarded request stays small. */
export function boundedToken(token: string | undefined): string | undefined {
  if (token === undefined || token === '') return undefined;
  return token.length > TOKEN_LENGTH_MAX ? 'too-long' : token;
}

/** The token in a header or in metadata. As in etcd, it may follow `Bearer `. */
export function tokenIn(value: string): string | undefined {
  return boundedToken(value.startsWith(BEARER) ? value.slice(BEARER.length) : value);
}

type LoginCall = Pick<ServerUnaryCall<unknown, unknown>, 'metadata' | 'getPeer'>;

/** Removes the port from `host:port`. */
export function hostOf(peer: string): string {
  return peer.slice(0, peer.lastIndexOf(':'));
}

/** Calls of one connection that have equal headers share their metadata, which no handler changes. */
let last: { metadata: Metadata; peer: string; caller: KnownCaller } | null = null;

/** The client of this call, even if another process passes the call on. */
export function callerOf(call: LoginCall): KnownCaller {
  const { metadata } = call;
  const peer = call.getPeer();
  if (last?.metadata === metadata && last.peer === peer) return last.caller;
  const token = metadata.get(TOKEN)[0] ?? metadata.get(FROM_HTTP)[0];
  const caller: KnownCaller = {
    token: typeof token === 'string' ? tokenIn(token) : undefined,
    address: String(metadata.get(ORIGIN)[0] ?? hostOf(peer)),
    certificate: certificateIn(metadata),
    connection: peer,
  };
  last = { metadata, peer, caller };
  return caller;
}

/** The user in the client's certificate; empty: none. Undefined: the caller has no TLS, or is itself a node or proxy. */
export function certificateIn(metadata: Metadata): string | undefined {
  return metadata.get(CERTIFICATE)[0]?.toString();
}

export function metadataOf({ token, certificate, address }: Caller): Metadata {
  const metadata = new Metadata();
  if (token !== undefined) metadata.set(TOKEN, token);
  if (address !== undefined) metadata.set(ORIGIN, address);
  if (certificate !== undefined) metadata.set(CERTIFICATE, Buffer.from(certificate));
  return metadata;
}

/**
 * Replaces what the caller says of itself with what its certificate says. `names`: undefined without TLS.
 * `acceptsForwarded`: nodes and proxies pass on calls to this port, and may name the client. Without TLS they can't be told
 * from others, so the address is believed, and nobody has a certificate.
 */
export function checkCaller(
  metadata: Metadata,
  names: CertificateNames | undefined,
  acceptsForwarded: boolean,
): void {
  if (acceptsForwarded && names?.isService === true) return;
  metadata.remove(CERTIFICATE);
  if (!acceptsForwarded || names !== undefined) metadata.remove(ORIGIN);
  if (names?.isService === false) metadata.set(CERTIFICATE, Buffer.from(names.name));
}
