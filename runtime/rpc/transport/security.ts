/** TLS for the calling side: the certificate to present, and the check of the other side's certificate. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { DetailedPeerCertificate, PeerCertificate, SecureContext } from 'node:tls';
import { CLUSTER_SERVER_NAME, hasHost, verifyNames, type TlsIdentity } from '../../tls/index.js';

/** Options of `tls.connect`; null: a plaintext connection. */
export type Security = {
  readonly secureContext: SecureContext;
  /** The name to send. It must not be an IP address (RFC 6066). */
  readonly servername: string;
  readonly checkServerIdentity: (name: string, shown: PeerCertificate) => Error | undefined;
} | null;

/** Returns why the certificate is refused, or null. OpenSSL has checked its chain. */
type Verifier = (certificate: X509Certificate) => string | null;

/**
 * For one connection to a port for clients at `address` (`host:port`); `identity` null: plaintext. If the names of the
 * nodes are listed, the other side must have one of them. Otherwise its certificate must be for the host that is dialled.
 */
export function dialSecurity(identity: TlsIdentity | null, address: string): Security {
  if (identity === null) return null;
  const host = address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
  const { kind } = identity.profile.trust;
  const hostName = isIP(host) === 0 ? host : 'relevo.invalid';
  return securityOf(identity, kind === 'servers' ? hostName : CLUSTER_SERVER_NAME, (shown) =>
    kind === 'names' ? nodeProblem(identity, shown, null) : hostProblem(shown, host),
  );
}

/** For a connection to a peer. Its certificate must be that of a node; the address does not matter. */
export function peerSecurity(identity: TlsIdentity | null, nodeId: number): Security {
  if (identity === null) return null;
  return securityOf(identity, CLUSTER_SERVER_NAME, (shown) => nodeProblem(identity, shown, nodeId));
}

function hostProblem(shown: X509Certificate, host: string): string | null {
  if (hasHost(shown, host, true)) return null;
  const names = shown.subjectAltName?.slice(0, 200) ?? 'no host';
  return `its certificate is for ${names}, and not for ${host}; use one of these names, or give it another certificate`;
}

/** `wanted` null: any node. */
function nodeProblem(
  identity: TlsIdentity,
  shown: X509Certificate,
  wanted: number | null,
): string | null {
  const names = verifyNames(identity.profile.trust, shown);
  if (typeof names === 'string') return names;
  const { nodeId } = names;
  if (nodeId === null)
    return 'its certificate is that of a proxy, and a node is called; check NODES';
  if (nodeId === 'any' || nodeId === wanted) return null;
  return `its certificate is node ${nodeId}'s, and node ${wanted} is called; check NODES, and each TLS_DIR`;
}

function securityOf(identity: TlsIdentity, servername: string, verify: Verifier): Security {
  return {
    secureContext: identity.material.context,
    servername,
    checkServerIdentity: (_name, shown) => {
      const problem =
        identity.checkRevocation(chainOf(shown)) ?? verify(new X509Certificate(shown.raw));
      return problem === null ? undefined : new Error(problem);
    },
  };
}

/** Node links each certificate to its issuer, and a root to itself. */
function chainOf(shown: PeerCertificate): X509Certificate[] {
  const chain = new Set([shown]);
  for (const each of chain) {
    const { issuerCertificate } = each as Partial<DetailedPeerCertificate>;
    if (issuerCertificate !== undefined) chain.add(issuerCertificate);
  }
  return [...chain].map(({ raw }) => new X509Certificate(raw));
}
