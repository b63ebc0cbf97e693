/**
 * Loads the configuration of a node. It reads the settings (settings/node.ts), finds the node's own entry in NODES,
 * computes the defaults that depend on other settings, and checks that the settings fit together.
 */
import { isIP } from 'node:net';
import { resolve } from 'node:path';
import { isLoopback } from '../tls/index.js';
import { isOwnHost, thisMachine, type Machine } from './host/machine.js';
import {
  checkCopiedId,
  checkEntryAddress,
  defaultListenAddress,
  explainMissingEntry,
  findOwnEntry,
  checkListenAddress,
} from './host/own-entry.js';
import { deriveNodeLimits, type NodeLimits } from './limits.js';
import {
  computeClusterId,
  DEFAULT_PORT,
  HTTP_PORT_OFFSET,
  formatNodeList,
  offsetPort,
  quorumSize,
  type NodeAddress,
} from './node-list.js';
import { withDirectoryCluster } from './sources/directory-cluster.js';
import type { MsRange } from './parsers.js';
import { deepFreeze, SettingsReader } from './reader.js';
import { CLUSTER_SETTINGS, NODE_SETTINGS } from './settings/index.js';
import type { ValuesOf } from './setting.js';
import type { Environment } from './sources/names.js';
import { openSources, type Sources } from './sources/sources.js';
import { checkNodeTls, resolveTlsPaths } from './tls-check.js';
import type { MemoryBudget } from '#core/memory/budget.js';
import { budgetMemory, warnAboutMemory } from './host/capacity.js';

/** If one of these is set, the node does not belong to the cluster that `npm start` keeps in the directory. */
const CLUSTER_SELECTORS = ['NODES', 'CLUSTER_NAME', 'DATA_DIR'];
/**
 * Each of these settings selects one specific node. Without them, the process may become any local node
 * that is not running.
 */
const NODE_SELECTORS = ['NODE_ID', 'NODE_NAME', 'DATA_DIR', 'HTTP_PORT'];
/** With ELECTION_TIMEOUT=auto, a node uses this range while it knows no leader. */
const TIMEOUT_WITHOUT_LEADER: MsRange = { min: 1_000, max: 2_000 };
const DEFAULT_HEARTBEAT_MS = 100;
/** The shortest election timeout must be at least this many heartbeats. */
const HEARTBEATS_MIN = 3;
/** The default names by node id. In the default NODES, the ids equal the ports. */
const WELL_KNOWN_NAMES: ReadonlyMap<number, string> = new Map([
  [1, 'ada'],
  [2, 'bob'],
  [3, 'cy'],
  [6787, 'ada'],
  [6788, 'bob'],
  [6789, 'cy'],
]);

type NodeValues = ValuesOf<typeof NODE_SETTINGS>;

/**
 * The settings (settings/node.ts) with their defaults, and what follows from them.
 * Times are in milliseconds, sizes in bytes.
 */
export interface NodeConfig extends NodeValues, NodeLimits {
  readonly memory: MemoryBudget;
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly peerPort: number;
  readonly httpPort: number;
  readonly heartbeatMs: number;
  readonly name: string;
  /** NODES in its canonical form: `id=host:port` entries, sorted by id and separated by commas. */
  readonly nodeList: string;
  /**
   * True if the user has not set NODES, and the list is that of the cluster that `npm start` has left in the directory.
   */
  readonly hasSavedNodes: boolean;
  /** The id with which a new cluster forms. A node that has data keeps the id in its data directory. */
  readonly clusterId: string;
  /** If true, this node never helps to found a cluster. */
  readonly mustJoin: boolean;
  /** An absolute path. */
  readonly dataDirectory: string;
  /**
   * True if the election timeout adapts to the measured delays. The range below then applies only
   * while no leader is known.
   */
  readonly adaptive: boolean;
  readonly electionTimeoutMsMin: number;
  /** If equal to the minimum, the timeout is fixed, and a lost connection does not start an early election. */
  readonly electionTimeoutMsMax: number;
  /** Sentences for the log about settings that are ignored or probably wrong. */
  readonly warnings: readonly string[];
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
  const allSources = withDirectoryCluster(sources, directory, CLUSTER_SELECTORS);
  const reader = new SettingsReader(allSources);
  const values = reader.read(NODE_SETTINGS);
  const ownEntry = findOwnEntry(values.nodes, values.nodeId, machine);
  const { port, warnings } = choosePort(sources, values, ownEntry);
  const tlsWarnings = checkNodeTls(reader, values, [NODE_SETTINGS.host, values.host], values.nodes);
  const timeout =
    values.electionTimeout === 'auto' ? TIMEOUT_WITHOUT_LEADER : values.electionTimeout;
  const heartbeatMsMax = Math.floor(timeout.min / HEARTBEATS_MIN);
  // Without `ownEntry`, some values are placeholders. They are never used, because `checkEntry` then reports an error.
  const nodeId = ownEntry?.id ?? 0;
  const name = values.name ?? WELL_KNOWN_NAMES.get(nodeId) ?? `node-${nodeId}`;
  const memory = budgetMemory(values.memoryBytesMax, 'node');
  const config: NodeConfig = {
    ...values,
    ...deriveNodeLimits(values, memory),
    memory,
    ...resolveTlsPaths(values, directory),
    nodeId,
    name,
    host: values.host ?? (ownEntry === undefined ? '' : defaultListenAddress(ownEntry)),
    port,
    peerPort: ownEntry?.peerPort ?? 0,
    httpPort: values.httpPort ?? offsetPort(port, HTTP_PORT_OFFSET),
    nodeList: formatNodeList(values.nodes),
    hasSavedNodes: allSources !== sources,
    clusterId: computeClusterId(values.clusterName, values.nodes),
    mustJoin: values.clusterState === 'existing',
    dataDirectory: resolve(directory, values.dataDirectory ?? `data/${name}`),
    heartbeatMs: values.heartbeatMs ?? Math.min(DEFAULT_HEARTBEAT_MS, heartbeatMsMax),
    adaptive: values.electionTimeout === 'auto',
    electionTimeoutMsMin: timeout.min,
    electionTimeoutMsMax: timeout.max,
    warnings: [
      ...sources.warnings,
      ...warnings,
      ...tlsWarnings,
      ...warnAboutMemory(values.memoryBytesMax),
    ],
  };
  checkQuorum(reader, values);
  checkEntry(reader, values, ownEntry, machine);
  checkPorts(reader, config);
  reader.check([NODE_SETTINGS.heartbeatMs, NODE_SETTINGS.electionTimeout], () =>
    config.heartbeatMs <= heartbeatMsMax
      ? null
      : `expected at most ${heartbeatMsMax}ms, a third of the shortest ELECTION_TIMEOUT ` +
        `(${timeout.min}ms); or raise ELECTION_TIMEOUT`,
  );
  reader.finish();
  return deepFreeze(config);
}

/**
 * Returns the configuration of each node that this process may become, sorted by id. There are several if NODES
 * lists several on this machine, as its default does, and no setting selects one. Arguments and errors are those of
 * `loadNodeConfig`, but `words` may begin with the node's port or id, and its election timeout: `6787 10s`.
 */
export function loadNodeChoices(
  words: readonly string[],
  environment: Environment,
  directory: string,
  machine: Machine = thisMachine(),
): NodeConfig[] {
  const { portOrId, argv } = splitArguments(words);
  const load = (...flags: string[]): NodeConfig =>
    loadNodeConfig([...flags, ...argv], environment, directory, machine);
  const sources = openSources(NODE_SETTINGS, argv, environment, directory);
  const { nodes } = new SettingsReader(
    withDirectoryCluster(sources, directory, CLUSTER_SELECTORS),
  ).read(CLUSTER_SETTINGS);
  const localNodes = nodes.filter(({ host }) => isOwnHost(machine, host));
  if (portOrId !== null) {
    const id = localNodes.find(({ port }) => String(port) === portOrId)?.id ?? portOrId;
    return [load(`--node-id=${id}`)];
  }
  // PORT in the environment is meant for another program: see `choosePort`.
  const hasPort = (sources.given('PORT')?.from ?? 'environment') !== 'environment';
  const isSelected = hasPort || NODE_SELECTORS.some((name) => sources.given(name) !== undefined);
  if (isSelected || localNodes.length < 2) return [load()];
  return localNodes.map(({ id }) => load(`--node-id=${id}`));
}

/** Splits `[PORT [TIMEOUT]] [flags]`, and turns the timeout into a flag. npm passes such words on without a `--`. */
function splitArguments(words: readonly string[]): {
  portOrId: string | null;
  argv: readonly string[];
} {
  const [first = '', second, ...rest] = words;
  if (!/^\d+$/.test(first)) return { portOrId: null, argv: words };
  if (second === undefined || second.startsWith('-'))
    return { portOrId: first, argv: words.slice(1) };
  return { portOrId: first, argv: [`${NODE_SETTINGS.electionTimeout.flag}=${second}`, ...rest] };
}

function checkQuorum(reader: SettingsReader, values: NodeValues): void {
  const { nodes, quorum } = NODE_SETTINGS;
  const derivedQuorum = quorumSize(values.nodes.length);
  reader.check([quorum, nodes], () =>
    values.quorum === null || values.quorum === derivedQuorum
      ? null
      : `expected ${derivedQuorum}, which is floor(${values.nodes.length} / 2) + 1 for the ` +
        `${values.nodes.length} nodes in NODES; remove QUORUM, or correct NODES`,
  );
}

/** Checks that NODES has an entry for this node, and that other machines can reach the node at that address. */
function checkEntry(
  reader: SettingsReader,
  values: NodeValues,
  ownEntry: NodeAddress | undefined,
  machine: Machine,
): void {
  const { nodeId, nodes, host } = NODE_SETTINGS;
  if (ownEntry === undefined) {
    const ids = values.nodes.map(({ id }) => id).join(', ');
    if (values.nodeId === null)
      reader.check([nodes, nodeId], () => explainMissingEntry(values.nodes, machine));
    else reader.check([nodeId, nodes], () => `expected one of the ids in NODES: ${ids}`);
  } else if (values.host === null) {
    reader.check([nodeId, nodes, host], () => checkCopiedId(ownEntry, values.nodes, machine));
    reader.check([nodes, nodeId, host], () => checkEntryAddress(ownEntry, machine));
  } else if (isLoopback(values.host) && isIP(ownEntry.host) !== 0 && !isLoopback(ownEntry.host)) {
    const remedy = `expected ${ownEntry.host}, which is this node's address in NODES, or 0.0.0.0`;
    reader.check(
      [host, nodes, nodeId],
      () => `${remedy}; other machines cannot reach a loopback address`,
    );
  } else {
    reader.check([host], () => checkListenAddress(values.host ?? '', machine));
  }
}

function checkPorts(reader: SettingsReader, { port, peerPort, httpPort }: NodeConfig): void {
  const settings = NODE_SETTINGS;
  reader.check([settings.httpPort, settings.port, settings.nodes, settings.nodeId], () =>
    new Set([port, peerPort, httpPort]).size === 3
      ? null
      : `expected three different ports, but PORT is ${port}, the peer port in NODES is ${peerPort} and HTTP_PORT is ${httpPort}`,
  );
}

/** Proxies look for this node at its port in NODES, so another PORT is usually a mistake. */
function choosePort(
  sources: Sources,
  { port }: NodeValues,
  ownEntry: NodeAddress | undefined,
): { readonly port: number; readonly warnings: readonly string[] } {
  const listedPort = ownEntry?.port ?? DEFAULT_PORT;
  if (port === null || port === listedPort) return { port: listedPort, warnings: [] };
  const from = sources.given(NODE_SETTINGS.port.name)?.from;
  const mismatch = `PORT is ${port}, but proxies look for this node at port ${listedPort}, as NODES says`;
  if (from === 'environment') {
    const remedy = `Relevo ignores PORT in the environment, because it is usually meant for another program. To use this port, set RELEVO_PORT=${port}`;
    return { port: listedPort, warnings: [`${mismatch}; ${remedy}`] };
  }
  return {
    port,
    warnings: [`${mismatch}; remove PORT, unless port ${listedPort} is forwarded to it`],
  };
}
