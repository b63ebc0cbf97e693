/**
 * Plans the layout of a local cluster: the names, ports and directories of its processes. `process-settings.ts` derives
 * their settings from this plan, and `Cluster` runs it. The nodes are saved in the data directory (`record.ts`), so
 * that a later run reuses them.
 */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  formatNodeList,
  describePortHolder,
  readLocalCluster,
  type LocalCluster,
  type NodeAddress,
} from '#runtime/config/index.js';
import type { Control } from './control.js';
import { ClusterError } from './error.js';
import {
  chooseNodePorts,
  choosePort,
  FIRST_NODE_PORT,
  isPortFree,
  portsFrom,
  type IsFree,
  type NodePorts,
  type PortChoice,
} from './ports.js';
import type { Placement } from './process.js';
import {
  freshCommand,
  newRecord,
  readRecord,
  writeRecord,
  type ClusterRecord,
  type NodeRecord,
} from './record.js';

const NODE_NAMES = ['ada', 'bob', 'cy', 'dan', 'eve', 'fay', 'gus'];
const DEFAULT_NODE_COUNT = 3;
/** Unless NODES names other ids, the nodes have those of its default, whichever ports they get. */
const FIRST_NODE_ID = 6787;
const HOST = '127.0.0.1';
export const PROXY_PORT = 2379;
export const PROXY_HTTP_PORT = 8080;

export interface LayoutOptions {
  /** The data directory; created if it does not exist. */
  readonly dataDirectory: string;
  /** The number of nodes. The default is the number in the data directory, or 3 for a new directory. */
  readonly nodes?: number;
  /** The number of proxies. The default is 1. */
  readonly proxies?: number;
  /** How to choose new ports. A data directory keeps its ports. Default `standard`. */
  readonly ports?: PortChoice;
  /** One value for all nodes, such as `300-600ms`, or values by node id or name. Default: that of the setting. */
  readonly electionTimeout?: string | Readonly<Record<string, string>>;
  /**
   * Further settings by their environment names. NODES, CLUSTER_NAME, PROXY_HOST, PROXY_PORT and PROXY_HTTP_PORT
   * describe the cluster. Every process gets the other settings.
   */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /**
   * The working directory of the processes, where they look for a `.env`. Default: the data directory, which has no
   * `.env`.
   */
  readonly workingDirectory?: string;
  readonly clusterName?: string;
  /** Use TLS for every connection, with certificates in the data directory. */
  readonly tls?: boolean;
  /** The first node campaigns once, on its first start. Default true; otherwise the election timers decide. */
  readonly hasInitialLeader?: boolean;
  /** Lets the dashboard control the cluster, and enables fault injection in the nodes. Default: neither. */
  readonly control?: Control;
  /** Enables fault injection in the nodes, without control by the dashboard. */
  readonly breakable?: boolean;
  /** Runs a student's rules for these exercises (`exercise.ts`). These rules may damage the data. */
  readonly exercises?: readonly string[];
  /** Maps the name of a process to its own network, clock or disk, for tests that inject faults. */
  readonly placements?: ReadonlyMap<string, Placement>;
}

export interface ProxyPorts {
  readonly name: string;
  /** The address to listen on, or null for the address of the nodes. */
  readonly host: string | null;
  readonly port: number;
  readonly httpPort: number;
}

export interface Layout {
  readonly dataDirectory: string;
  readonly record: ClusterRecord;
  readonly proxies: readonly ProxyPorts[];
  /** The settings of the user for the whole cluster. */
  readonly local: LocalCluster;
  /** True if the data directory comes from an earlier run. */
  readonly reused: boolean;
  readonly options: LayoutOptions;
}

/** Reads the layout from the data directory, or chooses a layout and saves it. Starts no process. */
export async function planLayout(
  options: LayoutOptions,
  isFree: IsFree = isPortFree,
): Promise<Layout> {
  const layout = await chooseLayout(options, /* isFresh */ false, isFree);
  if (!layout.reused) writeRecord(layout.dataDirectory, layout.record);
  return layout;
}

/** Like `planLayout`, but saves nothing. With `isFresh` it ignores the content of the data directory. */
export async function chooseLayout(
  options: LayoutOptions,
  isFresh: boolean,
  isFree: IsFree = isPortFree,
): Promise<Layout> {
  const dataDirectory = resolve(options.dataDirectory);
  const saved = isFresh ? null : readRecord(dataDirectory);
  const local = localCluster(options);

  const record = saved ?? (await chooseRecord(options, local, isFree));
  if (saved !== null) {
    checkReuse(saved, dataDirectory, options, local);
    await refuseBusyPorts(saved, isFree);
  }

  const proxies = await chooseProxies(record, options, local, isFree);
  return { dataDirectory, record, proxies, local, reused: saved !== null, options };
}

/**
 * Predicts the result of `planLayout` for the check of the settings, without trying ports or saving anything. With
 * `isFresh` it ignores the content of the data directory, which will be removed.
 */
export function draftLayout(options: LayoutOptions, isFresh: boolean): Layout {
  const dataDirectory = resolve(options.dataDirectory);
  const saved = isFresh ? null : readRecord(dataDirectory);
  const local = localCluster(options);

  const count = options.nodes ?? saved?.nodes.length ?? DEFAULT_NODE_COUNT;
  const ports = Array.from({ length: count }, (_, at) => portsFrom(FIRST_NODE_PORT + at));
  const addresses = configuredNodes(options, local) ?? localNodes(ports);
  const record = saved?.nodes.length === count ? saved : buildRecord(options, local, addresses);

  const { proxyHost: host, proxyPort, proxyHttpPort } = local;
  const port = proxyPort ?? PROXY_PORT;
  const proxy = { name: 'proxy', host, port, httpPort: proxyHttpPort ?? PROXY_HTTP_PORT };
  return { dataDirectory, record, proxies: [proxy], local, reused: saved !== null, options };
}

export function nodeDirectory(layout: Layout, node: NodeRecord): string {
  const placement = layout.options.placements?.get(node.name);
  return placement?.dataDirectory ?? join(layout.dataDirectory, node.name);
}

/** The address of the host of a node or proxy. */
export function processHost(
  { record, options }: Pick<Layout, 'record' | 'options'>,
  name: string,
): string {
  return options.placements?.get(name)?.address ?? record.host;
}

/** The value of the setting NODES. */
export function nodesSetting(layout: Pick<Layout, 'record' | 'options'>): string {
  return formatNodeList(
    layout.record.nodes.map(({ id, name, port, peerPort }) => ({
      id,
      host: processHost(layout, name),
      port,
      peerPort,
    })),
  );
}

/** The first name that no other node has, and no folder: the data of a removed node stays. */
export function chooseNodeName(id: number, { record, dataDirectory }: Layout): string {
  const free = NODE_NAMES.find(
    (name) =>
      record.nodes.every((other) => other.name !== name) && !existsSync(join(dataDirectory, name)),
  );
  return free ?? `node-${id}`;
}

function localCluster({ environment = {}, workingDirectory, dataDirectory }: LayoutOptions) {
  return readLocalCluster(environment, workingDirectory ?? dataDirectory);
}

/**
 * Returns the nodes of the setting NODES. Returns null if NODES is not set, or if the option `nodes` asks for another
 * number.
 */
function configuredNodes(
  { nodes: count }: LayoutOptions,
  { nodes }: LocalCluster,
): readonly NodeAddress[] | null {
  return count === undefined || count === nodes?.length ? nodes : null;
}

/** Returns nodes on this host with these ports, for a cluster whose nodes are not configured. */
function localNodes(ports: readonly NodePorts[]): readonly NodeAddress[] {
  return ports.map(({ port, peerPort }, position) => {
    return { id: FIRST_NODE_ID + position, host: HOST, port, peerPort };
  });
}

/** Describes a new cluster: with the nodes of the setting NODES, or else with free ports. */
async function chooseRecord(
  options: LayoutOptions,
  local: LocalCluster,
  isFree: IsFree,
): Promise<ClusterRecord> {
  const configured = configuredNodes(options, local);
  if (configured !== null) {
    const record = buildRecord(options, local, configured);
    await refuseBusyPorts(record, isFree);
    return record;
  }

  const count = options.nodes ?? DEFAULT_NODE_COUNT;
  const ports = await chooseNodePorts(count, options.ports ?? 'standard', isFree);
  return buildRecord(options, local, localNodes(ports));
}

function buildRecord(
  options: LayoutOptions,
  local: LocalCluster,
  addresses: readonly NodeAddress[],
): ClusterRecord {
  const clusterName = options.clusterName ?? local.clusterName ?? 'relevo';
  const nodes = addresses.map(({ id, port, peerPort }, position): NodeRecord => {
    return { id, name: NODE_NAMES[position] ?? `node-${id}`, ...portsFrom(port), peerPort };
  });
  return newRecord(clusterName, addresses[0]?.host ?? HOST, nodes);
}

/** Throws a ClusterError if the options or settings contradict the cluster that the data directory already has. */
function checkReuse(
  record: ClusterRecord,
  dataDirectory: string,
  options: LayoutOptions,
  local: LocalCluster,
): void {
  const count = record.nodes.length;
  if (options.nodes !== undefined && options.nodes !== count) {
    throw new ClusterError(
      'wrong-node-count',
      `${dataDirectory} contains a cluster of ${count} node(s), not ${String(options.nodes)}; ` +
        `remove --nodes. ${adviseNewCluster(dataDirectory)}`,
    );
  }

  const { clusterName } = local;
  const nodes = configuredNodes(options, local);
  const savedNodes = nodesSetting({ record, options });
  let problem: string;
  if (nodes !== null && formatNodeList(nodes) !== savedNodes) {
    problem = `the nodes ${savedNodes}, but NODES is ${formatNodeList(nodes)}`;
  } else if (clusterName !== null && clusterName !== record.clusterName) {
    problem = `the cluster ${record.clusterName}, but CLUSTER_NAME is ${clusterName}`;
  } else return;
  throw new ClusterError(
    'wrong-settings',
    `${dataDirectory} was created for ${problem}; remove the setting. ${adviseNewCluster(dataDirectory)}`,
  );
}

const adviseNewCluster = (dataDirectory: string): string =>
  `For a new, empty cluster instead, use another directory with --data DIR, or delete the data with ${freshCommand(dataDirectory)}.`;

async function refuseBusyPorts(record: ClusterRecord, isFree: IsFree): Promise<void> {
  for (const node of record.nodes) {
    for (const port of [node.port, node.peerPort, node.httpPort]) {
      if (await isFree(port)) continue;
      throw new ClusterError(
        'port-busy',
        `port ${port} of ${node.name} is in use by ${describePortHolder(port)}; ` +
          'stop that process. For a second, empty cluster instead, use --data DIR without NODES.',
      );
    }
  }
}

async function chooseProxies(
  record: ClusterRecord,
  options: LayoutOptions,
  { proxyHost, proxyPort, proxyHttpPort }: LocalCluster,
  isFree: IsFree,
): Promise<readonly ProxyPorts[]> {
  const choice = options.ports ?? 'standard';
  const taken = new Set(record.nodes.flatMap((node) => [node.port, node.peerPort, node.httpPort]));
  const proxies: ProxyPorts[] = [];
  for (let position = 0; position < (options.proxies ?? 1); position += 1) {
    const isFirst = position === 0;
    const port =
      isFirst && proxyPort !== null
        ? await requireFreePort('PROXY_PORT', proxyPort, isFree)
        : await choosePort(proxyPort ?? PROXY_PORT, choice, taken, isFree);
    taken.add(port);
    const httpPort =
      isFirst && proxyHttpPort !== null
        ? await requireFreePort('PROXY_HTTP_PORT', proxyHttpPort, isFree)
        : await choosePort(proxyHttpPort ?? PROXY_HTTP_PORT, choice, taken, isFree);
    taken.add(httpPort);
    proxies.push({
      name: position === 0 ? 'proxy' : `proxy-${position + 1}`,
      host: proxyHost,
      port,
      httpPort,
    });
  }
  return proxies;
}

/** Returns the port that a setting names. Throws if the port is in use, because the user expects exactly this port. */
async function requireFreePort(setting: string, port: number, isFree: IsFree): Promise<number> {
  if (await isFree(port)) return port;
  throw new ClusterError(
    'port-busy',
    `port ${port} (${setting}) is in use by ${describePortHolder(port)}; stop that process, or set ${setting} to a free port.`,
  );
}
