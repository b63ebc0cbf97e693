/**
 * Finds the cluster that belongs to the working directory, so that commands there need no flags.
 * `npm start` keeps its cluster in `data`, and describes it in `data/cluster.json`. While the cluster runs,
 * a file in `data/.running` has the addresses of its proxies. A proxy that is started by hand writes such a file too.
 * A setting that names another cluster takes precedence.
 */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { DIRECTORY_MODE, FILE_MODE } from '../host/file-modes.js';
import { isAlive } from '../host/machine.js';
import { formatNodeList, PEER_PORT_OFFSET } from '../node-list.js';
import type { GivenValue, Sources } from './sources.js';
import { COMMAND_NAMES } from '../../text/command-names.js';

/** The default directory of the cluster of `npm start`. */
export const DATA_ROOT = 'data';
const CLUSTER_FILE = 'cluster.json';
const RUNNING_DIRECTORY = '.running';

/** The running proxies of a cluster, and the process that started them. */
export interface RunningProxies {
  readonly processId: number;
  /** The id or the name of the cluster, or null in front of etcd. */
  readonly clusterId: string | null;
  /** The addresses of etcd's members, which tell two etcd clusters apart. */
  readonly etcd?: string;
  /** The addresses of the proxies, each as `host:port`. */
  readonly endpoints: readonly string[];
  /** The addresses of their nodes, at the start. */
  readonly nodes?: readonly string[];
  /** The certificates for clients on this host, or null if the proxies do not use TLS. */
  readonly tlsDirectory: string | null;
}

export type DirectoryCluster =
  | { readonly type: 'none' }
  /** The cluster is stopped, or several are running. `problem` tells the user what to do. */
  | { readonly type: 'unreachable'; readonly problem: string }
  | ({ readonly type: 'running' } & Omit<RunningProxies, 'processId'>);

/** Writes the file of a running cluster. Returns a function that removes it. Throws errors of the file system. */
export function registerProxies(dataRoot: string, running: RunningProxies): () => void {
  const directory = join(dataRoot, RUNNING_DIRECTORY);
  const firstCreated = mkdirSync(directory, { recursive: true, mode: DIRECTORY_MODE });
  const file = join(directory, `${running.processId}.json`);
  writeFileSync(file, `${JSON.stringify(running)}\n`, { mode: FILE_MODE });
  return () => {
    rmSync(file, { force: true });
    removeIfEmpty(directory);
    // Remove `dataRoot` too, but only if `mkdirSync` above had to create it.
    if (firstCreated !== undefined && firstCreated !== directory) removeIfEmpty(dataRoot);
  };
}

function removeIfEmpty(directory: string): void {
  try {
    rmdirSync(directory);
  } catch {
    // Another process has a file there, or has already removed the directory.
  }
}

/** `endpointsExample` shows the user how to name another cluster. */
export function findDirectoryCluster(dataRoot: string, endpointsExample: string): DirectoryCluster {
  const running = readRunningProxies(join(dataRoot, RUNNING_DIRECTORY));
  const [first] = running;
  if (first === undefined) {
    if (readSavedCluster(dataRoot) === null) return { type: 'none' };
    const problem =
      `the cluster of this directory (${dataRoot}) is not running; start it with ${COMMAND_NAMES.start}, or wait for ` +
      `its proxy if you have started that yourself, or connect to another cluster with ${endpointsExample}`;
    return { type: 'unreachable', problem };
  }
  const endpoints = running.flatMap((each) => each.endpoints);
  if (running.some(({ clusterId, etcd }) => clusterId !== first.clusterId || etcd !== first.etcd)) {
    const problem = `proxies of several clusters run in this directory (${endpoints.join(', ')}); choose one with ${endpointsExample}`;
    return { type: 'unreachable', problem };
  }
  const { clusterId, nodes = [], tlsDirectory } = first;
  return { type: 'running', clusterId, endpoints, nodes, tlsDirectory };
}

/**
 * Adds the saved cluster as the last source of settings, so that a node or a proxy that is started by hand joins it.
 * Returns `sources` unchanged if the user has set one of the settings in `selectors`.
 */
export function withDirectoryCluster(
  sources: Sources,
  directory: string,
  selectors: readonly string[],
): Sources {
  const dataRoot = join(directory, DATA_ROOT);
  const selectsAnother = selectors.some((name) => sources.given(name) !== undefined);
  const saved = selectsAnother ? null : readSavedCluster(dataRoot, sources.given('NODE_ID')?.text);
  if (saved === null) return sources;
  const from = join(dataRoot, CLUSTER_FILE);
  return {
    ...sources,
    given: (name): GivenValue | undefined => {
      const text = saved.get(name);
      return (
        sources.given(name) ?? (text === undefined ? undefined : { text, from, place: 'saved' })
      );
    },
  };
}

/** Returns the saved settings by name, or null if there is no valid file. `nodeId` selects the value of NODE_NAME. */
function readSavedCluster(
  dataRoot: string,
  nodeId?: string,
): ReadonlyMap<string, string | undefined> | null {
  const saved = readJson(join(dataRoot, CLUSTER_FILE)) as Partial<SavedCluster> | null;
  if (typeof saved?.clusterName !== 'string' || typeof saved.host !== 'string') return null;
  const { host, nodes: savedNodes = [] } = saved;
  if (!isNonEmptyArray(savedNodes)) return null;
  const nodes = savedNodes.map(({ id, port, peerPort = port + PEER_PORT_OFFSET }) => ({
    id,
    host,
    port,
    peerPort,
  }));
  return new Map([
    ['NODES', formatNodeList(nodes)],
    ['CLUSTER_NAME', saved.clusterName],
    ['NODE_NAME', savedNodes.find(({ id }) => String(id) === nodeId)?.name],
  ]);
}

function isNonEmptyArray(value: unknown): boolean {
  return Array.isArray(value) && value.length > 0;
}

/** The parts of the file that are needed here. tools/cluster/record.ts writes and checks the whole file. */
interface SavedCluster {
  readonly clusterName: string;
  readonly host: string;
  readonly nodes: readonly {
    readonly id: number;
    readonly name?: string;
    readonly port: number;
    readonly peerPort?: number;
  }[];
}

/** Ignores files of processes that ended without removing them. */
function readRunningProxies(directory: string): readonly RunningProxies[] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory)
    .sort()
    .map((name) => readJson(join(directory, name)) as RunningProxies | null)
    .filter((each) => each !== null)
    .filter(({ processId }) => isAlive(processId));
}

/** Returns null if the file is unreadable or not JSON. Another program may have a directory called `data` too. */
function readJson(file: string): unknown {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return null;
  }
}
