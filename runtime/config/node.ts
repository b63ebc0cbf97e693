/** A node's configuration. */
import { isIP } from 'node:net';
import { resolve } from 'node:path';
import { isLoopback } from '../tls/index.js';
import { freeze } from './freeze.js';
import { isOn, thisMachine, type Machine } from './host/machine.js';
import {
  foreignEntryText,
  listeningHost,
  noEntryText,
  ownEntry,
  publicHostText,
} from './host/own-entry.js';
import { deriveNodeLimits, type NodeLimits } from './limits.js';
import {
  clusterIdOf,
  DEFAULT_PORT,
  HTTP_PORT_OFFSET,
  nodeListText,
  quorumOf,
  type NodeAddress,
} from './nodes.js';
import { withFolderCluster } from './sources/folder-cluster.js';
import type { MsRange } from './parsers.js';
import { Reader } from './reader.js';
import { CLUSTER_SETTINGS, NODE_SETTINGS } from './settings/index.js';
import type { ValuesOf } from './setting.js';
import type { Environment } from './sources/environment.js';
import { openSources, type Sources } from './sources/sources.js';
import { checkNodeTls, tlsPaths } from './tls-check.js';

/** If one of these is set, the node does not belong to the cluster that `npm start` keeps in the folder. */
const NAMING = ['NODES', 'CLUSTER_NAME', 'DATA_DIR'];
/** Each of these belongs to one node, so a process that has one does not choose its node. */
const OF_ONE_NODE = ['NODE_ID', 'NODE_NAME', 'DATA_DIR', 'PEER_PORT', 'HTTP_PORT'];
/** With ELECTION_TIMEOUT=auto: for a node that knows no leader. */
const TIMEOUT_WITHOUT_LEADER: MsRange = { min: 1_000, max: 2_000 };
const HEARTBEAT_MS = 100;
/** The shortest election timeout must be at least this many heartbeats. */
const HEARTBEATS_MIN = 3;
const WELL_KNOWN_NAMES: ReadonlyMap<number, string> = new Map([
  [1, 'ada'],
  [2, 'bob'],
  [3, 'cy'],
  [6787, 'ada'],
  [6788, 'bob'],
  [6789, 'cy'],
]);

type NodeValues = ValuesOf<typeof NODE_SETTINGS>;

/** The settings (settings/node.ts) with their defaults, and what follows from them. Times are in milliseconds, sizes in bytes. */
export interface NodeConfig extends Omit<NodeValues, keyof Derived>, Derived, NodeLimits {
  readonly name: string;
  /** `id=host:port`, sorted by id. */
  readonly nodeList: string;
  /** The id with which a new cluster forms. A node that has data keeps the id in its data directory. */
  readonly clusterId: string;
  /** If true, a node with an empty data directory may vote and campaign. */
  readonly clusterIsNew: boolean;
  /** An absolute path. */
  readonly dataDirectory: string;
  /** The timeout for a silent leader follows the measured delays. The range then applies only while no leader is known. */
  readonly adaptive: boolean;
  readonly electionTimeoutMsMin: number;
  /** If equal to the minimum, the timeout is fixed, and a lost connection does not start an early election. */
  readonly electionTimeoutMsMax: number;
  /** Settings that are ignored or doubtful, as sentences for the log. */
  readonly remarks: readonly string[];
}

/** Settings whose default depends on others. */
interface Derived {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly peerPort: number;
  readonly httpPort: number;
  readonly heartbeatMs: number;
}

/**
 * Loads the settings. The order of precedence: flags (`argv` without the program's name), `environment`, `.env` in
 * `directory`, defaults. The result is frozen. Throws a ConfigError that names every wrong setting.
 */
export function loadNodeConfig(
  argv: readonly string[],
  environment: Environment,
  directory: string,
  machine: Machine = thisMachine(),
): NodeConfig {
  const sources = openSources(NODE_SETTINGS, argv, environment, directory);
  const reader = new Reader(withFolderCluster(sources, directory, NAMING));
  const values = reader.read(NODE_SETTINGS);
  const own = ownEntry(values.nodes, values.nodeId, machine);
  const { port, remarks } = portOf(sources, values, own);
  const derived = derivedOf(values, own, port);
  const aboutTls = checkNodeTls(reader, values, [NODE_SETTINGS.host, values.host], values.nodes);
  checkQuorum(reader, values);
  checkEntry(reader, values, own, machine);
  checkPorts(reader, derived, own);
  checkTimes(reader, values, derived.heartbeatMs);
  reader.finish();
  const config = nodeConfig(values, derived, directory);
  return freeze({ ...config, remarks: [...reader.remarks, ...remarks, ...aboutTls] });
}

/**
 * The nodes that a process with these settings may be, ascending by id. There are several if NODES has several on this
 * machine, as its default does, and no setting names one. Otherwise as `loadNodeConfig`.
 */
export function loadNodeChoices(
  argv: readonly string[],
  environment: Environment,
  directory: string,
  machine: Machine = thisMachine(),
): NodeConfig[] {
  const load = (...flags: string[]): NodeConfig =>
    loadNodeConfig([...flags, ...argv], environment, directory, machine);
  const sources = openSources(NODE_SETTINGS, argv, environment, directory);
  const { nodes } = new Reader(withFolderCluster(sources, directory, NAMING)).read(
    CLUSTER_SETTINGS,
  );
  const here = nodes.filter(({ host }) => isOn(machine, host)).map(({ id }) => id);
  // PORT in the environment is meant for another program: see `portOf`.
  const hasPort = (sources.given('PORT')?.from ?? 'environment') !== 'environment';
  const isNamed = hasPort || OF_ONE_NODE.some((name) => sources.given(name) !== undefined);
  if (isNamed || here.length < 2) return [load()];
  return here.sort((one, other) => one - other).map((id) => load(`--node-id=${id}`));
}

function nodeConfig(
  values: NodeValues,
  derived: Derived,
  directory: string,
): Omit<NodeConfig, 'remarks'> {
  const { nodes, clusterName } = values;
  const electionTimeout = timeoutOf(values);
  const { nodeId } = derived;
  const nodeList = nodeListText(nodes);
  const name = values.name ?? WELL_KNOWN_NAMES.get(nodeId) ?? `node-${nodeId}`;
  return {
    ...values,
    ...derived,
    ...deriveNodeLimits(values),
    name,
    nodeList,
    clusterId: clusterIdOf(clusterName, nodes),
    clusterIsNew: values.clusterState === 'new',
    dataDirectory: resolve(directory, values.dataDirectory ?? `data/${name}`),
    adaptive: values.electionTimeout === 'auto',
    electionTimeoutMsMin: electionTimeout.min,
    electionTimeoutMsMax: electionTimeout.max,
    ...tlsPaths(values, directory),
  };
}

function checkQuorum(reader: Reader, values: NodeValues): void {
  const { nodes, quorum } = NODE_SETTINGS;
  const derivedQuorum = quorumOf(values.nodes.length);
  reader.check([quorum, nodes], () =>
    values.quorum === null || values.quorum === derivedQuorum
      ? null
      : `expected ${derivedQuorum}, which is floor(${values.nodes.length} / 2) + 1 for the ` +
        `${values.nodes.length} nodes in NODES; remove QUORUM, or correct NODES`,
  );
}

function checkEntry(
  reader: Reader,
  values: NodeValues,
  own: NodeAddress | undefined,
  machine: Machine,
): void {
  const { nodeId, nodes, host } = NODE_SETTINGS;
  if (own === undefined) {
    const ids = values.nodes.map(({ id }) => id).join(', ');
    if (values.nodeId === null)
      reader.check([nodes, nodeId], () => noEntryText(values.nodes, machine));
    else reader.check([nodeId, nodes], () => `expected one of the ids in NODES: ${ids}`);
  } else if (values.host === null) {
    reader.check([nodes, nodeId, host], () => foreignEntryText(own, machine));
  } else if (isLoopback(values.host) && isIP(own.host) !== 0 && !isLoopback(own.host)) {
    const remedy = `expected ${own.host}, which is this node's address in NODES, or 0.0.0.0`;
    reader.check(
      [host, nodes, nodeId],
      () => `${remedy}; other machines cannot reach a loopback address`,
    );
  } else {
    reader.check([host], () => publicHostText(values.host ?? '', machine));
  }
}

function checkPorts(
  reader: Reader,
  { port: client, peerPort: peers, httpPort: http }: Derived,
  own: NodeAddress | undefined,
): void {
  const { nodeId, nodes, port, peerPort, httpPort } = NODE_SETTINGS;
  reader.check([peerPort, nodes, nodeId], () =>
    own === undefined || peers === own.peerPort
      ? null
      : `expected ${own.peerPort}, which is this node's peer port in NODES; or write ` +
        `${own.id}=${own.host}:${own.port}/${peers} in NODES on every node and proxy`,
  );
  reader.check([httpPort, port, nodes, nodeId], () =>
    http > 65_535
      ? `PORT + ${HTTP_PORT_OFFSET} is ${http}, but the highest port is 65535; set HTTP_PORT`
      : null,
  );
  reader.check([httpPort, port, peerPort, nodes, nodeId], () =>
    new Set([client, peers, http]).size === 3
      ? null
      : `expected three different ports, but PORT is ${client}, PEER_PORT is ${peers} and HTTP_PORT is ${http}`,
  );
}

function timeoutOf({ electionTimeout }: NodeValues): MsRange {
  return electionTimeout === 'auto' ? TIMEOUT_WITHOUT_LEADER : electionTimeout;
}

function checkTimes(reader: Reader, values: NodeValues, heartbeatMs: number): void {
  const { heartbeatMs: heartbeat, electionTimeout } = NODE_SETTINGS;
  const most = Math.floor(timeoutOf(values).min / HEARTBEATS_MIN);
  reader.check([heartbeat, electionTimeout], () =>
    heartbeatMs <= most
      ? null
      : `expected at most ${most}ms, a third of the shortest ELECTION_TIMEOUT ` +
        `(${timeoutOf(values).min}ms); or raise ELECTION_TIMEOUT`,
  );
}

/** The others look for this node at its port in NODES, so another PORT is usually a mistake. */
function portOf(
  sources: Sources,
  { port }: NodeValues,
  own: NodeAddress | undefined,
): { readonly port: number; readonly remarks: readonly string[] } {
  const listed = own?.port ?? DEFAULT_PORT;
  if (port === null || port === listed) return { port: listed, remarks: [] };
  const from = sources.given(NODE_SETTINGS.port.name)?.from;
  const differs = `PORT is ${port}, but proxies look for this node at port ${listed}, as NODES says`;
  if (from === 'environment') {
    const remedy = `it is ignored, because it comes from the environment, where it is usually meant for another program. To use it, set RELEVO_PORT=${port}`;
    return { port: listed, remarks: [`${differs}; ${remedy}`] };
  }
  return { port, remarks: [`${differs}; remove PORT, unless port ${listed} is forwarded to it`] };
}

function derivedOf(values: NodeValues, own: NodeAddress | undefined, port: number): Derived {
  const third = Math.floor(timeoutOf(values).min / HEARTBEATS_MIN);
  return {
    nodeId: own?.id ?? 0,
    host: values.host ?? (own === undefined ? '' : listeningHost(own)),
    port,
    peerPort: values.peerPort ?? own?.peerPort ?? 0,
    httpPort: values.httpPort ?? port + HTTP_PORT_OFFSET,
    heartbeatMs: values.heartbeatMs ?? Math.min(HEARTBEAT_MS, third),
  };
}
