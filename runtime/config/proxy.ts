/**
 * Loads the configuration of a proxy. It reads the settings (settings/proxy.ts), checks that they fit together,
 * and groups those of the dashboard and of the etcd back end.
 */
import { REQUEST_BYTES_CEILING } from '#core/api/sizes.js';
import { hostOf } from '../text/addresses.js';
import { clientProfile, checkPlaintextHosts, type Profile } from '../tls/index.js';
import { withDirectoryCluster } from './sources/directory-cluster.js';
import { warnAboutGuess } from './host/advertised.js';
import { thisMachine, type Machine } from './host/machine.js';
import { CONNECTION_LIMITS, type ConnectionLimits } from './limits.js';
import { formatNodeList } from './node-list.js';
import { checkListenAddress } from './host/own-entry.js';
import { resolvePath } from './parsers.js';
import { deepFreeze, SettingsReader } from './reader.js';
import { BACKEND_SETTINGS, PROXY_SETTINGS } from './settings/index.js';
import type { Environment } from './sources/names.js';
import type { ValuesOf } from './setting.js';
import { openSources } from './sources/sources.js';
import { checkProxyTls, resolveTlsPaths } from './tls-check.js';
import type { MemoryBudget } from '#core/memory/budget.js';
import { budgetMemory, warnAboutMemory } from './host/capacity.js';

/** etcd splits a watch response that exceeds its maximum request size by more than this. */
const GRPC_OVERHEAD_BYTES = 512 * 1024;

type ProxyValues = ValuesOf<typeof PROXY_SETTINGS>;
type BackendValues = ValuesOf<typeof BACKEND_SETTINGS>;

/**
 * The settings (settings/proxy.ts) with their defaults, and what follows from them.
 * Times are in milliseconds, sizes in bytes.
 */
export interface ProxyConfig
  extends Omit<ProxyValues, 'dashboard' | keyof BackendValues>, ConnectionLimits {
  readonly memory: MemoryBudget;
  /** A larger watch response is split into fragments, if the watch allows that. */
  readonly fragmentBytesMax: number;
  readonly name: string;
  readonly nodeList: string;
  /** Whether the user has set `httpPort`. If the default is in use, the proxy takes another port. */
  readonly isHttpPortGiven: boolean;
  readonly dashboard: DashboardConfig;
  /** The etcd cluster behind the proxy, or null if the proxy uses Relevo's nodes. */
  readonly backend: EtcdBackend | null;
  /** Sentences for the log about settings that are ignored or probably wrong. */
  readonly warnings: readonly string[];
}

/** An etcd cluster. Paths are absolute. */
export interface EtcdBackend {
  readonly addresses: readonly string[];
  /** The certificates for the connections to etcd, or null if they do not use TLS. */
  readonly tls: Profile | null;
  /** The login for the proxy's own requests to etcd, if one is set. */
  readonly user: { readonly name: string; readonly password: string } | null;
}

export interface DashboardConfig {
  readonly isEnabled: boolean;
  readonly token: string | null;
  /** Host names under which browsers may open the dashboard, besides the addresses of this host. */
  readonly hosts: readonly string[];
  /** Whether a user with the token may write keys, stop processes and inject faults. */
  readonly control: boolean;
  /** The absolute path of the socket of `npm start`, or null if no program supervises the cluster. */
  readonly supervisorSocket: string | null;
}

/**
 * Loads the settings. The order of precedence: flags (`argv` without the program's name), `environment`, `.env` in
 * `directory`, defaults. The result is frozen. Throws a ConfigError that names every wrong setting.
 */
export function loadProxyConfig(
  argv: readonly string[],
  environment: Environment,
  directory: string,
  machine: Machine = thisMachine(),
): ProxyConfig {
  const sources = openSources(PROXY_SETTINGS, argv, environment, directory);
  const reader = new SettingsReader(
    withDirectoryCluster(sources, directory, ['NODES', 'CLUSTER_NAME']),
  );
  const values = reader.read(PROXY_SETTINGS);
  reader.check([PROXY_SETTINGS.httpPort, PROXY_SETTINGS.port], () =>
    values.port === values.httpPort ? 'expected a port other than PROXY_PORT' : null,
  );
  // `backend.addresses` lists the members of etcd. It is empty if the proxy uses Relevo's nodes.
  const nodes = values.backend.addresses.length === 0 ? values.nodes : [];
  const tlsWarnings = checkProxyTls(reader, values, [PROXY_SETTINGS.host, values.host], nodes);
  reader.check([PROXY_SETTINGS.host], () => checkListenAddress(values.host, machine));
  checkBackend(reader, values);
  const { control, dashboardToken } = PROXY_SETTINGS;
  reader.check([control, dashboardToken], () =>
    values.control && values.dashboardToken === null
      ? 'CONTROL=true requires DASHBOARD_TOKEN; set DASHBOARD_TOKEN, or set CONTROL=false'
      : null,
  );
  reader.finish();
  const isProxyValue = ([key]: [string, unknown]): boolean => !(key in BACKEND_SETTINGS);
  const proxyValues = Object.fromEntries(Object.entries(values).filter(isProxyValue));
  const leavesLimitToEtcd =
    values.backend.addresses.length > 0 &&
    sources.given(PROXY_SETTINGS.requestBytesMax.name) === undefined;
  return deepFreeze({
    ...(proxyValues as Omit<ProxyValues, keyof BackendValues>),
    ...CONNECTION_LIMITS,
    memory: budgetMemory(values.memoryBytesMax, 'proxy'),
    requestBytesMax: leavesLimitToEtcd ? REQUEST_BYTES_CEILING : values.requestBytesMax,
    fragmentBytesMax: values.requestBytesMax + GRPC_OVERHEAD_BYTES,
    name: values.name ?? `proxy-${values.port}`,
    nodeList: formatNodeList(values.nodes),
    isHttpPortGiven: sources.given(PROXY_SETTINGS.httpPort.name) !== undefined,
    ...resolveTlsPaths(values, directory),
    warnings: [
      ...sources.warnings,
      ...tlsWarnings,
      ...warnAboutMemory(values.memoryBytesMax),
      ...warnAboutGuess(values),
    ],
    backend: buildBackend(values, directory),
    dashboard: {
      isEnabled: values.dashboard,
      token: values.dashboardToken,
      hosts: [...values.dashboardHosts, values.host],
      control: values.control,
      supervisorSocket: resolvePath(values.supervisorSocket, directory),
    },
  });
}

function checkBackend(reader: SettingsReader, values: ProxyValues): void {
  const { backend, plaintext, backendAuthority, backendCertificate, backendKey } = PROXY_SETTINGS;
  const { isSecure, addresses } = values.backend;
  if (addresses.length === 0) return;
  const hosts = addresses.map(hostOf);
  reader.check([backend, plaintext], () =>
    isSecure || checkPlaintextHosts(hosts, values.plaintext, backend.name) === null
      ? null
      : 'connections to other machines must be encrypted; use etcds:// if your etcd has TLS. On a network that ' +
        'nobody else can reach, you can set PLAINTEXT=all instead',
  );
  const files = [backendAuthority, backendCertificate, backendKey];
  const hasFiles =
    (values.backendAuthority ?? values.backendCertificate ?? values.backendKey) !== null;
  reader.check([backend, ...files], () =>
    hasFiles && !isSecure
      ? 'expected etcds:// instead of etcd://, because certificates for etcd are set'
      : null,
  );
  reader.check([backendCertificate, backendKey], () =>
    values.backendCertificate !== null || values.backendKey === null
      ? null
      : 'expected BACKEND_CERT and BACKEND_KEY together',
  );
}

function buildBackend(values: ProxyValues, directory: string): EtcdBackend | null {
  if (values.backend.addresses.length === 0) return null;
  const files = {
    authority: resolvePath(values.backendAuthority, directory),
    certificate: resolvePath(values.backendCertificate, directory),
    key: resolvePath(values.backendKey, directory),
  };
  const { tlsMinVersion, cipherSuites } = values;
  return {
    addresses: values.backend.addresses,
    tls: values.backend.isSecure ? clientProfile(files, { tlsMinVersion, cipherSuites }) : null,
    user: values.backendUser,
  };
}
