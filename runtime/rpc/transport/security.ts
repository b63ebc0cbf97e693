/** TLS for the calling side: the certificate to present, and the check of the other side's certificate. */
import { nodeOf, type TlsIdentity } from '../../tls/index.js';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';

/** Options of `tls.connect`; null: a plaintext connection. */
export type Security = {
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
  /** The name to send. It must not be an IP address (RFC 6066). */
  readonly servername: string;
  readonly checkServerIdentity: (name: string, shown: PeerCertificate) => Error | undefined;
} | null;

type CertificateVerifier = (certificate: PeerCertificate) => Error | undefined;

/**
 * For one connection to `address` (`host:port`); `identity` null: plaintext. The other side must present a certificate
 * of the same authority, for the host name or IP address that is dialled.
 */
export function dialSecurity(identity: TlsIdentity | null, address: string): Security {
  const host = address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
  return securityOf(identity, (certificate) => checkServerIdentity(host, certificate));
}

/** For a connection to a peer. Its certificate must contain the node id; the address does not matter. */
export function peerSecurity(identity: TlsIdentity | null, nodeId: number): Security {
  return securityOf(identity, ({ subjectaltname }) => {
    const found = nodeOf(subjectaltname);
    if (found === nodeId) return undefined;
    const whose = found === null ? 'of no node' : `node ${found}'s`;
    return new Error(
      `its certificate is ${whose}, and node ${nodeId} is called; check NODES, and each TLS_DIR`,
    );
  });
}

function securityOf(identity: TlsIdentity | null, judge: CertificateVerifier): Security {
  if (identity === null) return null;
  const { authority, key, certificate } = identity.material;
  return {
    ca: Buffer.from(authority),
    cert: Buffer.from(certificate),
    key: Buffer.from(key),
    servername: 'relevo.invalid',
    checkServerIdentity: (_name, shown) => judge(shown),
  };
}
