/**
 * Reads the settings that `npm start` needs to lay out its local cluster, from the environment and then from .env. The
 * nodes and proxies that it starts read the other settings themselves, except those that must differ for each process.
 */
import type { Environment } from './sources/names.js';
import type { NodeAddress } from './node-list.js';
import type { Problem } from './problem.js';
import { SettingsReader } from './reader.js';
import {
  BACKEND_SETTINGS,
  CLUSTER_SETTINGS,
  NODE_SETTINGS,
  PROXY_SETTINGS,
} from './settings/index.js';
import { CLIENT_PORT_FILES, PEER_FILES, PEER_NAMES } from './settings/tls.js';
import { openSources } from './sources/sources.js';

const CLUSTER_WIDE_SETTINGS = {
  ...CLUSTER_SETTINGS,
  proxyHost: PROXY_SETTINGS.host,
  proxyPort: PROXY_SETTINGS.port,
  proxyHttpPort: PROXY_SETTINGS.httpPort,
} as const;

/**
 * The settings for an operator's own certificates. `npm start` refuses them, because its own clients could not connect.
 */
export const OWN_CERTIFICATES = Object.values({
  ...CLIENT_PORT_FILES,
  ...PEER_FILES,
  ...PEER_NAMES,
});

/** `npm start` overrides these settings, because they must differ between processes or do not apply to its cluster. */
export const PER_PROCESS_SETTINGS: readonly string[] = [
  NODE_SETTINGS.nodeId,
  NODE_SETTINGS.name,
  NODE_SETTINGS.host,
  NODE_SETTINGS.port,
  NODE_SETTINGS.httpPort,
  NODE_SETTINGS.dataDirectory,
  NODE_SETTINGS.tlsDirectory,
  NODE_SETTINGS.logFormat,
  PROXY_SETTINGS.name,
  PROXY_SETTINGS.dashboardToken,
  PROXY_SETTINGS.control,
  PROXY_SETTINGS.supervisorSocket,
  PROXY_SETTINGS.endpoints,
  ...Object.values(BACKEND_SETTINGS),
  ...OWN_CERTIFICATES,
].map(({ name }) => name);

/** The user's settings for the local cluster. A field is null if the user has not set it. */
export interface LocalCluster {
  readonly nodes: readonly NodeAddress[] | null;
  readonly clusterName: string | null;
  readonly proxyHost: string | null;
  readonly proxyPort: number | null;
  readonly proxyHttpPort: number | null;
  /** Given settings that are ignored, because `npm start` chooses them for each process: `PORT (environment)`. */
  readonly ignored: readonly string[];
  /** Sentences about variables that are misspelt, or meant for another program. */
  readonly warnings: readonly string[];
  /** Problems with the settings above. Each started process validates its other settings itself. */
  readonly problems: readonly Problem[];
}

/** Reads `environment`, and `.env` in `directory`. It does not throw: invalid values are listed in `problems`. */
export function readLocalCluster(environment: Environment, directory: string): LocalCluster {
  const sources = openSources({}, [], environment, directory);
  // Drop the problems of .env itself, such as unknown names. The started processes report them.
  const reader = new SettingsReader({ ...sources, problems: [] });
  const values = reader.read(CLUSTER_WIDE_SETTINGS);
  const ifGiven = <Value>({ name }: { readonly name: string }, value: Value): Value | null =>
    sources.given(name) === undefined ? null : value;
  return {
    nodes: ifGiven(CLUSTER_WIDE_SETTINGS.nodes, values.nodes),
    clusterName: ifGiven(CLUSTER_WIDE_SETTINGS.clusterName, values.clusterName),
    proxyHost: ifGiven(CLUSTER_WIDE_SETTINGS.proxyHost, values.proxyHost),
    proxyPort: ifGiven(CLUSTER_WIDE_SETTINGS.proxyPort, values.proxyPort),
    proxyHttpPort: ifGiven(CLUSTER_WIDE_SETTINGS.proxyHttpPort, values.proxyHttpPort),
    ignored: PER_PROCESS_SETTINGS.flatMap((name) => {
      const given = sources.given(name);
      return given === undefined ? [] : [`${name} (${given.from})`];
    }),
    warnings: [...sources.warnings],
    problems: reader.problems,
  };
}
