/** Derives from the layout of a local cluster how each node and proxy starts: its program and its environment. */
import { join } from 'node:path';
import { loadNodeConfig, prefixedName, proxyEndpoint } from '#runtime/config/index.js';
import { certificateDirectory } from './certificates.js';
import { EXERCISE_PROGRAM, exerciseEnvironment } from './exercise.js';
import {
  nodeDirectory,
  nodesSetting,
  processHost,
  type Layout,
  type LayoutOptions,
  type ProxyPorts,
} from './layout.js';
import type { ProcessSettings } from './process.js';
import { programFile } from './programs.js';
import { LOG_DIRECTORY, type NodeRecord } from './record.js';

type Role = 'leader' | 'follower' | 'proxy';

/**
 * Returns the program and the environment of a node. The first node runs the leader's program, which campaigns on its
 * first start.
 */
export function nodeSettings(layout: Layout, node: NodeRecord): ProcessSettings {
  const { electionTimeout, hasInitialLeader = true } = layout.options;
  const campaigns = hasInitialLeader && node === layout.record.nodes[0];
  const timeout =
    typeof electionTimeout === 'object'
      ? (electionTimeout[node.id] ?? electionTimeout[node.name])
      : electionTimeout;
  return buildProcessSettings(layout, campaigns ? 'leader' : 'follower', node.name, {
    NODE_ID: String(node.id),
    NODE_NAME: node.name,
    HOST: processHost(layout, node.name),
    PORT: String(node.port),
    HTTP_PORT: String(node.httpPort),
    DATA_DIR: nodeDirectory(layout, node),
    ...(timeout === undefined ? {} : { ELECTION_TIMEOUT: timeout }),
  });
}

export function proxySettings(layout: Layout, proxy: ProxyPorts): ProcessSettings {
  const { control } = layout.options;
  return buildProcessSettings(layout, 'proxy', proxy.name, {
    ...(control !== undefined && {
      CONTROL: 'true',
      DASHBOARD_TOKEN: control.token,
      SUPERVISOR_SOCKET: control.socketPath,
    }),
    BACKEND: 'relevo',
    PROXY_NAME: proxy.name,
    PROXY_HOST: proxy.host ?? processHost(layout, proxy.name),
    PROXY_PORT: String(proxy.port),
    PROXY_HTTP_PORT: String(proxy.httpPort),
    PROXY_ENDPOINTS: layout.proxies
      .map(({ name, host, port }) => proxyEndpoint(host ?? processHost(layout, name), port))
      .join(','),
  });
}

/** The longest election timeout of all nodes, ms. */
export function slowestElectionMs(layout: Layout): number {
  const times = layout.record.nodes.map((node) => {
    const { environment, workingDirectory } = nodeSettings(layout, node);
    return loadNodeConfig([], environment, workingDirectory).electionTimeoutMsMax;
  });
  return Math.max(...times);
}

function buildProcessSettings(
  layout: Layout,
  role: Role,
  name: string,
  environment: Readonly<Record<string, string>>,
): ProcessSettings {
  const { tls, placements, exercises } = layout.options;
  const kind = role === 'proxy' ? 'proxy' : 'node';
  const placement = placements?.get(name);

  const own: Readonly<Record<string, string>> = {
    LOG_FORMAT: 'json',
    CLUSTER_NAME: layout.record.clusterName,
    NODES: nodesSetting(layout),
    ...(tls === true && { TLS_DIR: certificateDirectory(layout.dataDirectory, kind, name) }),
    ...(exercises && exerciseEnvironment(role, exercises)),
    ...environment,
  };

  // The user's RELEVO_PORT would win over our PORT, so such variables are not passed on.
  const overridden = new Set(Object.keys(own).map(prefixedName));
  const inherited = Object.entries(layout.options.environment ?? {}).filter(
    (entry): entry is [string, string] => entry[1] !== undefined && !overridden.has(entry[0]),
  );

  return {
    name,
    kind,
    launcher: placement?.launcher ?? [],
    program: programFile(programFolder(layout.options, role)),
    environment: {
      ...Object.fromEntries(inherited),
      ...placement?.environment,
      ...own,
    },
    workingDirectory: layout.options.workingDirectory ?? layout.dataDirectory,
    logFile: join(layout.dataDirectory, LOG_DIRECTORY, `${name}.log`),
  };
}

function programFolder(options: LayoutOptions, role: Role): string {
  const { exercises, control, breakable = control !== undefined } = options;
  if (exercises !== undefined) return EXERCISE_PROGRAM;
  return breakable && role !== 'proxy'
    ? `services/node/process/faults/${role}`
    : `services/${role}`;
}
