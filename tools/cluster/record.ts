/**
 * Reads and writes the record of a local cluster: `cluster.json` in its data directory, which lists the nodes and their
 * ports. With this record, the next `npm start` runs the same cluster, and `--fresh` deletes only what belongs to that
 * cluster.
 */
import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { clusterNameOf } from '#core/identity/cluster-id.js';
import { shellQuote } from '#core/text/shell-quote.js';
import { IDENTITY, readIdentity } from '#core/storage/index.js';
import {
  DATA_ROOT,
  DIRECTORY_MODE,
  describePortHolder,
  parseNodeAddress,
} from '#runtime/config/index.js';
import { FIRST_NODE_PORT, isPortFree, portsFrom, type NodePorts } from './ports.js';
import { writeAtomically } from '#runtime/lifecycle/atomic-file.js';
import { isAlive } from '#runtime/config/host/machine.js';
import { readLock } from '#runtime/lifecycle/lock/record.js';
import { ClusterError } from './error.js';
import { findFormerNodes, identityIn } from './former-nodes.js';
import { COMMAND_NAMES } from '#runtime/text/command-names.js';

const RECORD_FILE = 'cluster.json';
export const LOG_DIRECTORY = 'logs';
const FORMAT = 1;

export interface NodeRecord extends NodePorts {
  readonly id: number;
  readonly name: string;
}

export interface ClusterRecord {
  readonly format: number;
  readonly clusterName: string;
  readonly host: string;
  readonly nodes: readonly NodeRecord[];
}

/**
 * Returns null if the directory is missing or empty. Throws a ClusterError if the record is damaged, or the directory
 * has foreign files.
 */
export function readRecord(dataDirectory: string): ClusterRecord | null {
  const file = join(dataDirectory, RECORD_FILE);
  if (!existsSync(file)) {
    const record = inferDefaultRecord(dataDirectory);
    if (record === null) refuseForeignDirectory(dataDirectory);
    return record;
  }
  const text = readFileSync(file, 'utf8');
  try {
    return validateRecord(JSON.parse(text));
  } catch (error) {
    throw new ClusterError(
      'bad-record',
      `cannot use ${file} (${error instanceof Error ? error.message : String(error)}); ` +
        'correct the file, or rename it and start again.',
    );
  }
}

/**
 * Recognises a cluster that `npm run leader`, `npm run follower` or `relevo restore` has created with the default
 * settings, because these commands write no record. Returns null otherwise.
 */
function inferDefaultRecord(dataDirectory: string): ClusterRecord | null {
  const host = '127.0.0.1';
  const nodes = ['ada', 'bob', 'cy'].map((name, at) => ({
    id: FIRST_NODE_PORT + at,
    name,
    ...portsFrom(FIRST_NODE_PORT + at),
  }));
  const identities = nodes
    .map(({ name }) => join(dataDirectory, name, IDENTITY))
    .filter(existsSync)
    .map((file) => readIdentity(readFileSync(file)))
    .filter((identity) => identity !== null);
  // A restored cluster has a random id, so only its name and its voters show the settings.
  const ids = nodes.map(({ id }) => id).join();
  const isDefault =
    identities.every(({ clusterId }) => clusterNameOf(clusterId) === 'relevo') &&
    identities.some(({ voters }) => voters.join() === ids);
  return isDefault ? newRecord('relevo', host, nodes) : null;
}

/** Replaces the file atomically: after a crash, either the old or the new version exists. */
export function writeRecord(dataDirectory: string, record: ClusterRecord): void {
  mkdirSync(dataDirectory, { recursive: true, mode: DIRECTORY_MODE });
  const file = join(dataDirectory, RECORD_FILE);
  writeAtomically({ path: file, text: `${JSON.stringify(record, null, 2)}\n` });
}

export function newRecord(
  clusterName: string,
  host: string,
  nodes: readonly NodeRecord[],
): ClusterRecord {
  return { format: FORMAT, clusterName, host, nodes };
}

/**
 * Throws a ClusterError that says how to reach the cluster in this directory, if one of its nodes runs.
 * The lock of a killed node stays, and another process may have got its id, so the port must be in use too.
 */
export async function refuseRunningCluster(dataDirectory: string, isFresh: boolean): Promise<void> {
  const record = readRecord(dataDirectory);
  for (const { name, port } of record?.nodes ?? []) {
    const lock = (await readLock(join(dataDirectory, name))).record;
    if (lock?.state !== 'held' || !isAlive(lock.processId)) continue;
    if (await isPortFree(port, record?.host)) continue;
    const { client, startWithFlags } = COMMAND_NAMES;
    throw new ClusterError(
      'port-busy',
      [
        `${isFresh ? 'nothing was deleted, because ' : ''}the cluster in ${dataDirectory} is running already.`,
        `  To open another prompt for it: ${client.replace(/ --$/, '')}`,
        '  To return to a prompt that you have left with Ctrl+Z: fg',
        '  To stop it, press Ctrl+C in each terminal that has started a part of it.',
        `  For a second, empty cluster: ${startWithFlags} --data DIR`,
      ].join('\n'),
    );
  }
}

/**
 * Removes what a cluster created in the directory, and nothing else. Returns whether there was anything.
 * Throws, and removes nothing, if it cannot remove everything, if a node may still run and write into the new data, or
 * if one of the `nextNodes` would start with data that stays.
 */
export async function wipe(
  dataDirectory: string,
  nextNodes: readonly NodeRecord[] = [],
): Promise<boolean> {
  const record = readRecord(dataDirectory);
  if (record === null) return false;
  for (const { name, port } of record.nodes) {
    if (await isPortFree(port, record.host)) continue;
    throw new ClusterError(
      'port-busy',
      `nothing was deleted, because port ${port} of ${name} in ${dataDirectory} is in use by ` +
        `${describePortHolder(port)}; stop that process first.`,
    );
  }
  const former = findFormerNodes(dataDirectory, join(dataDirectory, LOG_DIRECTORY), record);
  for (const name of former) await refuseRunningNode(join(dataDirectory, name));
  // The members and the logs identify the former nodes, so they go later: a wipe that is interrupted can be repeated.
  const names = [...former, ...record.nodes.map((node) => node.name), LOG_DIRECTORY, RECORD_FILE];
  for (const { name } of nextNodes) {
    if (names.includes(name) || !existsSync(join(dataDirectory, name, IDENTITY))) continue;
    throw new ClusterError(
      'foreign-directory',
      `nothing was deleted, because ${join(dataDirectory, name)} has data that is not of this cluster, ` +
        `and the new node ${name} needs that folder; move it away.`,
    );
  }
  const paths = names.map((name) => join(dataDirectory, name));
  accessSync(dataDirectory, constants.W_OK);
  for (const path of paths) checkRemovable(path);
  for (const path of paths) rmSync(path, { recursive: true, force: true });
  return true;
}

/** A killed node leaves its lock, and another process may have got its id. So the node's port must be in use too. */
async function refuseRunningNode(directory: string): Promise<void> {
  const lock = (await readLock(directory)).record;
  if (lock?.state !== 'held' || !isAlive(lock.processId)) return;
  const address = parseNodeAddress(identityIn(directory)?.address ?? '');
  if (address !== null && (await isPortFree(address.port, address.host))) return;
  throw new ClusterError(
    'port-busy',
    `nothing was deleted, because the node in ${directory} still runs (pid ${lock.processId}); stop that process first.`,
  );
}

/** Throws an error of the file system if `path` is a directory that this user cannot empty. */
function checkRemovable(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) return;
  accessSync(path, constants.W_OK);
  for (const name of readdirSync(path)) checkRemovable(join(path, name));
}

/** The command that deletes the cluster in this directory (an absolute path), and starts a new one there. */
export function freshCommand(dataDirectory: string): string {
  const data = dataDirectory === resolve(DATA_ROOT) ? '' : ` --data ${shellQuote(dataDirectory)}`;
  return `${COMMAND_NAMES.startWithFlags}${data} --fresh`;
}

/** Throws if the directory has files but no record, because the directory then belongs to another program. */
function refuseForeignDirectory(dataDirectory: string): void {
  if (!existsSync(dataDirectory)) return;
  if (!statSync(dataDirectory).isDirectory()) {
    throw new ClusterError(
      'foreign-directory',
      `${dataDirectory} is not a directory; choose one with --data DIR.`,
    );
  }
  const names = readdirSync(dataDirectory).filter((name) => !name.startsWith('.'));
  const [found] = names;
  if (found === undefined) return;
  const advice = ['.', ...names].some((name) => existsSync(join(dataDirectory, name, IDENTITY)))
    ? `start each of its nodes with ${COMMAND_NAMES.node} and its settings, and then ${COMMAND_NAMES.proxy}.`
    : 'choose an empty directory with --data DIR.';
  throw new ClusterError(
    'foreign-directory',
    `${dataDirectory} contains "${found}" but no ${RECORD_FILE}, so ${COMMAND_NAMES.start} did not make it; ${advice}`,
  );
}

function validateRecord(value: unknown): ClusterRecord {
  const record = value as ClusterRecord;
  if (typeof value !== 'object' || value === null || record.format !== FORMAT) {
    throw new Error(`the format is not ${FORMAT}`);
  }
  const isValid =
    typeof record.clusterName === 'string' &&
    typeof record.host === 'string' &&
    Array.isArray(record.nodes) &&
    record.nodes.length > 0 &&
    record.nodes.every(isNodeRecord);
  if (!isValid) throw new Error('a field is missing or has the wrong type');
  return record;
}

function isNodeRecord(node: NodeRecord): boolean {
  const numbers = [node.id, node.port, node.peerPort, node.httpPort];
  // The name is also a directory name, and `--fresh` deletes that directory.
  return (
    numbers.every((number) => Number.isInteger(number) && number > 0) && /^[\w-]+$/.test(node.name)
  );
}
