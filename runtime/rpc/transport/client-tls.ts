/**
 * Builds the TLS options of an outgoing connection: the certificate to present, and the check of the server's
 * certificate. Nodes, proxies and clients build them anew for each attempt, so a reloaded certificate applies to the next
 * connection.
 */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { DetailedPeerCertificate, PeerCertificate, SecureContext } from 'node:tls';
import { CLUSTER_SERVER_NAME, hasHost, verifyNames, type TlsIdentity } from '../../tls/index.js';

/** The options for `tls.connect`, or null for a plaintext connection. */
export type Security = {
  readonly secureContext: SecureContext;
  /** The server name to send (SNI). It must not be an IP address (RFC 6066). */
  readonly servername: string;
  readonly checkServerIdentity: (name: string, certificate: PeerCertificate) => Error | undefined;
} | null;

/** This is sent as the server name when the host is an IP address. */
const PLACEHOLDER_SERVER_NAME = 'relevo.invalid';
/** An error quotes at most this many characters of the names in a certificate. */
const QUOTED_LENGTH_MAX = 200;

/** Returns why the certificate is refused, or null. OpenSSL has checked its chain. */
type Verifier = (certificate: X509Certificate) => string | null;

/**
 * Returns the options for a connection to a client port at `address` (`host:port`), or null without an identity. If the
 * identity lists the names of the nodes, the server's certificate must have one of them. Otherwise it must be valid for
 * the dialled host.
 */
export function dialSecurity(identity: TlsIdentity | null, address: string): Security {
  if (identity === null) return null;
  const host = address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
  const { kind } = identity.profile.trust;
  const hostName = isIP(host) === 0 ? host : PLACEHOLDER_SERVER_NAME;
  return buildOptions(
    identity,
    kind === 'servers' ? hostName : CLUSTER_SERVER_NAME,
    (certificate) =>
      kind === 'names' ? verifyNode(identity, certificate, null) : verifyHost(certificate, host),
  );
}

/**
 * Returns the options for a connection to a peer port. The certificate must be valid for this node id, whatever the
 * address is.
 */
export function peerSecurity(identity: TlsIdentity | null, nodeId: number): Security {
  if (identity === null) return null;
  return buildOptions(identity, CLUSTER_SERVER_NAME, (certificate) =>
    verifyNode(identity, certificate, nodeId),
  );
}

function verifyHost(certificate: X509Certificate, host: string): string | null {
  if (hasHost(certificate, host, true)) return null;
  const names = certificate.subjectAltName?.slice(0, QUOTED_LENGTH_MAX) ?? 'no host';
  return `its certificate is for ${names}, and not for ${host}; use one of these names, or give it another certificate`;
}

/**
 * Returns why this is not the certificate of the expected node, or null. `expectedId` is null if the caller does not know
 * the id.
 */
function verifyNode(
  identity: TlsIdentity,
  certificate: X509Certificate,
  expectedId: number | null,
): string | null {
  const names = verifyNames(identity.profile.trust, certificate);
  if (typeof names === 'string') return names;
  const { nodeId } = names;
  if (nodeId === null)
    return 'its certificate is that of a proxy, but a node was expected; check NODES';
  if (nodeId === 'any' || nodeId === expectedId) return null;
  return `its certificate is node ${nodeId}'s, but node ${expectedId} was expected; check NODES, and each TLS_DIR`;
}

function buildOptions(identity: TlsIdentity, servername: string, verify: Verifier): Security {
  return {
    secureContext: identity.material.context,
    servername,
    checkServerIdentity: (_name, certificate) => {
      const problem =
        identity.checkRevocation(collectChain(certificate)) ??
        verify(new X509Certificate(certificate.raw));
      return problem === null ? undefined : new Error(problem);
    },
  };
}

/** Returns a certificate with all its issuers. Node links a root to itself, so a set is needed to end the loop. */
function collectChain(certificate: PeerCertificate): X509Certificate[] {
  const chain = new Set([certificate]);
  for (const link of chain) {
    const { issuerCertificate } = link as Partial<DetailedPeerCertificate>;
    if (issuerCertificate !== undefined) chain.add(issuerCertificate);
  }
  return [...chain].map(({ raw }) => new X509Certificate(raw));
}
