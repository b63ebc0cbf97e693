/** Runs `relevo`, as an operator would. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import type { Cluster, ClusterNode } from '#tools/cluster/index.js';
import { REPOSITORY } from '../repository.js';

const RELEVO = join(REPOSITORY, 'services/client/bin/relevo.js');

/** Returns both outputs. Rejects if the exit status is not the expected one. For `launcher`, see `ProcessSettings`. */
export function relevo(
  args: readonly string[],
  expectedStatus = 0,
  launcher: readonly string[] = [],
): Promise<string> {
  const [program = '', ...words] = [...launcher, process.execPath, RELEVO, ...args];
  return new Promise((resolve, reject) => {
    const child = execFile(program, words, (_error, stdout, stderr) => {
      const [status, output] = [child.exitCode, stdout + stderr];
      if (status === expectedStatus) resolve(output);
      else reject(new Error(`relevo ${args.join(' ')} ended with ${String(status)}: ${output}`));
    });
  });
}

export const endpointsOf = (cluster: Cluster): string =>
  `--endpoints=${cluster.endpoints.join(',')}`;

/** The options with which `relevo` reaches the cluster, as root if it has users. */
export function connectionOf(cluster: Cluster): string[] {
  const { tlsDirectory } = cluster;
  return [
    endpointsOf(cluster),
    ...(tlsDirectory === undefined ? [] : [`--tls-dir=${tlsDirectory}`]),
  ];
}

export async function member(cluster: Cluster, ...args: readonly string[]): Promise<void> {
  await relevo(['member', ...args, ...connectionOf(cluster)]);
}

/** Adds a node that does not run yet, starts it, and makes it a voter. */
export async function addVoter(
  cluster: Cluster,
  { id, name, address }: ClusterNode,
): Promise<void> {
  await member(cluster, 'add', `${id}=${address}`);
  await cluster.start(name);
  await member(cluster, 'promote', String(id));
}
