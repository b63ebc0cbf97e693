/** Who calls, in the metadata of a gRPC call. */
import { Metadata, type ServerUnaryCall } from '@grpc/grpc-js';
import type { CertificateNames } from '../tls/index.js';

/** The same name as in etcd's clients. */
const TOKEN = 'token';
/** etcd's JSON gateway takes the token from the header with this name. */
const FROM_HTTP = 'authorization';
const ORIGIN = 'relevo-origin';
/** Names that end with `-bin` may have any bytes as their value. */
const CERTIFICATE = 'relevo-certificate-bin';

export interface Caller {
  /** The token of a login; undefined: nobody is logged in. */
  readonly token?: string | undefined;
  /** The name in the client's certificate; undefined: it has none. */
  readonly certificate?: string | undefined;
  /** The address of the client, without its port; undefined: this process itself. */
  readonly origin?: string | undefined;
}

/** Without undefined values. */
export interface KnownCaller extends Caller {
  readonly token?: string;
  readonly certificate?: string;
  readonly origin: string;
}

type Call = Pick<ServerUnaryCall<unknown, unknown>, 'metadata' | 'getPeer'>;

/** Removes the port from `host:port`. */
export function hostOf(peer: string): string {
  return peer.slice(0, peer.lastIndexOf(':'));
}

/** Calls of one connection that have equal headers share their metadata, which no handler changes. */
let last: { metadata: Metadata; peer: string; caller: KnownCaller } | null = null;

/** The client of this call, even if another process passes the call on. */
export function callerOf(call: Call): KnownCaller {
  const { metadata } = call;
  const peer = call.getPeer();
  if (last?.metadata === metadata && last.peer === peer) return last.caller;
  const token = metadata.get(TOKEN)[0] ?? metadata.get(FROM_HTTP)[0];
  const certificate = certificateIn(metadata);
  let caller: KnownCaller = { origin: String(metadata.get(ORIGIN)[0] ?? hostOf(peer)) };
  if (typeof token === 'string' && token !== '') caller = { origin: caller.origin, token };
  if (certificate !== undefined) caller = { certificate, ...caller };
  last = { metadata, peer, caller };
  return caller;
}

/** The name in the client's certificate; undefined: it has none, or is itself a node or proxy. */
export function certificateIn(metadata: Metadata): string | undefined {
  return metadata.get(CERTIFICATE)[0]?.toString();
}

export function metadataOf({ token, certificate, origin }: Caller): Metadata {
  const metadata = new Metadata();
  if (token !== undefined) metadata.set(TOKEN, token);
  if (origin !== undefined) metadata.set(ORIGIN, origin);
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
