/**
 * Checks the settings for TLS of a node or proxy. Connections to other machines need TLS, unless PLAINTEXT allows them.
 * A setting that would have no effect is an error, because the operator would wrongly believe that it
 * protects the cluster.
 */
import { hasClusterTls, checkPlaintextHosts } from '../tls/index.js';
import type { NodeAddress } from './node-list.js';
import { resolvePath } from './parsers.js';
import type { SettingsReader } from './reader.js';
import type { Setting, ValuesOf } from './setting.js';
import { SECURITY_SETTINGS } from './settings/shared.js';
import { CLIENT_PORT_FILES, PEER_FILES, PEER_NAMES, TLS_SETTINGS } from './settings/tls.js';

const SETTINGS = { ...SECURITY_SETTINGS, ...TLS_SETTINGS };
type Values = ValuesOf<typeof SETTINGS>;
type Key = keyof Values;
/** The setting for the address on which the process listens, and its value. */
type ListenAddress = readonly [Setting<unknown>, string | null];

const keysOf = <Table extends object>(table: Table) => Object.keys(table) as (keyof Table)[];
const PATHS = ['tlsDirectory', ...keysOf(CLIENT_PORT_FILES), ...keysOf(PEER_FILES)] as const;

/** Returns the TLS settings that are paths, as absolute paths. Relative ones start in `directory`. */
export function resolveTlsPaths(
  values: Values,
  directory: string,
): Pick<Values, (typeof PATHS)[number]> {
  const paths = PATHS.map((key) => [key, resolvePath(values[key], directory)]);
  return Object.fromEntries(paths) as Pick<Values, (typeof PATHS)[number]>;
}

/** Checks the TLS settings of a node. It adds errors to `reader`, and returns warnings for the log. */
export function checkNodeTls(
  reader: SettingsReader,
  values: Values,
  listenAddress: ListenAddress,
  nodes: readonly NodeAddress[],
): string[] {
  const hasTls = hasClusterTls(values);
  const plaintextAddress = hasTls ? null : listenAddress;
  checkPlaintext(reader, values, plaintextAddress, nodes, 'PEER_CERT_FILE');
  // With TLS among the nodes, TRUSTED_CA_FILE needs no CERT_FILE: it shows that clients and peers have separate CAs.
  checkDependencies(reader, values, hasTls ? [] : ['trustedCaFile']);
  if (hasTls || values.certFile === null) return [];
  reader.check([SETTINGS.certFile, SETTINGS.plaintext], () =>
    values.plaintext === 'all'
      ? null
      : 'a node with TLS also needs PEER_CERT_FILE, PEER_KEY_FILE and PEER_TRUSTED_CA_FILE. If only the proxies use TLS, ' +
        'and nobody else can reach the nodes, set PLAINTEXT=all',
  );
  return ['CERT_FILE is for the proxies; this node uses no TLS, because PEER_CERT_FILE is not set'];
}

/** Does the same as `checkNodeTls` for a proxy. `nodes` is empty if the proxy is in front of etcd. */
export function checkProxyTls(
  reader: SettingsReader,
  values: Values,
  listenAddress: ListenAddress,
  nodes: readonly NodeAddress[],
): string[] {
  const hasTls = values.tlsDirectory !== null || values.certFile !== null;
  const plaintextAddress = hasTls ? null : listenAddress;
  checkPlaintext(reader, values, plaintextAddress, nodes, 'CERT_FILE');
  checkDependencies(reader, values, ['trustedCaFile']);
  const logsInByCertificate =
    values.clientCertAuth === true || values.clientCertAuth === 'optional';
  if (!logsInByCertificate || (nodes.length > 0 && hasClusterTls(values))) return [];
  const reason =
    nodes.length === 0
      ? 'etcd sees only the certificate of the proxy'
      : 'nodes trust only a proxy with a certificate (PEER_CERT_FILE)';
  return [
    `a certificate does not log a client in, because ${reason}; clients must log in with a password`,
  ];
}

/**
 * Reports unencrypted connections to or from other machines. It reports only one problem, because one remedy
 * solves all. The outgoing connections come first: an error about the listen address names a variable such as HOST,
 * which the user may have set for another program. `listenAddress` is null if that port has TLS.
 * The error suggests `certificateSetting` for it.
 */
function checkPlaintext(
  reader: SettingsReader,
  values: Values,
  listenAddress: ListenAddress | null,
  nodes: readonly NodeAddress[],
  certificateSetting: string,
): void {
  const { plaintext, tlsDirectory } = SETTINGS;
  const hosts = hasClusterTls(values) ? [] : nodes.map((node) => node.host);
  const outgoingProblem = checkPlaintextHosts(hosts, values.plaintext, 'PEER_CERT_FILE');
  if (outgoingProblem !== null) reader.check([plaintext, tlsDirectory], () => outgoingProblem);
  else if (listenAddress !== null) {
    const [setting, host] = listenAddress;
    reader.check([setting, plaintext, tlsDirectory], () =>
      host === null ? null : checkPlaintextHosts([host], values.plaintext, certificateSetting),
    );
  }
}

/**
 * Reports settings that have no effect without another one. `alsoNeedCertificate` lists further ones
 * that need CERT_FILE.
 */
function checkDependencies(
  reader: SettingsReader,
  values: Values,
  alsoNeedCertificate: readonly Key[],
): void {
  const isSet = (key: Key): boolean => values[key] !== null && values[key] !== false;
  const requireOneOf = (keys: readonly Key[], prerequisites: readonly Key[]): void => {
    if (prerequisites.some(isSet)) return;
    const others = prerequisites.map((other) => SETTINGS[other]);
    const names = others.map(({ name }) => name).join(' or ');
    for (const key of keys.filter(isSet)) {
      reader.check(
        [SETTINGS[key], ...others],
        () => `it has no effect without ${names}; set that too`,
      );
    }
  };
  const clientChecks: Key[] = ['clientCertAuth', 'clientHostnames', 'clientCrlFile'];
  requireOneOf(['keyFile', ...clientChecks, ...alsoNeedCertificate], ['certFile', 'tlsDirectory']);
  // Checking clients requires an explicit CA. Unlike etcd, Relevo does not fall back to the public CAs.
  // With CLIENT_CERT_AUTH=false, the CA in the TLS directory is not used for clients (../tls/profiles.ts).
  requireOneOf(
    clientChecks,
    values.clientCertAuth === false ? ['trustedCaFile'] : ['trustedCaFile', 'tlsDirectory'],
  );
  requireOneOf([...keysOf(PEER_FILES), ...keysOf(PEER_NAMES)], ['peerCertFile', 'tlsDirectory']);
  requireOneOf(['peerClientKeyFile'], ['peerClientCertFile']);
  requireOneOf(['proxyCommonNames', 'proxyHostnames'], ['peerCommonNames', 'peerHostnames']);
}
