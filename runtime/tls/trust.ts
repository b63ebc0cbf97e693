/** Decides who the other side is, after OpenSSL has checked the chain of its certificate. See README.md. */
import type { X509Certificate } from 'node:crypto';
import { titleOf } from './chains.js';
import { commonNameOf, hasHost, isMarked, nodeOf } from './names.js';

export interface NameList {
  readonly commonNames: readonly string[];
  /** Host names and IP addresses. */
  readonly hostnames: readonly string[];
}

/** A port for clients. It never takes a caller for a node or a proxy. */
export interface ClientTrust {
  readonly kind: 'clients';
  /** `none`: the port does not ask for a certificate. */
  readonly certificates: 'required' | 'optional' | 'none';
  /** The common name is the name of a user. */
  readonly namesUser: boolean;
  /** A certificate must be valid for one of them. Empty: any certificate. */
  readonly hostnames: readonly string[];
}

/** Connections within the cluster. They accept only nodes and proxies. */
export type ClusterTrust =
  /** Certificates with the URIs of `relevo certs`. */
  | { readonly kind: 'marks' }
  | { readonly kind: 'names'; readonly nodes: NameList; readonly proxies: NameList }
  /** Each certificate of the authority. */
  | { readonly kind: 'authority' };

/** `servers`: a client, which checks only that the certificate is valid for the host that it dials. */
export type Trust = ClientTrust | ClusterTrust | { readonly kind: 'servers' };

/** What a connection with TLS proves about the other side. */
export interface CertificateNames {
  /** Null: it is no node. `any`: it is a node, and its certificate has no id. */
  readonly nodeId: number | 'any' | null;
  /** It is a node or proxy, which passes on the calls of others. */
  readonly isService: boolean;
  /** The name of a user; empty: none. */
  readonly name: string;
}

export const ANONYMOUS_CLIENT: CertificateNames = { nodeId: null, isService: false, name: '' };

/** Returns the reason as a text if the certificate is refused. */
export function judge(trust: Trust, certificate: X509Certificate): CertificateNames | string {
  switch (trust.kind) {
    case 'servers':
      return ANONYMOUS_CLIENT;
    case 'clients':
      return clientOf(trust, certificate);
    case 'authority':
      return service('any');
    case 'marks':
      if (isMarked(certificate)) return service(nodeOf(certificate.subjectAltName));
      return `the certificate ${titleOf(certificate)} is not that of a proxy or node; make one with relevo certs DIR --proxies NAME@HOST`;
    case 'names':
      if (isListed(trust.nodes, certificate)) return service('any');
      if (isListed(trust.proxies, certificate)) return service(null);
      return (
        `the certificate ${titleOf(certificate)} is not that of a proxy or node; if it is, add its name to ` +
        'PEER_CERT_ALLOWED_CN or PEER_CERT_ALLOWED_HOSTNAME (for a proxy: PROXY_CERT_ALLOWED_...)'
      );
  }
}

function service(nodeId: CertificateNames['nodeId']): CertificateNames {
  return { nodeId, isService: true, name: '' };
}

function clientOf(
  { hostnames, namesUser }: ClientTrust,
  certificate: X509Certificate,
): CertificateNames | string {
  if (hostnames.length > 0 && !hostnames.some((host) => hasHost(certificate, host, true))) {
    return `the certificate ${titleOf(certificate)} has no name that is in CLIENT_CERT_ALLOWED_HOSTNAME`;
  }
  return { nodeId: null, isService: false, name: namesUser ? commonNameOf(certificate) : '' };
}

/** Only equal names count. Else a client's certificate for `*.example.org` would make it the node `ada.example.org`. */
function isListed({ commonNames, hostnames }: NameList, certificate: X509Certificate): boolean {
  return (
    commonNames.includes(commonNameOf(certificate)) ||
    hostnames.some((host) => hasHost(certificate, host, false))
  );
}
