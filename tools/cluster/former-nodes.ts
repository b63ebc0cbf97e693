/**
 * Finds the data of nodes that a local cluster has had, and that its record does not list: removed nodes, and nodes
 * that were added by hand. The folders themselves tell, so a copy of a node, or a foreign node, is not found.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { clusterNameOf } from '#core/identity/cluster-id.js';
import { IDENTITY, readIdentity, type Identity } from '#core/storage/index.js';

export interface KnownCluster {
  readonly clusterName: string;
  readonly nodes: readonly { readonly name: string }[];
}

/** Returns the names of their folders. `logDirectory` has a log for each node that `npm start` has run. */
export function findFormerNodes(
  dataDirectory: string,
  logDirectory: string,
  { clusterName, nodes }: KnownCluster,
): string[] {
  const members = nodes.map(({ name }) => name);
  const clusterIds = members.map((name) => identityIn(join(dataDirectory, name))?.clusterId);
  return readdirSync(dataDirectory).filter((name) => {
    if (members.includes(name) || !existsSync(join(dataDirectory, name, IDENTITY))) return false;
    const identity = identityIn(join(dataDirectory, name));
    const hasRunHere = existsSync(join(logDirectory, `${name}.log`));
    if (identity === null) return hasRunHere;
    if ((identity.directory ?? identity.name) !== name) return false;
    // The members have another id after a restore, and none if their folders are gone.
    const hasSameName = clusterNameOf(identity.clusterId) === clusterName;
    return clusterIds.includes(identity.clusterId) || (hasRunHere && hasSameName);
  });
}

/** Returns null if the file is missing or damaged. */
export function identityIn(directory: string): Identity | null {
  try {
    return readIdentity(readFileSync(join(directory, IDENTITY)));
  } catch {
    return null;
  }
}
