/**
 * Checks the settings for TLS of a node or proxy. Connections to other machines need TLS, unless PLAINTEXT allows them. A
 * setting that would have no effect is an error, because the operator relies on it.
 */
import { resolve } from 'node:path';
import { hasClusterTls, checkPlaintextHosts } from '../tls/index.js';
import type { NodeAddress } from './node-list.js';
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

/** The settings that are paths, made absolute. */
export function resolveTlsPaths(
  values: Values,
  directory: string,
): Pick<Values, (typeof PATHS)[number]> {
  const paths = PATHS.map((key) => [
    key,
    values[key] === null ? null : resolve(directory, values[key]),
  ]);
  return Object.fromEntries(paths) as Pick<Values, (typeof PATHS)[number]>;
}

/** Returns warnings for the log. */
export function checkNodeTls(
  reader: SettingsReader,
  values: Values,
  listening: ListenAddress,
  nodes: readonly NodeAddress[],
): string[] {
  const hasTls = hasClusterTls(values);
  checkPlaintext(reader, values, hasTls ? null : listening, nodes, 'PEER_CERT_FILE');
  // Alone, TRUSTED_CA_FILE shows that the authority of the peers is separate.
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

/** `nodes`: empty in front of etcd. Returns warnings for the log. */
export function checkProxyTls(
  reader: SettingsReader,
  values: Values,
  listening: ListenAddress,
  nodes: readonly NodeAddress[],
): string[] {
  const hasTls = values.tlsDirectory !== null || values.certFile !== null;
  checkPlaintext(reader, values, hasTls ? null : listening, nodes, 'CERT_FILE');
  checkDependencies(reader, values, ['trustedCaFile']);
  const logsInByCertificate =
    values.clientCertAuth === true || values.clientCertAuth === 'optional';
  if (!logsInByCertificate || (nodes.length > 0 && hasClusterTls(values))) return [];
  const reason =
    nodes.length === 0
      ? 'etcd sees only the certificate of the proxy'
      : 'nodes believe only a proxy with a certificate (PEER_CERT_FILE)';
  return [
    `the names in the certificates of clients are no users, because ${reason}; clients must log in`,
  ];
}

/**
 * Reports at most one problem, because one choice solves all. It names the address to listen on only if nothing else
 * leaves the machine: that variable may belong to another program. `listening` null: that port has TLS.
 */
function checkPlaintext(
  reader: SettingsReader,
  values: Values,
  listening: ListenAddress | null,
  nodes: readonly NodeAddress[],
  certificateSetting: string,
): void {
  const { plaintext, tlsDirectory } = SETTINGS;
  const hosts = hasClusterTls(values) ? [] : nodes.map((node) => node.host);
  const outgoingProblem = checkPlaintextHosts(hosts, values.plaintext, 'PEER_CERT_FILE');
  if (outgoingProblem !== null) reader.check([plaintext, tlsDirectory], () => outgoingProblem);
  else if (listening !== null) {
    const [setting, host] = listening;
    reader.check([setting, plaintext, tlsDirectory], () =>
      host === null ? null : checkPlaintextHosts([host], values.plaintext, certificateSetting),
    );
  }
}

/** `alsoNeedCertificate`: further settings that need CERT_FILE. */
function checkDependencies(
  reader: SettingsReader,
  values: Values,
  alsoNeedCertificate: readonly Key[],
): void {
  const isSet = (key: Key): boolean => values[key] !== null && values[key] !== false;
  const requireOneOf = (keys: readonly Key[], oneOf: readonly Key[]): void => {
    if (oneOf.some(isSet)) return;
    const others = oneOf.map((other) => SETTINGS[other]);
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
  // Without an authority, etcd would trust all public ones.
  requireOneOf(
    clientChecks,
    values.clientCertAuth === false ? ['trustedCaFile'] : ['trustedCaFile', 'tlsDirectory'],
  );
  requireOneOf([...keysOf(PEER_FILES), ...keysOf(PEER_NAMES)], ['peerCertFile', 'tlsDirectory']);
  requireOneOf(['peerClientKeyFile'], ['peerClientCertFile']);
  requireOneOf(['proxyCommonNames', 'proxyHostnames'], ['peerCommonNames', 'peerHostnames']);
}
