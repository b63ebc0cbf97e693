/**
 * Turns TLS_MIN_VERSION and CIPHER_SUITES into options for Node's TLS. The settings have the names and the defaults of
 * etcd, which are those of Go, so an operator can copy their values.
 */
import { constants } from 'node:crypto';
import { getCiphers, type SecureContextOptions } from 'node:tls';

export const TLS_VERSIONS = ['TLS1.2', 'TLS1.3'] as const;

export interface Protocol {
  readonly tlsMinVersion: (typeof TLS_VERSIONS)[number];
  /** OpenSSL's names of the suites for TLS 1.2, or null for the default suites. */
  readonly cipherSuites: readonly string[] | null;
}

export const DEFAULT_PROTOCOL: Protocol = { tlsMinVersion: 'TLS1.2', cipherSuites: null };

/** As in Go, these suites are always allowed. */
const TLS_1_3_SUITES = [
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'TLS_AES_128_GCM_SHA256',
];
/** Go's default: only suites with forward secrecy. */
const DEFAULT_SUITES = ['ECDHE+AESGCM', 'ECDHE+CHACHA20', 'ECDHE+AES+SHA1'];
/**
 * Go still accepts these suites, but OpenSSL has removed them. They are ignored, so that a list for etcd stays valid.
 */
const REMOVED_SUITES = /^TLS_\w+_WITH_(RC4_128|3DES_EDE_CBC)_SHA$/;

/**
 * Translates IANA's names to OpenSSL's: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 becomes ECDHE-RSA-AES128-GCM-SHA256.
 * Returns null if a name is unknown.
 */
export function translateCipherSuites(names: readonly string[]): string[] | null {
  const suites = names
    .filter((name) => !TLS_1_3_SUITES.includes(name) && !REMOVED_SUITES.test(name))
    .map((name) =>
      name
        .replace(/^TLS_(RSA_)?|WITH_|CBC_|(?<=POLY1305)_SHA256/g, '')
        .replace('AES_', 'AES')
        .replaceAll('_', '-'),
    );
  const known = getCiphers();
  return suites.every((suite) => known.includes(suite.toLowerCase())) ? suites : null;
}

/** Returns the options that servers and clients pass to `createSecureContext`. */
export function protocolOptions({ tlsMinVersion, cipherSuites }: Protocol): SecureContextOptions {
  return {
    minVersion: tlsMinVersion === 'TLS1.3' ? 'TLSv1.3' : 'TLSv1.2',
    ciphers: [...TLS_1_3_SUITES, ...(cipherSuites ?? DEFAULT_SUITES)].join(':'),
    // Each connection has one full handshake. A resumed session would skip the check of the chain,
    // and Node reports such a session as authorized even without a certificate.
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
  };
}
