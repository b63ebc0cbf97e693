/**
 * Builds the TLS options of an outgoing connection: the certificate to present, and the check of the server's
 * certificate. The options always use the current files, so a reloaded certificate applies to the next connection.
 */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { hostOf } from '../../text/addresses.js';
import type { PeerCertificate, SecureContext, TLSSocket } from 'node:tls';
import { CLUSTER_SERVER_NAME, hasHost, verifyNames, type TlsIdentity } from '../../tls/index.js';

/** The options for `tls.connect`, or null for a plaintext connection. */
export type ClientTlsOptions = {
  readonly secureContext: SecureContext;
  /** The server name to send (SNI). It must not be an IP address (RFC 6066). */
  readonly servername: string;
  readonly checkServerIdentity: (name: string, certificate: PeerCertificate) => Error | undefined;
  /** Must be called after the handshake. */
  readonly closeWhenRevoked: (socket: TLSSocket) => void;
} | null;

/** Replaces an IP address as the server name. No real host has this name, because the domain `.invalid` is reserved. */
const PLACEHOLDER_SERVER_NAME = 'relevo.invalid';
/** An error quotes at most this many characters of the names in a certificate. */
const QUOTED_LENGTH_MAX = 200;

/** Returns an error message, or null if the certificate is accepted. OpenSSL has already verified the chain. */
type Verifier = (certificate: X509Certificate) => string | null;

/**
 * Returns the options for a connection to the port that serves clients at `address` (`host:port`). `identity` has the
 * certificate and the trust settings of this process, and is null if TLS is off.
 */
export function clientTlsOptions(identity: TlsIdentity | null, address: string): ClientTlsOptions {
  if (identity === null) return null;
  const host = hostOf(address);
  const trustKind = identity.profile.trust.kind;
  const hostName = isIP(host) === 0 ? host : PLACEHOLDER_SERVER_NAME;
  return buildOptions(
    identity,
    // Only clients have the kind `servers`. Nodes and proxies send a fixed name, which selects
    // the cluster's certificate.
    trustKind === 'servers' ? hostName : CLUSTER_SERVER_NAME,
    (certificate) =>
      // `names` means that the operator has listed the nodes' names. Otherwise the certificate must
      // match the dialled host.
      trustKind === 'names'
        ? verifyNode(identity, certificate, null)
        : verifyHost(certificate, host),
  );
}

/**
 * Returns the options for a connection between nodes. The server is verified by its node id, and not by its address.
 */
export function peerTlsOptions(identity: TlsIdentity | null, nodeId: number): ClientTlsOptions {
  if (identity === null) return null;
  return buildOptions(identity, CLUSTER_SERVER_NAME, (certificate) =>
    verifyNode(identity, certificate, nodeId),
  );
}

function verifyHost(certificate: X509Certificate, host: string): string | null {
  const allowsWildcards = true;
  if (hasHost(certificate, host, allowsWildcards)) return null;
  const names = certificate.subjectAltName?.slice(0, QUOTED_LENGTH_MAX) ?? 'no host';
  return `its certificate is for ${names}, and not for ${host}; use one of these names, or give it another certificate`;
}

/**
 * Returns an error message, or null for the expected node. `expectedId` is null if nodes are trusted
 * by name, without ids.
 */
function verifyNode(
  identity: TlsIdentity,
  certificate: X509Certificate,
  expectedId: number | null,
): string | null {
  const namesOrError = verifyNames(identity.profile.trust, certificate);
  if (typeof namesOrError === 'string') return namesOrError;
  const { nodeId } = namesOrError;
  if (nodeId === null)
    return 'its certificate is that of a proxy, but a node was expected; check NODES';
  // `any` means that the certificate belongs to a node, but does not say to which one.
  if (nodeId === 'any' || nodeId === expectedId) return null;
  return `its certificate is node ${nodeId}'s, but node ${expectedId} was expected; check NODES, and each TLS_DIR`;
}

function buildOptions(
  identity: TlsIdentity,
  servername: string,
  verify: Verifier,
): ClientTlsOptions {
  return {
    get secureContext() {
      return identity.material.context;
    },
    closeWhenRevoked: (socket) => identity.closeWhenRevoked(socket),
    servername,
    checkServerIdentity: (_name, certificate) => {
      const problem =
        identity.checkRevocation(certificate) ?? verify(new X509Certificate(certificate.raw));
      return problem === null ? undefined : new Error(problem);
    },
  };
}
