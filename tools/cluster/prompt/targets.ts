/** Describes the processes of a cluster to the command line, and finds those that the words of a command mean. */
import {
  findNodes,
  findServices,
  type ActionOptions,
  type ExitCode,
  type Invocation,
  type LauncherAction,
  type Service,
  type Services,
} from '#services/client/cli/index.js';
import type { Cluster, ClusterNode } from '../cluster.js';
import type { ClusterProcess, ProcessState } from '../process.js';

export type Action = (
  invocation: Invocation,
  words: readonly string[],
  options: ActionOptions,
) => Promise<ExitCode>;
export type Actions<Name extends LauncherAction> = Readonly<Record<Name, Action>>;

/** A number also means a process by its pid, or a node by its position in the table. */
export function listServices(cluster: Cluster): Services {
  const all = [...cluster.nodes, ...cluster.proxies].map((each, index): Service => {
    const { name, address, port } = each;
    const { state, pid } = each.process;
    const node = 'id' in each ? { id: each.id, dataDirectory: each.dataDirectory } : null;
    const aliases = [address, port, pid ?? [], node === null ? [] : index + 1].flat().map(String);
    return { name, aliases, address, state, pid, node };
  });
  return { all, leader: () => cluster.leader() };
}

export async function findProcesses(
  cluster: Cluster,
  words: readonly string[],
  states?: readonly ProcessState[],
): Promise<readonly ClusterProcess[]> {
  const found = await findServices(listServices(cluster), words, states);
  return found.map(({ name }) => cluster.process(name));
}

export async function findClusterNodes(
  cluster: Cluster,
  words: readonly string[],
  states?: readonly ProcessState[],
): Promise<readonly ClusterNode[]> {
  const found = await findNodes(listServices(cluster), words, states);
  return found.map(({ name }) => cluster.node(name));
}

export function listProcesses({ nodes, proxies }: Cluster): readonly ClusterProcess[] {
  return [...nodes, ...proxies].map(({ process }) => process);
}
