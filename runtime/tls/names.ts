/**
 * Whom a certificate names. URIs in the subject's alternative names mark the certificates of nodes (`relevo:node:ID`) and
 * of proxies (`relevo:proxy`). The common name of a client's certificate can be the name of a user.
 */
import type { X509Certificate } from 'node:crypto';

const NODE_URI = /^URI:relevo:node:(\d{1,10})$/;
export const PROXY_URI = 'relevo:proxy';

export interface CertificateNames {
  /** Null: the certificate is not that of a node. */
  readonly nodeId: number | null;
  /** It is that of a node or proxy, which passes on the calls of others. */
  readonly isService: boolean;
  /** The common name; empty if there are several. */
  readonly name: string;
}

export function nodeUri(nodeId: number): string {
  return `relevo:node:${nodeId}`;
}

/** Returns the node id in a `subjectAltName` as Node prints it; null if it contains none or several. */
export function nodeOf(subjectAltName: string | undefined): number | null {
  const ids = urisIn(subjectAltName).flatMap((name) => {
    const [, id] = NODE_URI.exec(name) ?? [];
    return id === undefined ? [] : [Number(id)];
  });
  const [only] = ids;
  return ids.length === 1 && only !== undefined ? only : null;
}

/** Empty if a name has special characters. Node quotes such a name, and it may look like several names. */
function urisIn(subjectAltName = ''): string[] {
  return subjectAltName.includes('"') ? [] : subjectAltName.split(', ');
}

export function certificateNames(certificate: X509Certificate): CertificateNames {
  const { subjectAltName } = certificate;
  const nodeId = nodeOf(subjectAltName);
  const isProxy = urisIn(subjectAltName).includes(`URI:${PROXY_URI}`);
  const name: unknown = certificate.toLegacyObject().subject.CN;
  return {
    nodeId,
    isService: nodeId !== null || isProxy,
    name: typeof name === 'string' ? name : '',
  };
}
