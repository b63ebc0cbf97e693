/**
 * Finds the nodes and proxies that the words of a command mean, such as `bob`, `the leader`, `followers` or `proxy`.
 */
import type { ClusterResponse } from '#proto/generated/relevo/v1/admin.js';
import { PreconditionFailed } from '../exit-code.js';
import { findLeader } from './status-client.js';

export type ServiceState = 'running' | 'paused' | 'stopped';
export const ANY_STATE: readonly ServiceState[] = ['running', 'paused', 'stopped'];

export interface Service {
  readonly name: string;
  /** Other words that mean this service, such as its port. */
  readonly aliases: readonly string[];
  readonly address: string;
  /** Without a launcher, `stopped` only means that the proxy has no connection to this service. */
  readonly state: ServiceState;
  readonly pid: number | null;
  readonly overEtcd?: boolean;
  /** The id and the data directory of a node, or null for a proxy. */
  readonly node: { readonly id: number; readonly dataDirectory: string | null } | null;
}

export type NodeService = Service & { readonly node: object };

export interface Services {
  readonly all: readonly Service[];
  /** Returns the name of the leader, or null if there is none. Rejects if the proxy does not answer. */
  leader(): Promise<string | null>;
}

/** People type these words around a name, as in `kill -9 the leader` or `cut ada from bob`. */
const IGNORED_WORD = /^(?:the|a|node|nodes|and|from|-9)?$/i;
const LEADER = /^(?:leader|master|primary)$/i;
const FOLLOWER = /^(?:follower|slave|replica|secondary)s?$/i;

/** Returns the nodes that a proxy or a node has reported. */
export function reportedServices(response: ClusterResponse): Services {
  const all = response.nodes.flatMap(({ state, address, connected }): Service | [] => {
    if (state === undefined) return [];
    const port = address.replace(/.*:/, '');
    return {
      name: state.name || String(state.nodeId),
      aliases: [address, port],
      address,
      state: connected ? 'running' : 'stopped',
      pid: connected && state.processId !== 0 ? state.processId : null,
      overEtcd: response.overEtcd === true,
      node: { id: state.nodeId, dataDirectory: state.dataDirectory || null },
    };
  });
  return { all, leader: () => Promise.resolve(findLeader(response)?.name ?? null) };
}

/**
 * Returns at least one service, and each only once. `all` and `followers` mean the nodes in one of `states`, and
 * `follower` means one such follower. Throws a PreconditionFailed if a word means nothing.
 */
export async function findServices(
  services: Services,
  words: readonly string[],
  states = ANY_STATE,
): Promise<readonly Service[]> {
  const names = words
    .flatMap((word) => word.split(','))
    .filter((word) => !IGNORED_WORD.test(word) || services.all.some(({ name }) => name === word));
  if (names.length === 0) throw unknownName(services, words.join(' '));
  // In `all followers`, the first word adds nothing.
  if (names[0]?.toLowerCase() === 'all' && FOLLOWER.test(names[1] ?? '')) names.shift();
  const found = await Promise.all(names.map((name) => resolveWord(services, name, states)));
  return [...new Set(found.flat())];
}

/** Like `findServices`, but refuses a proxy. */
export async function findNodes(
  services: Services,
  words: readonly string[],
  states = ANY_STATE,
): Promise<readonly NodeService[]> {
  return (await findServices(services, words, states)).map(({ node, ...service }) => {
    if (node !== null) return { ...service, node };
    throw notANode(service.name);
  });
}

/** Like `findNodes`, but the word must mean exactly one node. */
export async function findNode(services: Services, word: string): Promise<NodeService> {
  const [node, ...others] = await findNodes(services, [word]);
  if (node !== undefined && others.length === 0) return node;
  throw new PreconditionFailed(`"${word}" means several nodes; give the name of one`);
}

async function resolveWord(
  services: Services,
  typed: string,
  states: readonly ServiceState[],
): Promise<readonly Service[]> {
  const { all } = services;
  const word = typed.toLowerCase();
  // `node7` and `node-7` mean the same as `7`.
  const alias = typed.replace(/^node-?(?=\d+$)/i, '');
  const named =
    all.find(({ name }) => name === typed) ??
    all.find(({ name }) => name.toLowerCase() === word) ??
    all.find(({ node }) => node?.id.toString() === alias) ??
    all.find(({ aliases }) => aliases.includes(alias));
  if (named !== undefined) return [named];
  if (LEADER.test(word)) return [await requireLeader(services)];
  if (word === 'proxy') throw notANode(word);
  if (word !== 'all' && !FOLLOWER.test(word)) throw unknownName(services, typed);
  const leader = word === 'all' ? null : await services.leader().catch(() => null);
  const group = all.filter(
    ({ node, name, state }) => node !== null && name !== leader && states.includes(state),
  );
  const one = group.find(({ state }) => state === 'running') ?? group[0];
  const isPlural = word === 'all' || word.endsWith('s');
  if (one !== undefined) return isPlural ? group : [one];
  const kind = word === 'all' ? 'node' : 'follower';
  throw new PreconditionFailed(`no ${kind} is ${states.join(' or ')}; see: cluster`);
}

async function requireLeader(services: Services): Promise<Service> {
  const leader = await services.leader().catch(() => {
    throw new PreconditionFailed('the proxy does not answer; give the name of a node');
  });
  const found = services.all.find(({ name }) => name === leader);
  if (found !== undefined) return found;
  throw new PreconditionFailed('there is no leader at the moment; give the name of a node');
}

function notANode(name: string): PreconditionFailed {
  return new PreconditionFailed(
    `${name} is not a node, and has no data; to list the nodes: cluster`,
  );
}

function unknownName({ all }: Services, word: string): PreconditionFailed {
  const names = [...all.map(({ name }) => name), 'leader'];
  return new PreconditionFailed(`unknown name "${word}"; use ${names.join(', ')}, follower or all`);
}
