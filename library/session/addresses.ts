/**
 * Where a client may connect: to its *endpoints*, and as a last resort to the *nodes*. It learns the nodes from each
 * proxy's `Welcome`. The command shares one such object among all its connections to a cluster.
 *
 * A program may list nodes after its proxy. Such an address counts as an endpoint only until it turns out to be a node.
 * If only nodes come before it, it stays an endpoint, so a list of nodes works like a list of proxies.
 * An earlier address that has never greeted is judged by its port: it may be a replaced node, or another name of one.
 */
import type { Welcome } from '#core/envelope/frames.js';

/** Tells a cluster from all others. The id alone does not, because all default clusters of one size share it. */
export type ClusterMark = Pick<Welcome, 'clusterId' | 'origin'>;

/** What a process says about itself and its cluster, in its greeting or in its status. */
export type Introduction = Pick<Welcome, 'clusterId' | 'origin' | 'nodeId' | 'nodes'>;

export function isNodeOf(
  cluster: ClusterMark,
  { nodeId, clusterId, origin = 0 }: Introduction,
): boolean {
  const isOwn = clusterId === cluster.clusterId && origin === cluster.origin && origin !== 0;
  return isOwn && nodeId !== 0;
}

export interface AddressOptions {
  /** The last resort until a proxy has named its nodes. They are trusted like the endpoints. */
  readonly nodes?: readonly string[] | undefined;
  readonly proxyOnly?: boolean | undefined;
}

const portOf = (address: string): string => address.slice(address.lastIndexOf(':') + 1);

export class Addresses {
  /** The addresses that the program has listed, in its order. */
  readonly #listed: readonly string[];
  readonly #mayUseNodes: boolean;
  /** Whether a listed address is a node. It has no entry while that is unknown. */
  readonly #isNode = new Map<string, boolean>();
  readonly #nodePorts = new Set<string>();
  /** The cluster to which a learned node must belong. It is null until the client knows one. */
  #cluster: ClusterMark | null = null;
  /** The members by the last proxy, and by the last node. A node may be behind, so its list only adds addresses. */
  #membersByProxy: readonly string[];
  #membersByNode: readonly string[] = [];
  #endpoints: readonly string[] = [];
  #nodes: readonly string[] = [];

  constructor(
    endpoints: readonly string[],
    { nodes = [], proxyOnly = false }: AddressOptions = {},
  ) {
    this.#listed = [...new Set(endpoints)];
    this.#mayUseNodes = !proxyOnly;
    this.#membersByProxy = nodes;
    this.#divide();
  }

  /** It is never empty, because the first listed address always stays an endpoint. */
  get endpoints(): readonly string[] {
    return this.#endpoints;
  }

  get nodes(): readonly string[] {
    return this.#nodes;
  }

  /** Learns from a `Welcome`. For a learned address, `checkNode` must have accepted it. */
  learn(address: string, welcome: Introduction): void {
    const { nodeId, clusterId, origin, nodes = '' } = welcome;
    const members = nodes === '' ? [] : nodes.split(',');
    for (const member of members) if (!this.#isNode.has(member)) this.#setRole(member, true);
    this.#setRole(address, nodeId !== 0);

    // A proxy that has just started reports the origin 0. What the client knows then stays true.
    if (nodeId === 0 && origin !== 0) {
      this.#cluster = origin === undefined ? null : { clusterId, origin };
      this.#membersByProxy = origin === undefined ? [] : members;
      this.#membersByNode = [];
    }
    this.#divide();
  }

  /** Follows the members while the client has no proxy. `welcome` is that of the node which it uses. */
  learnFromNode({ clusterId, origin = 0, nodes = '' }: Introduction): void {
    if (origin === 0 || nodes === '') return;
    this.#cluster ??= { clusterId, origin };
    this.#membersByNode = nodes.split(',');
    this.#divide();
  }

  /**
   * Returns why the client must send nothing to this node, or null. A learned address may lead to another cluster, as
   * 127.0.0.1 does behind a tunnel.
   */
  checkNode(address: string, welcome: Introduction): string | null {
    if (!this.#nodes.includes(address)) return 'it is no longer a member';
    const cluster = this.#cluster;
    if (cluster === null || this.#listed.includes(address)) return null;
    return isNodeOf(cluster, welcome)
      ? null
      : "it does not show that it is a node of the proxy's cluster";
  }

  #setRole(address: string, isNode: boolean): void {
    if (isNode) this.#nodePorts.add(portOf(address));
    if (this.#listed.includes(address)) this.#isNode.set(address, isNode);
  }

  #divide(): void {
    const isNode = (address: string): boolean => this.#isNode.get(address) === true;
    const seemsNode = (address: string): boolean =>
      this.#isNode.get(address) ?? this.#nodePorts.has(portOf(address));
    const listed = this.#listed;
    const endpoints = listed.filter(
      (each, at) => !isNode(each) || listed.slice(0, at).every(seemsNode),
    );
    const all = new Set([...listed, ...this.#membersByProxy, ...this.#membersByNode]);
    this.#endpoints = endpoints;
    this.#nodes = this.#mayUseNodes ? [...all].filter((each) => !endpoints.includes(each)) : [];
  }
}
