/**
 * Examines certificate chains when the files of a process are loaded. Above all, it proves that the CAs of the peers
 * are separate from those of the clients. Without that proof, a client could use its certificate to act as a node.
 */
import type { X509Certificate } from 'node:crypto';
import type { Validity } from '#core/diagnostics/certificate-expiry.js';
import { readValidity } from './names.js';

type Certificates = readonly X509Certificate[];

/** The extended key usages (RFC 5280, 4.2.1.12). */
export const USAGE = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const;
export type Usage = keyof typeof USAGE;

/** The same identifiers in DER. */
const USAGE_DER = { server: '06082b06010505070301', client: '06082b06010505070302' } as const;
const SEQUENCE = 0x30;
const SUBJECT_LENGTH_MAX = 120;

/**
 * Returns whether the certificate may be used in this role. A certificate without extended key usages may
 * be used in all roles.
 */
export function allowsUsage(certificate: X509Certificate, usage: Usage): boolean {
  const usages = certificate.keyUsage as readonly string[] | undefined;
  return usages?.includes(USAGE[usage]) ?? true;
}

export function hasSigned(authority: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.issuer === authority.subject && certificate.verify(authority.publicKey);
}

export const isRoot = (certificate: X509Certificate): boolean =>
  hasSigned(certificate, certificate);

/**
 * Formats a CA as PEM for OpenSSL. etcd trusts each certificate in the file of CAs. OpenSSL trusts an intermediate
 * without its root only if trust settings follow the certificate, as `openssl x509 -addtrust` writes them.
 */
export function formatTrustAnchor(authority: X509Certificate): string {
  const usages = (['server', 'client'] as const).filter((usage) => allowsUsage(authority, usage));
  if (isRoot(authority) || usages.length === 0) return authority.toString();
  const list = Buffer.from(usages.map((usage) => USAGE_DER[usage]).join(''), 'hex');
  // The trust settings are a sequence that contains the sequence of usages. Each sequence has a tag and a length byte.
  const head = Buffer.from([SEQUENCE, list.length + 2, SEQUENCE, list.length]);
  const text = Buffer.concat([authority.raw, head, list]).toString('base64');
  const lines = text.match(/.{1,64}/g)?.join('\n') ?? '';
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}\n-----END TRUSTED CERTIFICATE-----\n`;
}

/** Returns the certificate, and all its direct and indirect issuers among `known`. */
function collectChain(certificate: X509Certificate, known: Certificates): X509Certificate[] {
  const chain = new Set([certificate]);
  // The loop also visits the issuers that it adds.
  for (const issued of chain) {
    for (const each of known) if (hasSigned(each, issued)) chain.add(each);
  }
  return [...chain];
}

/**
 * Returns the validity that ends first, of the certificate and its issuers among `known`. A bundle may still have the
 * old certificate of a renewed CA, so only the last end of each CA counts.
 */
export function readChainValidity(certificate: X509Certificate, known: Certificates): Validity {
  const own = readValidity(certificate);
  const issuers = known.filter((each) => hasSigned(each, certificate));
  const [issuer] = issuers.sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo));
  if (issuer === undefined) return own;

  const others = known.filter((each) => !issuers.includes(each));
  const above = readChainValidity(issuer, others);
  return above.expiresAt < own.expiresAt ? { ...above, maker: 'chain' } : own;
}

/**
 * Returns whether the chain of `certificate` contains one of `authorities`. It compares keys, because a CA may have
 * several certificates. `known` has further intermediates.
 */
export function chainsTo(
  certificate: X509Certificate,
  authorities: Certificates,
  known: Certificates,
): boolean {
  return collectChain(certificate, [...authorities, ...known]).some(({ publicKey }) =>
    authorities.some((authority) => authority.publicKey.equals(publicKey)),
  );
}

/**
 * Returns why a client's certificate might also be valid for the CAs of the peers, or null if the files prove that this
 * is impossible. `known` has further intermediates.
 */
export function findOverlap(
  peerCas: Certificates,
  clientCas: Certificates,
  known: Certificates,
): string | null {
  const all = [...peerCas, ...clientCas, ...known];
  const shared =
    clientCas.find((clientCa) => chainsTo(clientCa, peerCas, all)) ??
    peerCas.find((peerCa) => chainsTo(peerCa, clientCas, all));
  if (shared !== undefined) return `both trust the certificates of ${formatSubject(shared)}`;
  const unproven = clientCas.find(
    (clientCa) => !peerCas.every((peerCa) => isProvablySeparate(clientCa, peerCa, all)),
  );
  if (unproven === undefined) return null;
  return `the files do not show the root of ${formatSubject(unproven)}, so an authority of the peers may be above it`;
}

/**
 * The peer CA could have issued the client CA through an intermediate that the files lack.
 * Returns true if that is impossible: the client CA's chain reaches a root, or an issuer of the peer CA.
 * The caller has already ruled out a known link.
 */
function isProvablySeparate(
  clientCa: X509Certificate,
  peerCa: X509Certificate,
  known: Certificates,
): boolean {
  const abovePeer = collectChain(peerCa, known).map(({ issuer }) => issuer);
  return collectChain(clientCa, known).some(
    (each) => isRoot(each) || (each.issuer !== peerCa.subject && abovePeer.includes(each.issuer)),
  );
}

/** Formats the subject for a message: on one line, in quotes, and cut if it is long. */
export function formatSubject(certificate: X509Certificate): string {
  // Despite its type, `subject` is undefined if the certificate's subject is empty.
  const subject = certificate.subject as string | undefined;
  return JSON.stringify((subject ?? '').replaceAll('\n', ', ').slice(0, SUBJECT_LENGTH_MAX));
}
