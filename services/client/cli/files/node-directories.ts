/**
 * Finds the data directories that the words of `files`, `cat` and `inspect` mean. This also works for a stopped node.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import process from 'node:process';
import { IDENTITY, LOG, readIdentity, type Identity } from '#core/storage/index.js';
import { findNodes, type NodeService, type Service, type Services } from '../cluster/services.js';
import { StatusUnavailable } from '../cluster/status-client.js';
import { PreconditionFailed, UsageError } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { checkReadable, findLocalDirectories } from './data-directory.js';

/** The timeout for the cluster's status. Without a status, only the directories on this host count. */
const STATUS_TIMEOUT_MS = 3_000;

/** Each word is a path, or means nodes. Without words, it returns the directories of all nodes on this host. */
export async function findDirectories(
  invocation: Invocation,
  words: readonly string[],
): Promise<readonly string[]> {
  const { cli, launcher } = invocation;
  if (words.length === 0)
    return launcher ? findDirectories(invocation, ['all']) : findLocalDirectories(cli);
  const paths = words.filter(isPath);
  const names = words.filter((word) => !paths.includes(word));
  if (names.length === 0) return paths;
  const nodes = await findNodes(await listNodes(invocation), names);
  return [...nodes.map((node) => shortPath(requireLocal(node))), ...paths];
}

/** A folder in the working directory hides a node of the same name only if the folder has files of a node. */
function isPath(word: string): boolean {
  if (word === '.' || word === '..' || /[/\\]/.test(word)) return true;
  return [IDENTITY, LOG].some((name) => existsSync(join(word, name)));
}

/** Returns the nodes that the cluster reports. The files on this host add what the cluster does not know. */
async function listNodes(invocation: Invocation): Promise<Services> {
  const local = listLocalNodes(invocation);
  try {
    const reported = await invocation.services(STATUS_TIMEOUT_MS);
    const all = reported.all.map((service) => {
      if (service.node?.dataDirectory !== null) return service;
      const found = local.find(({ node }) => node?.id === service.node?.id);
      return found === undefined ? service : { ...service, name: found.name, node: found.node };
    });
    return { ...reported, all };
  } catch (error) {
    if (!(error instanceof StatusUnavailable)) throw error;
    if (local.length > 0) return { all: local, leader: () => Promise.reject(error) };
    throw new PreconditionFailed(
      `cannot find a node by its name: ${error.message}\nOn the host of the node, give the path of its data directory, such as ./data/ada`,
    );
  }
}

function listLocalNodes({ cli }: Invocation): readonly Service[] {
  try {
    return findLocalDirectories(cli).flatMap((dataDirectory): Service[] => {
      const identity = findIdentity(dataDirectory);
      if (identity === null) return [];
      const node = { id: identity.nodeId, dataDirectory };
      return [{ name: identity.name, aliases: [], address: '', state: 'stopped', pid: null, node }];
    });
  } catch (error) {
    if (error instanceof UsageError) return [];
    throw error;
  }
}

/** Installed hosts all use the same path. So a directory that exists here may belong to another node. */
function requireLocal({
  name,
  address,
  overEtcd,
  node: { id, dataDirectory },
}: NodeService): string {
  if (overEtcd === true)
    throw new PreconditionFailed(
      `${name} is a member of etcd, whose files Relevo cannot read; try: ls, or history KEY`,
    );
  const remedy = `run this command on the host of ${name} (${address})`;
  if (dataDirectory === null)
    throw new PreconditionFailed(
      `${name} has not reported a data directory; ${remedy}, with the path`,
    );
  const elsewhere = `the files of ${name} are not on this host; ${remedy}`;
  checkReadable(dataDirectory, elsewhere);
  const owner = findIdentity(dataDirectory);
  if (owner !== null && owner.nodeId !== id) throw new PreconditionFailed(elsewhere);
  return dataDirectory;
}

/** Returns null if the file is missing or damaged. `inspect` explains that. */
function findIdentity(directory: string): Identity | null {
  try {
    return readIdentity(readFileSync(join(directory, IDENTITY)));
  } catch {
    return null;
  }
}

/** Returns a path below the working directory as a relative path, and any other path unchanged. */
export function shortPath(path: string): string {
  const short = relative(process.cwd(), path) || '.';
  return short.startsWith('..') ? path : short;
}
