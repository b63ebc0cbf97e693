/**
 * Decides whether the other side of a connection is a client, a proxy or a node, after OpenSSL has verified its
 * certificate chain. Proxies and nodes may act for any user, so a client must never pass as a proxy or a node.
 *
 * So there are two kinds of handshakes, each with its own authorities. A client's handshake has etcd's rules,
 * and never makes the caller a proxy or a node. The cluster's handshake accepts only nodes and proxies. It uses the
 * first of these rules that applies: listed names, the URIs of `relevo certs`, or an authority that is separate from
 * that of the clients (`chains.ts`). If none applies, a node does not start. A caller checks a node by the same rule.
 */
import type { X509Certificate } from 'node:crypto';
import { formatSubject } from './chains.js';
import { readCommonName, hasHost, hasServiceUri, parseNodeId } from './names.js';

export interface NameList {
  readonly commonNames: readonly string[];
  /** Host names and IP addresses. */
  readonly hostnames: readonly string[];
}

/** The rule for clients. It never identifies a caller as a node or a proxy. */
export interface ClientTrust {
  readonly kind: 'clients';
  /** With `none`, the port does not request a certificate. */
  readonly certificates: 'required' | 'optional' | 'none';
  /** Whether a certificate logs its client in as the user in its common name. */
  readonly commonNameIsUser: boolean;
  /** A certificate must be valid for one of these names, unless the list is empty. */
  readonly hostnames: readonly string[];
}

/** The rules for connections within the cluster. They accept only nodes and proxies. */
export type ClusterTrust =
  /**
   * Accepts certificates with a service URI, such as `relevo:node:1`, which `relevo certs` gives to nodes and proxies.
   */
  | { readonly kind: 'uris' }
  /** Accepts certificates with a listed name. */
  | { readonly kind: 'names'; readonly nodes: NameList; readonly proxies: NameList }
  /** Accepts every certificate of the peers' CA. */
  | { readonly kind: 'authority' };

/** A client has the rule `servers`: it checks only that the certificate is valid for the host that it dials. */
export type Trust = ClientTrust | ClusterTrust | { readonly kind: 'servers' };

/** What a connection with TLS proves about the other side. */
export interface CertificateNames {
  /** The id of the node, `any` for a node whose certificate has no id, or null if the other side is not a node. */
  readonly nodeId: number | 'any' | null;
  /** Whether the other side is a node or a proxy, which may forward the calls of users. */
  readonly isService: boolean;
  /** The user that the certificate logs in, or an empty text. */
  readonly name: string;
}

export const ANONYMOUS_CLIENT: CertificateNames = { nodeId: null, isService: false, name: '' };

/**
 * Applies a rule to a certificate. Returns the identity that it proves, or an error message if the certificate is
 * refused.
 */
export function verifyNames(trust: Trust, certificate: X509Certificate): CertificateNames | string {
  switch (trust.kind) {
    case 'servers':
      return ANONYMOUS_CLIENT;
    case 'clients':
      return verifyClient(trust, certificate);
    case 'authority':
      return serviceNames('any');
    case 'uris':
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
  if (
    hostnames.length > 0 &&
    !hostnames.some((host) => hasHost(certificate, host, /* allowsWildcards */ true))
  ) {
    return `the certificate ${formatSubject(certificate)} has no name that is in CLIENT_CERT_ALLOWED_HOSTNAME`;
  }
  return { ...ANONYMOUS_CLIENT, name: commonNameIsUser ? readCommonName(certificate) : '' };
}

/**
 * Names must match exactly. Otherwise a client's certificate for `*.example.org` would pass as
 * the node `ada.example.org`.
 */
function isListed({ commonNames, hostnames }: NameList, certificate: X509Certificate): boolean {
  return (
    commonNames.includes(readCommonName(certificate)) ||
    hostnames.some((host) => hasHost(certificate, host, /* allowsWildcards */ false))
  );
}
