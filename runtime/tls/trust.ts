/** Decides who the other side is, after OpenSSL has checked the chain of its certificate. See README.md. */
import type { X509Certificate } from 'node:crypto';
import { formatSubject } from './chains.js';
import { readCommonName, hasHost, hasServiceUri, parseNodeId } from './names.js';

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
  readonly commonNameIsUser: boolean;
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
export function verifyNames(trust: Trust, certificate: X509Certificate): CertificateNames | string {
  switch (trust.kind) {
    case 'servers':
      return ANONYMOUS_CLIENT;
    case 'clients':
      return verifyClient(trust, certificate);
    case 'authority':
      return serviceNames('any');
    case 'marks':
      if (hasServiceUri(certificate)) return serviceNames(parseNodeId(certificate.subjectAltName));
      return `the certificate ${formatSubject(certificate)} is not that of a proxy or node; make one with relevo certs DIR --proxies NAME@HOST`;
    case 'names':
      if (isListed(trust.nodes, certificate)) return serviceNames('any');
      if (isListed(trust.proxies, certificate)) return serviceNames(null);
      return (
        `the certificate ${formatSubject(certificate)} is not that of a proxy or node; if it is, add its name to ` +
        'PEER_CERT_ALLOWED_CN or PEER_CERT_ALLOWED_HOSTNAME (for a proxy: PROXY_CERT_ALLOWED_...)'
      );
  }
}

function serviceNames(nodeId: CertificateNames['nodeId']): CertificateNames {
  return { nodeId, isService: true, name: '' };
}

function verifyClient(
  { hostnames, commonNameIsUser }: ClientTrust,
  certificate: X509Certificate,
): CertificateNames | string {
  if (hostnames.length > 0 && !hostnames.some((host) => hasHost(certificate, host, true))) {
    return `the certificate ${formatSubject(certificate)} has no name that is in CLIENT_CERT_ALLOWED_HOSTNAME`;
  }
  return {
    nodeId: null,
    isService: false,
    name: commonNameIsUser ? readCommonName(certificate) : '',
  };
}

/** Only equal names count. Else a client's certificate for `*.example.org` would make it the node `ada.example.org`. */
function isListed({ commonNames, hostnames }: NameList, certificate: X509Certificate): boolean {
  return (
    commonNames.includes(readCommonName(certificate)) ||
    hostnames.some((host) => hasHost(certificate, host, false))
  );
}
