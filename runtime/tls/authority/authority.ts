/**
 * A certificate authority (CA) that creates keys and signs certificates (ECDSA on P-256, in PEM). `relevo certs` uses
 * it through `CertificateDirectory`, so that users need no OpenSSL. Node.js itself can only read certificates.
 */
import 'reflect-metadata';
import { createPrivateKey, KeyObject, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';

export interface KeyAndCertificate {
  readonly certificate: string;
  readonly key: string;
}

export interface Subject {
  /** The common name. In a client's certificate this name can be the name of a user. */
  readonly name: string;
  /** The organisational unit, if any. */
  readonly unit?: string;
  /** Host names and IP addresses of the server; empty for a process that only connects to others. */
  readonly hosts: readonly string[];
  /** URIs in the subject's alternative names, such as `relevo:node:ID`. */
  readonly uris: readonly string[];
  /** The extended key usages: a server, a client, or both. */
  readonly purposes: readonly ('server' | 'client')[];
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;
/** Certificates are valid from a little earlier, for hosts whose clocks are slow. */
const BACKDATED_MS = 5 * 60_000;
const CRITICAL = true;
const EXTRACTABLE = true;
export const DAY_MS = 86_400_000;

x509.cryptoProvider.set(webcrypto);

export class Authority {
  /** The CA's certificate and key, to be stored. Keep the key secret: it can sign any certificate. */
  readonly keyAndCertificate: KeyAndCertificate;
  readonly #certificate: x509.X509Certificate;
  readonly #privateKey: webcrypto.CryptoKey;

  private constructor(certificate: x509.X509Certificate, privateKey: webcrypto.CryptoKey) {
    this.keyAndCertificate = toPem(certificate, privateKey);
    this.#certificate = certificate;
    this.#privateKey = privateKey;
  }

  /** Creates a self-signed CA that is valid for `days` from `now` (ms since 1970). This CA cannot sign further CAs. */
  static async create(name: string, days: number, now = Date.now()): Promise<Authority> {
    const keys = await generateKeys();
    const certificate = await x509.X509CertificateGenerator.createSelfSigned({
      serialNumber: randomSerialNumber(),
      name: [{ CN: [name] }],
      ...validity(days, now),
      keys,
      signingAlgorithm: ALGORITHM,
      extensions: [
        new x509.BasicConstraintsExtension(/* ca */ true, /* pathLength */ 0, CRITICAL),
        new x509.KeyUsagesExtension(
          x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign,
          CRITICAL,
        ),
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ],
    });
    return new Authority(certificate, keys.privateKey);
  }

  /** Loads a CA from the value of `keyAndCertificate`. Throws if the certificate or key is invalid. */
  static async load({ certificate, key }: KeyAndCertificate): Promise<Authority> {
    const der = createPrivateKey(key).export({ type: 'pkcs8', format: 'der' });
    const privateKey = await webcrypto.subtle.importKey('pkcs8', der, ALGORITHM, EXTRACTABLE, [
      'sign',
    ]);
    return new Authority(new x509.X509Certificate(certificate), privateKey);
  }

  /** Creates a key and a certificate for `subject`, valid for `days` from now. */
  async sign(subject: Subject, days: number, now = Date.now()): Promise<KeyAndCertificate> {
    const keys = await generateKeys();
    const certificate = await x509.X509CertificateGenerator.create({
      serialNumber: randomSerialNumber(),
      subject: [
        ...(subject.unit === undefined ? [] : [{ OU: [subject.unit] }]),
        { CN: [subject.name] },
      ],
      issuer: this.#certificate.subjectName,
      ...validity(days, now),
      publicKey: keys.publicKey,
      signingKey: this.#privateKey,
      signingAlgorithm: ALGORITHM,
      extensions: await buildExtensions(subject, keys.publicKey, this.#certificate),
    });
    return toPem(certificate, keys.privateKey);
  }
}

async function buildExtensions(
  { hosts, uris, purposes }: Subject,
  publicKey: webcrypto.CryptoKey,
  authority: x509.X509Certificate,
): Promise<x509.Extension[]> {
  const names: x509.JsonGeneralNames = [
    ...hosts.map((host) => ({ type: isIP(host) === 0 ? 'dns' : 'ip', value: host }) as const),
    ...uris.map((uri) => ({ type: 'url', value: uri }) as const),
  ];
  const usages = purposes.map((purpose) =>
    purpose === 'server' ? x509.ExtendedKeyUsage.serverAuth : x509.ExtendedKeyUsage.clientAuth,
  );
  return [
    new x509.BasicConstraintsExtension(/* ca */ false, /* pathLength */ undefined, CRITICAL),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, CRITICAL),
    new x509.ExtendedKeyUsageExtension(usages, /* critical */ false),
    ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
    await x509.SubjectKeyIdentifierExtension.create(publicKey),
    await x509.AuthorityKeyIdentifierExtension.create(authority),
  ];
}

function validity(days: number, now: number): { notBefore: Date; notAfter: Date } {
  const notAfter = new Date(now + days * DAY_MS);
  return { notBefore: new Date(now - BACKDATED_MS), notAfter };
}

/**
 * Returns 127 random bits in hexadecimal. The top bit is cleared, because a serial number must be positive
 * (RFC 5280, 4.1.2.2).
 */
function randomSerialNumber(): string {
  const bytes = randomBytes(16);
  bytes[0] = (bytes[0] ?? 0) & 0x7f;
  return bytes.toString('hex');
}

async function generateKeys(): Promise<webcrypto.CryptoKeyPair> {
  return await webcrypto.subtle.generateKey(ALGORITHM, EXTRACTABLE, ['sign', 'verify']);
}

function toPem(certificate: x509.X509Certificate, key: webcrypto.CryptoKey): KeyAndCertificate {
  return {
    certificate: `${certificate.toString('pem')}\n`,
    key: KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }).toString(),
  };
}
