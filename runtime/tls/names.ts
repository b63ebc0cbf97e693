/**
 * Reads the names in a certificate, by which trust.ts identifies its owner. `relevo certs` gives
 * nodes (`relevo:node:ID`) and proxies (`relevo:proxy`) a service URI as a subject alternative name.
 * Other certificates have a common name and host names.
 */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { toMaker, type Maker, type Validity } from '#core/diagnostics/certificate-expiry.js';

const NODE_URI = /^URI:relevo:node:(\d{1,10})$/;
export const PROXY_URI = 'relevo:proxy';

export function nodeUri(nodeId: number): string {
  return `relevo:node:${nodeId}`;
}

/** Returns the node id in a `subjectAltName` as Node prints it; null if that text contains no id or several ids. */
export function parseNodeId(subjectAltName: string | undefined): number | null {
  const ids = splitAltNames(subjectAltName).flatMap((name) => NODE_URI.exec(name)?.[1] ?? []);
  return ids.length === 1 ? Number(ids[0]) : null;
}

/**
 * Returns no names if any name has special characters. Node quotes such a name, and it could be mistaken for several
 * names.
 */
function splitAltNames(subjectAltName = ''): string[] {
  return subjectAltName.includes('"') ? [] : subjectAltName.split(', ');
}

/** Returns whether the certificate has the URI of a node or of a proxy. */
export function hasServiceUri({ subjectAltName }: X509Certificate): boolean {
  return (
    parseNodeId(subjectAltName) !== null ||
    splitAltNames(subjectAltName).includes(`URI:${PROXY_URI}`)
  );
}

/**
 * Returns the common name, or '' unless there is exactly one. If there are several common names, the authority may have
 * verified only one of them.
 */
export function readCommonName(certificate: X509Certificate): string {
  const subject = certificate.toLegacyObject().subject as { CN?: unknown } | undefined;
  return typeof subject?.CN === 'string' ? subject.CN : '';
}

/**
 * Returns whether a host name or an IP address is among the subject alternative names.
 * As in etcd, the common name does not count. If `wildcards` is false, `*.example.org` matches only the same text.
 */
export function hasHost(certificate: X509Certificate, host: string, wildcards: boolean): boolean {
  // Certificates do not have the zone of an IPv6 address, such as `%eth0`.
  if (isIP(host) !== 0) return certificate.checkIP(host.replace(/%.*/, '')) !== undefined;
  const options = { subject: 'never', wildcards, partialWildcards: false } as const;
  return certificate.checkHost(host.replace(/\.$/, ''), options) !== undefined;
}

/** Our certificates name their maker as the organisational unit. So each host knows how to renew, without a setting. */
export const makerUnit = (maker: Maker): string => `relevo ${maker}`;

/** Returns when a certificate is valid, and what made it. */
export function readValidity(certificate: X509Certificate): Validity {
  const [, name = ''] = /^OU=relevo (\w+)$/m.exec(certificate.subject) ?? [];
  const { validFrom, validTo } = certificate;
  return { startsAt: Date.parse(validFrom), expiresAt: Date.parse(validTo), maker: toMaker(name) };
}
