/** The proxy's connections to the nodes: to those in NODES first, and then to the members of the cluster. */
import {
  endpointText,
  listsConflict,
  parseNodeList,
  type NodeAddress,
  type ProxyConfig,
} from '../../../../runtime/config/index.js';
import { isHalted } from '../../../../runtime/rpc/admin/cluster-health.js';
import { HostNames } from '../../../../runtime/rpc/session/index.js';
import {
  ConnectionWatch,
  type MissingConnection,
} from '../../../../runtime/rpc/transport/connection-watch.js';
import type {
  ConnectionProblems,
  NodeState,
  Request,
  Welcome,
} from '../../../../core/session/frames.js';
import type { TlsIdentity } from '../../../../runtime/tls/index.js';
import { KnownRevisions } from '../../api/core/known-revisions.js';
import type { RouterEvent } from '../../core/types.js';
import type { Api } from '../../api/dispatch.js';
import type { ApiDependencies, Backend } from '../backend.js';
import { ClusterFacts } from './cluster-facts.js';
import { NodeCluster } from './cluster.js';
import { nodeHandlers } from './handlers.js';
import { NodeDialer } from './node-dialer.js';
import type { DataSize, Log } from '../../../../runtime/telemetry/index.js';

/** Used until a node has reported how long an idle session lives. */
const SESSION_TIMEOUT_MS = 60_000;

const OTHER_ORIGIN =
  'its data has another origin than that of the others: they are from before and after a wipe or a restore; its log says what to do';

export class Nodes implements Backend {
  readonly #config: ProxyConfig;
  /** Null: connections without TLS. */
  readonly #identity: TlsIdentity | null;
  readonly #handle: (event: RouterEvent) => void;
  readonly #log: Log;
  readonly #hosts: HostNames;
  readonly #watch: ConnectionWatch;
  readonly #dialers = new Map<number, NodeDialer>();
  /** The names of all nodes that were ever connected. */
  readonly #names = new Map<number, string>();
  /** As the nodes report it (`NodeState.members`). */
  #members = '';
  #list: readonly NodeAddress[];
  /** The reported lists that contradict NODES. Each is logged once. */
  readonly #conflicts = new Set<string>();
  /** The applied index of the node that reported the list. */
  #asOf = 0;
  #clusterId: string;
  /** See `NodeState.origin`. */
  #origin = 0;
  /** The id and the origin. A wiped cluster keeps its id, because that follows from the settings. */
  #fullId = '';
  readonly #answered = new KnownRevisions();
  /** A connected node of this cluster has had a leader. Until then, nodes of several clusters may be connected. */
  #isLed = false;
  /** The id of the cluster of each connected node. */
  readonly #clusters = new Map<number, string>();
  /** The last state of each connected node of this cluster. */
  readonly #states = new Map<number, NodeState>();
  /** The term of the newest leader. */
  #ledTerm = 0;
  leadersSeen = 0;
  sessionTimeoutMs = SESSION_TIMEOUT_MS;

  constructor(
    config: ProxyConfig,
    identity: TlsIdentity | null,
    handle: (event: RouterEvent) => void,
    log: Log,
  ) {
    this.#config = config;
    this.#identity = identity;
    this.#handle = handle;
    this.#log = log;
    this.#list = config.nodes;
    this.#clusterId = config.clusterName;
    this.#hosts = new HostNames({
      stale: (host, addresses, message) => {
        log('warn', 'name does not resolve', { host, message, dialsInstead: addresses });
      },
    });
    this.#watch = new ConnectionWatch(() => this.#missing(), this.#hosts, log);
  }

  get connectionProblems(): ConnectionProblems | undefined {
    return this.#watch.problems;
  }

  get hasLeader(): boolean {
    return [...this.#states.values()].some((state) => state.leader !== 0 && !isHalted(state));
  }

  get size(): DataSize | null {
    const [newest] = [...this.#states.values()].sort(
      (one, other) => other.appliedIndex - one.appliedIndex,
    );
    if (newest === undefined) return null;
    return { total: newest.dataBytes, inUse: newest.dataBytes, quota: newest.dataLimitBytes };
  }

  get sendFailures(): Backend['sendFailures'] {
    return Array.from(this.#dialers, ([id, { failuresTotal }]) => [id, failuresTotal]);
  }

  get routerConfig(): Backend['routerConfig'] {
    return { nodes: this.#list.map(({ id }) => id) };
  }

  /** The nodes, ascending by id, with their addresses for clients. */
  get list(): readonly { readonly id: number; readonly address: string }[] {
    return this.#list.map(({ id }) => ({ id, address: this.addressOf(id) }));
  }

  /** The id of the cluster. Until a node was connected, only its name. */
  get clusterId(): string {
    return this.#clusterId;
  }

  /** Connects to the nodes in the list, and closes the connections to all others. */
  connect(): void {
    const ids = this.#list.map(({ id }) => id);
    for (const [id, dialer] of this.#dialers) {
      if (ids.includes(id)) continue;
      dialer.close();
      this.#dialers.delete(id);
      this.#states.delete(id);
    }
    const added = ids.filter((id) => !this.#dialers.has(id));
    for (const id of added) this.#dialers.set(id, this.#dialerOf(id));
    this.#handle({ type: 'nodes', nodes: ids });
    for (const id of added) this.#dialers.get(id)?.dial();
  }

  close(): void {
    this.#watch.close();
    for (const dialer of this.#dialers.values()) dialer.close();
  }

  send(node: number, requests: Request[]): void {
    this.#dialers.get(node)?.stream?.send(requests);
  }

  /** The bytes for this node that wait in the send buffer. */
  pendingBytes(node: number): number {
    return this.#dialers.get(node)?.stream?.pendingBytes ?? 0;
  }

  nameOf(node: number): string {
    return this.#names.get(node) ?? `node-${node}`;
  }

  /** The name that the node has reported; empty: none yet. */
  reportedName(node: number): string {
    return this.#names.get(node) ?? '';
  }

  /** The address for clients, as `host:port`; empty if it is unknown. */
  addressOf(node: number): string {
    return this.#addressesOf(node)[0] ?? '';
  }

  api(dependencies: ApiDependencies): Api {
    const facts = new ClusterFacts(
      dependencies.view,
      () => this.#fullId || this.#clusterId,
      this.#answered,
    );
    const cluster = new NodeCluster(dependencies.upstream, facts);
    const handlers = nodeHandlers(cluster, {
      ...dependencies,
      sessionTimeoutMs: () => this.sessionTimeoutMs,
    });
    return { cluster, handlers, alarms: cluster.alarms.bind(cluster) };
  }

  /** What the cluster says comes first, then NODES. */
  #addressesOf(node: number): string[] {
    return this.#entriesOf(node).map(({ host, port }) => endpointText(host, port));
  }

  #entriesOf(node: number): NodeAddress[] {
    const listed = this.#list.filter(({ id }) => id === node);
    const isOther = (entry: NodeAddress): boolean =>
      entry.id === node &&
      !listed.some(({ host, port }) => host === entry.host && port === entry.port);
    return [...listed, ...this.#config.nodes.filter(isOther)];
  }

  #missing(): MissingConnection[] {
    const down = [...this.#dialers].filter(([, { isUp }]) => !isUp);
    return down.map(([node, { failure, rejection }]) => {
      const destinations = this.#entriesOf(node).map(({ host, port, peerPort }) => {
        return { kind: 'node', host, port, otherPort: peerPort } as const;
      });
      return {
        node,
        name: this.reportedName(node) || `node ${node}`,
        destinations,
        failure,
        rejection,
      };
    });
  }

  /**
   * A node that started with a wrong list of nodes may have a cluster of its own, which has no leader. The first cluster with a leader
   * counts, and nodes of others are left.
   */
  #heard(node: number, { leader, origin = 0 }: NodeState): boolean {
    const clusterId = this.#clusters.get(node) ?? '';
    if (leader === 0 && this.#isOutnumbered) this.#isLed = false;
    if (leader !== 0 && !this.#isLed) {
      this.#joined(clusterId);
      this.#beginAgain(origin);
      this.#isLed = true;
      for (const [id, other] of this.#clusters) {
        if (other !== clusterId) this.#leave(id);
      }
    }
    if (this.#isLed && origin !== 0 && origin !== this.#origin) {
      this.#dialers.get(node)?.leave(OTHER_ORIGIN);
      return false;
    }
    return clusterId === this.#clusterId;
  }

  /** Most addresses now have nodes of another cluster. A node that was forgotten in a restore must not keep the proxy from them. */
  get #isOutnumbered(): boolean {
    const others = [...this.#dialers.values()].filter(
      ({ failure }) => failure?.isRejection === true,
    );
    return 2 * others.length > this.#dialers.size && !this.hasLeader;
  }

  /** While this proxy reached no node, the cluster may have been wiped or restored. Its indexes and revisions may be lower now. */
  #beginAgain(origin: number): void {
    if (this.#origin !== 0 && origin !== this.#origin) {
      const message = 'the nodes were wiped or restored; watches from before end with an error';
      this.#log('warn', 'cluster replaced', { cluster: this.#clusterId, origin, message });
      this.#ledTerm = 0;
    }
    this.#origin = origin;
    this.#fullId = `${this.#clusterId}/${origin}`;
    this.#asOf = 0;
    this.#answered.reset();
  }

  #leave(node: number): void {
    const why =
      `it belongs to cluster ${this.#clusters.get(node) ?? ''}, but the others to ${this.#clusterId}; its log shows ` +
      'which setting differs';
    this.#dialers.get(node)?.leave(why);
  }

  #lost(node: number): void {
    this.#clusters.delete(node);
    this.#states.delete(node);
    if ([...this.#clusters.values()].includes(this.#clusterId)) return;
    this.#isLed = false;
    this.#answered.reset();
  }

  /** After a recovery the nodes are of a new cluster, whose log begins again. */
  #joined(clusterId: string): void {
    if (clusterId === this.#clusterId) return;
    this.#clusterId = clusterId;
    this.#asOf = 0;
    this.#ledTerm = 0;
    this.#members = '';
  }

  #note(node: number, state: NodeState): void {
    this.#states.set(node, state);
    this.#answered.add(state.revision);
    if (state.leader === 0 || state.term <= this.#ledTerm) return;
    this.#ledTerm = state.term;
    this.leadersSeen += 1;
  }

  /** Follows the newest state. */
  #follow({ members, appliedIndex }: NodeState): void {
    if (appliedIndex < this.#asOf) return;
    this.#asOf = appliedIndex;
    if (members === this.#members) return;
    this.#members = members;
    const list = parseNodeList(members);
    if (list === null) return;
    if (listsConflict(list, this.#config.nodes) && !this.#conflicts.has(members)) {
      this.#conflicts.add(members);
      const message = 'the proxy follows the members; correct its NODES before its next start';
      this.#log('warn', 'NODES differs', { ours: this.#config.nodeList, members, message });
    }
    this.#list = list;
    this.connect();
  }

  #dialerOf(id: number): NodeDialer {
    const handle = this.#handle;
    return new NodeDialer(
      id,
      {
        name: this.#config.name,
        nodeList: this.#config.nodeList,
        clusterId: () => (this.#isLed ? this.#clusterId : this.#config.clusterName),
        identity: this.#identity,
        names: this.#hosts,
        fastHttp2: this.#config.fastHttp2,
        addresses: () => this.#addressesOf(id),
      },
      {
        connected: (welcome: Welcome) => {
          this.#clusters.set(id, welcome.clusterId);
          if (!this.#isLed) this.#joined(welcome.clusterId);
          else if (welcome.clusterId !== this.#clusterId) {
            this.#leave(id);
            return;
          }
          this.sessionTimeoutMs = welcome.sessionTimeoutMs;
          this.#names.set(id, welcome.name);
          handle({ type: 'node-connected', node: id, welcome });
        },
        lost: () => {
          this.#lost(id);
          handle({ type: 'node-lost', node: id });
        },
        state: (state) => {
          // The origin follows in a moment. Without it, the first responses would have another cluster id than all later ones.
          if (!this.#isLed && state.leader !== 0 && state.origin === 0) return;
          const isOurs = this.#heard(id, state);
          if (!isOurs && this.#isLed) return;
          handle({ type: 'node-state', node: id, state });
          if (!isOurs) return;
          this.#note(id, state);
          this.#follow(state);
        },
        receiving: () => handle({ type: 'node-receiving', node: id }),
        replies: (replies) => handle({ type: 'node-replies', node: id, replies }),
      },
      this.#log,
    );
  }
}
