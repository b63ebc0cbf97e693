/**
 * Creates the first node of a new cluster from saved data, for `relevo restore` and `relevo recover`. The other nodes
 * start empty, and get the data from this one (docs/decisions/restore-once.md).
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { LineTooLong, restoreDirectory } from '../../../../core/storage/index.js';
import { quorumSize } from '../../../../runtime/config/node-list.js';
import { isLockFile } from '../../../../runtime/lifecycle/index.js';
import { UsageError } from '../exit-code.js';
import { makeDirectory } from '../files/disk-operations.js';
import { whileLocked } from '../files/locked-directory.js';

/** The settings of the first node. `nodes` are all voters of the new cluster, including this one. */
export interface FirstNode {
  readonly dataDirectory: string;
  readonly clusterName: string;
  readonly nodeId: number;
  readonly name: string;
  readonly nodes: readonly { readonly id: number }[];
}

/**
 * Writes the data directory with these lines of a state, and returns the random id of the new cluster. After a failure
 * it removes what it has written. Throws as `requireEmpty` and `whileLocked` do.
 */
export async function createCluster(node: FirstNode, lines: Iterable<string>): Promise<string> {
  const { nodeId, name, dataDirectory } = node;
  const clusterId = `${node.clusterName}-${randomBytes(4).toString('hex')}`;
  const identity = { clusterId, nodeId, name, storeId: randomBytes(8).toString('hex') };
  const voters = node.nodes.map(({ id }) => id);
  const createsDirectory = !existsSync(dataDirectory);
  // This leaves a lock file that says "released". Without it, the node would wait ten seconds for its directory.
  await whileLocked(dataDirectory, () => {
    requireEmpty(dataDirectory);
    try {
      makeDirectory(dataDirectory, restoreDirectory(identity, voters, lines, Date.now()));
    } catch (error) {
      const written = createsDirectory ? ['.'] : listEntries(dataDirectory);
      for (const name of written)
        rmSync(join(dataDirectory, name), { recursive: true, force: true });
      throw error instanceof LineTooLong ? new UsageError(error.message) : error;
    }
  });
  return clusterId;
}

/** Throws a UsageError unless the directory is missing, or has only lock files. */
export function requireEmpty(directory: string): void {
  if (!existsSync(directory)) return;
  if (listEntries(directory).every((name) => isLockFile(directory, name))) return;
  throw new UsageError(
    `${directory} is not empty, and nothing was changed. A restore makes a new cluster: name a new directory with --data-dir. ` +
      'To bring back keys in a running cluster, use: relevo undo',
  );
}

/** Says how to start a new cluster with this number of nodes. */
export function describeStart(nodeCount: number): string {
  if (nodeCount === 1) return 'next: start this node. It is the only one, so it serves at once';
  return (
    'next: start this node. Do not restore the others: start them with new, empty data directories and CLUSTER_STATE=existing. ' +
    `They get the data by themselves. The cluster serves when ${quorumSize(nodeCount)} of the ${nodeCount} nodes have it`
  );
}

/** Leaves out lost+found, which a new file system has at its root, and the file of macOS's Finder. */
const listEntries = (directory: string): string[] =>
  readdirSync(directory).filter((name) => name !== 'lost+found' && name !== '.DS_Store');
