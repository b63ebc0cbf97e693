/**
 * Where a client may connect: to its *endpoints*, and as a last resort to the *nodes*. It learns the nodes from each
 * proxy's `Welcome`. This class also remembers why each address has failed, for error messages.
 *
 * A program may list nodes after its proxy. Such an address counts as an endpoint only until it turns out to be a node.
 * If only nodes come before it, it stays an endpoint, so a list of nodes works like a list of proxies.
 * An earlier address that has never greeted is judged by its port: it may be a replaced node, or another name of one.
 */
import type { Welcome } from '#core/envelope/frames.js';
import type { ClusterMark, SessionConfig } from './session-types.js';

const portOf = (address: string): string => address.slice(address.lastIndexOf(':') + 1);

export class Addresses {
  /** The addresses that the program has listed, in its order. */
  readonly #listed: readonly string[];
  readonly #mayUseNodes: boolean;
  /** Whether a listed address is a node. It has no entry while that is unknown. */
  readonly #isNode = new Map<string, boolean>();
  readonly #nodePorts = new Set<string>();
  /** The cluster to which a learned node must belong. It is null until the client knows one. */
  #cluster: ClusterMark | null;
  /** The members by the last proxy, and by the last node. A node may be behind, so its list only adds addresses. */
  #membersByProxy: readonly string[];
  #membersByNode: readonly string[] = [];
  #isRejected = false;
  #endpoints: readonly string[] = [];
  #nodes: readonly string[] = [];
  readonly #failures = new Map<string, string>();

  constructor({ endpoints, nodes = [], nodesOf }: SessionConfig, mayUseNodes: boolean) {
    this.#listed = [...new Set(endpoints)];
    this.#mayUseNodes = mayUseNodes;
    this.#membersByProxy = nodes;
    this.#cluster = nodesOf ?? null;
    this.#divide();
  }

  /** It is never empty, because the first listed address always stays an endpoint. */
  get endpoints(): readonly string[] {
    return this.#endpoints;
  }

  get nodes(): readonly string[] {
    return this.#nodes;
  }

  /** Whether the client may turn to a node if its endpoints fail. */
  get hasLastResort(): boolean {
    return this.#nodes.length > 0 && !this.#isRejected;
  }

  /** Learns from a `Welcome`. For a learned address, `checkNode` must have accepted it. */
  learn(address: string, welcome: Welcome): void {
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
    if (nodeId === 0) this.#isRejected = false;
    this.#divide();
  }

  /** Follows the members while the client has no proxy. `welcome` is that of the node which it uses. */
  learnFromNode({ clusterId, origin = 0, nodes = '' }: Welcome): void {
    if (origin === 0 || nodes === '') return;
    this.#cluster ??= { clusterId, origin };
    this.#membersByNode = nodes.split(',');
    this.#divide();
  }

  /**
   * Returns why the client must send nothing to this node, or null. A learned address may lead to another cluster, as
   * 127.0.0.1 does behind a tunnel. The id alone does not tell, because all default clusters of one size share it.
   */
  checkNode(address: string, { nodeId, clusterId, origin = 0 }: Welcome): string | null {
    if (this.#isRejected) return 'it is not used, because a proxy has rejected this client';
    if (!this.#nodes.includes(address)) return 'it is no longer a member';
    const cluster = this.#cluster;
    if (cluster === null || this.#listed.includes(address)) return null;
    const isOwn = clusterId === cluster.clusterId && origin === cluster.origin && origin !== 0;
    return isOwn && nodeId !== 0
      ? null
      : "it does not show that it is a node of the proxy's cluster";
  }

  /** A rejection outlasts the proxy that gave it. Otherwise a revoked client would only have to wait for a restart. */
  onRejected(): void {
    this.#isRejected = true;
  }

  onServed(): void {
    this.#isRejected = false;
  }

  recordFailure(address: string, reason: string): void {
    this.#failures.set(address, reason);
  }

  forgetFailure(address: string): void {
    this.#failures.delete(address);
  }

  forgetFailures(): void {
    this.#failures.clear();
  }

  /** Says why each of these addresses has failed. It is empty if none has. By default, the endpoints come first. */
  describeFailures(addresses: readonly string[] = [...this.#endpoints, ...this.#nodes]): string {
    const isObvious = this.#listed.length === 1 && this.#nodes.length === 0;
    const texts = addresses.flatMap((address) => {
      const reason = this.#failures.get(address);
      if (reason === undefined) return [];
      return isObvious || reason.includes(address) ? reason : `${address}: ${reason}`;
    });
    return texts.join(', and ');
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
