/**
 * The settings with which an operator gives nodes and proxies their own certificates, instead of those of `relevo certs`. The
 * names follow etcd's flags. runtime/tls/trust.ts decides who may connect with which certificate.
 */
import { translateCipherSuites, TLS_VERSIONS } from '../../tls/index.js';
import { isHost } from '../../text/addresses.js';
import * as parsers from '../parsers.js';
import { optionalSetting, setting, type Parser } from '../setting.js';

const commonNames: Parser<readonly string[]> = {
  unit: 'names, separated by commas',
  expected: 'expected names, separated by commas',
  parse: (text) => parsers.parseList(text, (name) => name !== ''),
};

const hostnames: Parser<readonly string[]> = {
  unit: 'host names or IP addresses, separated by commas',
  expected: parsers.hosts.expected,
  parse: (text) => parsers.parseList(text, (name) => isHost(name.replace(/^\*\./, ''))),
};

const fileSetting = (name: string, defaultText: string, description: string) =>
  optionalSetting(name, { default: defaultText, description, parser: parsers.path });

export const CLIENT_PORT_FILES = {
  certFile: fileSetting(
    'CERT_FILE',
    'server.pem or tls.crt in TLS_DIR',
    'The certificate that this process presents to clients, followed by its intermediates, as a PEM file. With it, clients must use TLS.',
  ),
  keyFile: fileSetting(
    'KEY_FILE',
    'the key in CERT_FILE, or in TLS_DIR',
    'The private key of CERT_FILE.',
  ),
  trustedCaFile: fileSetting(
    'TRUSTED_CA_FILE',
    'client-ca.pem or ca.crt in TLS_DIR',
    'The authorities that sign the certificates of clients. With it, each client needs a certificate, as in etcd.',
  ),
  clientCrlFile: fileSetting(
    'CLIENT_CRL_FILE',
    'none',
    'A list of revoked certificates of clients, in PEM or DER.',
  ),
} as const;

export const PEER_FILES = {
  peerCertFile: fileSetting(
    'PEER_CERT_FILE',
    'the files in TLS_DIR',
    'The certificate that this node or proxy presents to other nodes and proxies, followed by its intermediates. With it, ' +
      'the connections among them use TLS.',
  ),
  peerKeyFile: fileSetting(
    'PEER_KEY_FILE',
    'the key in PEER_CERT_FILE, or in TLS_DIR',
    'The private key of PEER_CERT_FILE.',
  ),
  peerClientCertFile: fileSetting(
    'PEER_CLIENT_CERT_FILE',
    'PEER_CERT_FILE',
    'The certificate for outgoing connections, if PEER_CERT_FILE is only for servers.',
  ),
  peerClientKeyFile: fileSetting(
    'PEER_CLIENT_KEY_FILE',
    'the key in PEER_CLIENT_CERT_FILE',
    'The private key of PEER_CLIENT_CERT_FILE.',
  ),
  peerTrustedCaFile: fileSetting(
    'PEER_TRUSTED_CA_FILE',
    'the files in TLS_DIR',
    'The authorities that sign the certificates of nodes and proxies. If they are separate from TRUSTED_CA_FILE, a node ' +
      'trusts each of their certificates. Otherwise you must list the names of the nodes and proxies.',
  ),
  peerCrlFile: fileSetting(
    'PEER_CRL_FILE',
    'none',
    'A list of revoked certificates of nodes and proxies, in PEM or DER.',
  ),
} as const;

/** The names in certificates that identify nodes and proxies. */
export const PEER_NAMES = {
  peerCommonNames: optionalSetting('PEER_CERT_ALLOWED_CN', {
    default: 'none',
    description:
      'The common names of the certificates that are trusted as a node or as a proxy. They can change all data, so ' +
      'no client may have such a name.',
    parser: commonNames,
  }),
  peerHostnames: optionalSetting('PEER_CERT_ALLOWED_HOSTNAME', {
    default: 'none',
    description:
      'Like PEER_CERT_ALLOWED_CN, but for subject alternative names. The names must match exactly: to ' +
      'trust a wildcard certificate, list its name, such as *.nodes.example.org.',
    parser: hostnames,
  }),
  proxyCommonNames: optionalSetting('PROXY_CERT_ALLOWED_CN', {
    default: 'none',
    description:
      'Further common names that are trusted only as a proxy. A proxy can act as any user, but not as a node.',
    parser: commonNames,
  }),
  proxyHostnames: optionalSetting('PROXY_CERT_ALLOWED_HOSTNAME', {
    default: 'none',
    description: 'Like PROXY_CERT_ALLOWED_CN, but for subject alternative names.',
    parser: hostnames,
  }),
} as const;

export const TLS_SETTINGS = {
  ...CLIENT_PORT_FILES,
  clientCertAuth: optionalSetting<boolean | 'optional'>('CLIENT_CERT_AUTH', {
    default: 'true with the authority in TLS_DIR, otherwise false',
    description:
      'With true, each client needs a certificate, which logs it in as the user in its common name. ' +
      'With optional, clients without a certificate are accepted too. With false, a certificate does ' +
      'not log a client in, and clients need one only if TRUSTED_CA_FILE is set.',
    parser: {
      unit: 'true, false or optional',
      expected: 'expected true, false or optional',
      parse: (text) => (text === 'optional' ? text : parsers.boolean.parse(text)),
    },
  }),
  clientHostnames: optionalSetting('CLIENT_CERT_ALLOWED_HOSTNAME', {
    default: 'any name',
    description: 'The certificate of a client must be valid for one of these names.',
    parser: hostnames,
  }),
  ...PEER_FILES,
  ...PEER_NAMES,
  tlsMinVersion: setting('TLS_MIN_VERSION', {
    default: 'TLS1.2',
    description: 'The oldest version of TLS that this process accepts.',
    parser: parsers.choice(TLS_VERSIONS),
  }),
  cipherSuites: optionalSetting<readonly string[]>('CIPHER_SUITES', {
    default: 'those with ECDHE and AES or ChaCha20',
    description: 'The cipher suites for TLS 1.2. Those of TLS 1.3 are always allowed.',
    parser: {
      unit: 'names, separated by commas',
      expected: 'expected names such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, separated by commas',
      parse: (text) => translateCipherSuites(text.split(',').map((name) => name.trim())),
    },
  }),
} as const;
