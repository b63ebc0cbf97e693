/** Finds the processes that the words of a command mean, such as `bob`, `the leader`, `followers` or `proxy`. */
import { PreconditionFailed } from '../../../services/client/cli/index.js';
import type { Cluster, ClusterNode } from '../cluster.js';
import type { ClusterProcess, ProcessState } from '../process.js';

export const ANY_STATE: readonly ProcessState[] = ['running', 'paused', 'stopped'];

const FILLER = /^(?:the|a|node|nodes|and|from|-9)?$/;
const LEADER = /^(?:leader|master|primary)$/;
const FOLLOWER = /^(?:follower|slave|replica|secondary)s?$/;

/**
 * Returns at least one process, and each only once. `all` and `followers` mean the nodes in one of `states`, and
 * `follower` the first of them. Throws a PreconditionFailed if a word means nothing.
 */
export async function findProcesses(
  cluster: Cluster,
  words: readonly string[],
  states = ANY_STATE,
): Promise<readonly ClusterProcess[]> {
  const all = words.flatMap((word) => word.toLowerCase().split(','));
  const names = all.filter((word) => !FILLER.test(word));
  if (names.length === 0) throw unknownName(cluster, words.join(' '));
  // In `all followers`, the first word adds nothing.
  if (names[0] === 'all' && FOLLOWER.test(names[1] ?? '')) names.shift();
  const found = await Promise.all(names.map((name) => resolveWord(cluster, name, states)));
  return [...new Set(found.flat())];
}

/** Like `findProcesses`, but refuses a proxy. */
export async function findNodes(
  cluster: Cluster,
  words: readonly string[],
  states = ANY_STATE,
): Promise<readonly ClusterNode[]> {
  return (await findProcesses(cluster, words, states)).map(({ name, settings }) => {
    if (settings.kind === 'node') return cluster.node(name);
    throw new PreconditionFailed(
      `${name} is not a node, and has no data; try: logs ${name}, or kill ${name}`,
    );
  });
}

/** Like `findNodes`, but the word must mean exactly one node. */
export async function findNode(cluster: Cluster, word: string): Promise<ClusterNode> {
  const [node, ...others] = await findNodes(cluster, [word]);
  if (node !== undefined && others.length === 0) return node;
  throw new PreconditionFailed(`"${word}" means several nodes; give the name of one`);
}

export function listProcesses({ nodes, proxies }: Cluster): readonly ClusterProcess[] {
  return [...nodes, ...proxies].map(({ process }) => process);
}

/** Returns the words that completion offers for a node. This works without a proxy. */
export function listNodeWords({ nodes }: Cluster): readonly string[] {
  return ['leader', 'follower', ...nodes.map(({ name }) => name)];
}

async function resolveWord(
  cluster: Cluster,
  word: string,
  states: readonly ProcessState[],
): Promise<readonly ClusterProcess[]> {
  if (LEADER.test(word)) return [cluster.process(await requireLeader(cluster))];
  if (word === 'all' || FOLLOWER.test(word)) {
    const leader = word === 'all' ? null : await cluster.leader().catch(() => null);
    const group = cluster.nodes
      .map(({ process }) => process)
      .filter(({ name, state }) => name !== leader && states.includes(state));
    if (group.length > 0) return word === 'all' || word.endsWith('s') ? group : group.slice(0, 1);
    const kind = word === 'all' ? 'node' : 'follower';
    throw new PreconditionFailed(`no ${kind} is ${states.join(' or ')}; see: cluster`);
  }
  // A number is the id of a node, its position in the table, or a process id.
  const number = Number(/^(?:node-?)?(\d+)$/.exec(word)?.[1]);
  const node = cluster.nodes.find(({ id }) => id === number) ?? cluster.nodes[number - 1];
  const found =
    node?.process ??
    listProcesses(cluster).find(({ name, pid }) => name === word || pid === number);
  if (found === undefined) throw unknownName(cluster, word);
  return [found];
}

async function requireLeader(cluster: Cluster): Promise<string> {
  const leader = await cluster.leader().catch(() => undefined);
  if (typeof leader === 'string') return leader;
  const why = leader === null ? 'there is no leader at the moment' : 'the proxy does not answer';
  throw new PreconditionFailed(`${why}; give the name of a node`);
}

function unknownName(cluster: Cluster, word: string): PreconditionFailed {
  const names = listProcesses(cluster).map(({ name }) => name);
  return new PreconditionFailed(
    `unknown name "${word}"; use ${names.join(', ')}, leader, follower or all`,
  );
}
