/**
 * Loads the configuration of the command `relevo`: which proxies it calls, and with which certificates.
 * If no endpoints are set, the command uses the cluster that runs in its working directory.
 */
import { join } from 'node:path';
import { endpointText, hostOf } from '../text/addresses.js';
import {
  clientProfile,
  identityFiles,
  checkPlaintextHosts,
  isLoopback,
  type Profile,
} from '../tls/index.js';
import {
  DATA_ROOT,
  findDirectoryCluster,
  type DirectoryCluster,
} from './sources/directory-cluster.js';
import { parseNodeList } from './node-list.js';
import { resolvePath } from './parsers.js';
import { deepFreeze, SettingsReader } from './reader.js';
import { CLIENT_SETTINGS, CLUSTER_SETTINGS } from './settings/index.js';
import type { Environment } from './sources/names.js';
import type { ValuesOf } from './setting.js';
import { openSources, type Sources } from './sources/sources.js';
import { withoutStoredVariables } from './sources/stored-variables.js';

type ClientValues = ValuesOf<typeof CLIENT_SETTINGS>;

/** The settings (settings/client.ts) with their defaults. `tlsDirectory` is an absolute path. */
export interface ClientConfig extends Omit<ClientValues, 'authority' | 'certificate' | 'key'> {
  /** The certificates for the connections, or null if they do not use TLS. */
  readonly tls: Profile | null;
  /** The nodes that belong to the endpoints, as `host:port`, for the time in which no proxy answers. */
  readonly nodes: readonly string[];
  /** Why `nodes` has nothing from the setting NODES, or null if it has. */
  readonly whyNodesAreUnused: string | null;
  /** False if the endpoints are the default, or those of the working directory's cluster. */
  readonly areEndpointsGiven: boolean;
  /** The id or the name that the cluster must have, or null if any cluster is accepted. */
  readonly clusterId: string | null;
  /**
   * Why the working directory's cluster is unreachable, or null. Loading still succeeds, because some
   * commands need no cluster.
   */
  readonly unreachableReason: string | null;
  /** Whether the user has set `timeoutMs`. With the default, a command fails earlier if the cluster is down. */
  readonly isTimeoutGiven: boolean;
}

/** With an https:// endpoint and no files, the client trusts the CAs that Node.js knows. */
const NO_FILES = { authority: null, certificate: null, key: null };

/**
 * Loads the settings. The order of precedence: flags (`argv` without the program's name), `environment`,
 * `.env` in `directory`, the cluster that runs in `workingDirectory`, defaults. The result is frozen.
 * Throws a ConfigError that names every wrong setting.
 */
export function loadClientConfig(
  argv: readonly string[],
  environment: Environment,
  directory: string,
  workingDirectory: string = directory,
  endpointsExample = '--endpoints HOST:PORT',
): ClientConfig {
  const own = withoutStoredVariables(environment);
  // `any` tolerates unknown names in .env, because that file may belong to another program.
  const sources = openSources(CLIENT_SETTINGS, argv, own, directory, 'any');
  const reader = new SettingsReader(sources);
  const givenEndpoints = sources.given(CLIENT_SETTINGS.endpoints.name)?.text;
  const inDirectory = findDirectoryCluster(join(workingDirectory, DATA_ROOT), endpointsExample);
  const localCluster: DirectoryCluster =
    givenEndpoints !== undefined ? { type: 'none' } : inDirectory;
  const parsed = reader.read(CLIENT_SETTINGS);
  const isHttps = givenEndpoints?.includes('https://') === true;
  const values =
    localCluster.type === 'running' ? { ...parsed, endpoints: localCluster.endpoints } : parsed;
  const { authority, certificate, key, ...others } = values;
  const { endpoints, tlsDirectory: tlsSetting, plaintext } = CLIENT_SETTINGS;
  const hosts = values.endpoints.map(hostOf);
  reader.check([endpoints, tlsSetting, plaintext], () =>
    !isHttps && (values.tlsDirectory ?? authority ?? certificate) === null
      ? checkPlaintextHosts(hosts, values.plaintext, 'RELEVO_CACERT')
      : null,
  );
  reader.check([CLIENT_SETTINGS.key], () =>
    key !== null && certificate === null ? 'it has no effect without RELEVO_CERT (--cert)' : null,
  );
  reader.finish();
  const localTlsDirectory = localCluster.type === 'running' ? localCluster.tlsDirectory : null;
  const tlsDirectory = resolvePath(values.tlsDirectory, directory) ?? localTlsDirectory;
  return deepFreeze({
    ...others,
    ...findNodes(sources, values.endpoints, inDirectory),
    areEndpointsGiven: givenEndpoints !== undefined,
    clusterId: localCluster.type === 'running' ? localCluster.clusterId : null,
    isTimeoutGiven: sources.given(CLIENT_SETTINGS.timeoutMs.name) !== undefined,
    unreachableReason: localCluster.type === 'unreachable' ? localCluster.problem : null,
    tlsDirectory,
    tls:
      buildTlsProfile(values, tlsDirectory, directory) ??
      (isHttps ? clientProfile(NO_FILES) : null),
  });
}

/**
 * The command sends writes and passwords to these nodes before any proxy can vouch for them. So NODES counts only if
 * nothing suggests that the endpoints lead to another cluster, as a tunnel does. Its default never counts.
 */
function findNodes(
  sources: Sources,
  endpoints: readonly string[],
  inDirectory: DirectoryCluster,
): Pick<ClientConfig, 'nodes' | 'whyNodesAreUnused'> {
  const unused = (why: string, nodes: readonly string[] = []) => ({
    nodes,
    whyNodesAreUnused: why,
  });
  const local = inDirectory.type === 'running' ? inDirectory : null;
  if (local !== null && endpoints.every((each) => local.endpoints.includes(each)))
    return unused('the cluster of this directory names its own nodes', local.nodes);

  const list = sources.given(CLUSTER_SETTINGS.nodes.name);
  const named = sources.given(CLIENT_SETTINGS.endpoints.name);
  if (list === undefined)
    return unused('NODES is not set, so a command that starts without a proxy fails');
  if (list.place !== (named ?? list).place)
    return unused('NODES counts only if it is set in the same place as RELEVO_ENDPOINTS');

  const hasRemoteProxy = !endpoints.map(hostOf).some(isLoopback);
  const nodes = (parseNodeList(list.text) ?? [])
    .filter(({ host }) => !(hasRemoteProxy && isLoopback(host)))
    .map(({ host, port }) => endpointText(host, port))
    .filter((address) => local?.nodes?.includes(address) !== true);
  if (nodes.length > 0) return { nodes, whyNodesAreUnused: null };
  return unused(
    'NODES is invalid, or names only nodes on this machine that may belong to another cluster',
  );
}

/** Returns null if no certificate is configured. A setting for a single file overrides the file in `tlsDirectory`. */
function buildTlsProfile(
  values: ClientValues,
  tlsDirectory: string | null,
  directory: string,
): Profile | null {
  const defaults = tlsDirectory === null ? null : identityFiles(tlsDirectory, 'client');
  const authority = resolvePath(values.authority, directory) ?? defaults?.authority ?? null;
  const certificate = resolvePath(values.certificate, directory);
  if (certificate !== null) {
    return clientProfile({ authority, certificate, key: resolvePath(values.key, directory) });
  }
  if (authority === null) return null;
  return clientProfile({ certificate: null, key: null, ...defaults, authority });
}
