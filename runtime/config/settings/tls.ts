/**
 * The settings with which an operator gives nodes and proxies their own certificates, instead of those of
 * `relevo certs`. The names follow etcd's flags. runtime/tls/trust.ts decides who may connect with which certificate.
 */
import { translateCipherSuites, TLS_VERSIONS } from '../../tls/index.js';
import { isHost } from '../../text/addresses.js';
import * as parsers from '../parsers.js';
import { optionalSetting, setting, type Parser } from '../setting.js';

const commonNames: Parser<readonly string[]> = {
  expected: 'expected names, separated by commas',
  parse: (text) => parsers.parseList(text, (name) => name !== ''),
};

const hostnames: Parser<readonly string[]> = {
  expected: parsers.hosts.expected,
  parse: (text) => parsers.parseList(text, (name) => isHost(name.replace(/^\*\./, ''))),
};

const fileSetting = (name: string, defaultText: string, description: string) =>
  optionalSetting(name, { default: defaultText, description, parser: parsers.path });

export const CLIENT_PORT_FILES = {
  certFile: fileSetting(
    'CERT_FILE',
    'from TLS_DIR',
    'The certificate that this process presents to clients. They must then use TLS.',
  ),
  keyFile: fileSetting('KEY_FILE', 'in CERT_FILE or TLS_DIR', 'The private key of CERT_FILE.'),
  trustedCaFile: fileSetting(
    'TRUSTED_CA_FILE',
    'from TLS_DIR',
    'The CAs that sign the certificates of clients. Each client then needs a certificate.',
  ),
  clientCrlFile: fileSetting('CLIENT_CRL_FILE', 'none', 'The revoked certificates of clients.'),
} as const;

export const PEER_FILES = {
  peerCertFile: fileSetting(
    'PEER_CERT_FILE',
    'from TLS_DIR',
    'The certificate that this process presents to other nodes and proxies.',
  ),
  peerKeyFile: fileSetting(
    'PEER_KEY_FILE',
    'in PEER_CERT_FILE or TLS_DIR',
    'The private key of PEER_CERT_FILE.',
  ),
  peerClientCertFile: fileSetting(
    'PEER_CLIENT_CERT_FILE',
    'PEER_CERT_FILE',
    'The certificate for outgoing connections, if PEER_CERT_FILE is only for servers.',
  ),
  peerClientKeyFile: fileSetting(
    'PEER_CLIENT_KEY_FILE',
    'in PEER_CLIENT_CERT_FILE',
    'The private key of PEER_CLIENT_CERT_FILE.',
  ),
  peerTrustedCaFile: fileSetting(
    'PEER_TRUSTED_CA_FILE',
    'from TLS_DIR',
    'The CAs that sign the certificates of nodes and proxies. If they differ from TRUSTED_CA_FILE, each of ' +
      'their certificates is trusted. Otherwise, list the trusted names in PEER_CERT_ALLOWED_CN.',
  ),
  peerCrlFile: fileSetting(
    'PEER_CRL_FILE',
    'none',
    'The revoked certificates of nodes and proxies.',
  ),
} as const;

/** The names in certificates that identify nodes and proxies. */
export const PEER_NAMES = {
  peerCommonNames: optionalSetting('PEER_CERT_ALLOWED_CN', {
    default: 'none',
    description:
      'The common names that are trusted as a node or a proxy. Such a certificate can change all data, so never' +
      ' give one to a client.',
    parser: commonNames,
  }),
  peerHostnames: optionalSetting('PEER_CERT_ALLOWED_HOSTNAME', {
    default: 'none',
    description:
      'Like PEER_CERT_ALLOWED_CN, but for subject alternative names. They must match exactly, also wildcards.',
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
    default: 'true with the CA from TLS_DIR, otherwise false',
    description:
      '`true`: each client needs a certificate, whose common name is its user. `optional`: clients may also ' +
      'connect without one. `false`: a certificate does not log a client in.',
    parser: {
      expected: 'expected true, false or optional',
      parse: (text) =>
        text.toLowerCase() === 'optional' ? 'optional' : parsers.boolean.parse(text),
    },
  }),
  clientHostnames: optionalSetting('CLIENT_CERT_ALLOWED_HOSTNAME', {
    default: 'any name',
    description: "A client's certificate must be valid for one of these host names.",
    parser: hostnames,
  }),
  ...PEER_FILES,
  ...PEER_NAMES,
  tlsMinVersion: setting('TLS_MIN_VERSION', {
    default: 'TLS1.2',
    description: 'The oldest accepted version of TLS: `TLS1.2` or `TLS1.3`.',
    parser: parsers.choice(TLS_VERSIONS),
  }),
  cipherSuites: optionalSetting<readonly string[]>('CIPHER_SUITES', {
    default: 'ECDHE with AES or ChaCha20',
    description: 'The allowed cipher suites for TLS 1.2.',
    parser: {
      expected: 'expected names such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, separated by commas',
      parse: (text) =>
        translateCipherSuites(
          text
            .toUpperCase()
            .split(',')
            .map((name) => name.trim()),
        ),
    },
  }),
} as const;
