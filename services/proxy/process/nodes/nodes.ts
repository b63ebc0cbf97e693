/**
 * The back end for Relevo's own nodes. This class keeps a connection to each node, and turns the nodes' messages into
 * events of the router. The proxy starts with the setting NODES, and then follows the list of members that the nodes
 * report. The proxy keeps dialling the other nodes of NODES, because those nodes may return as a second cluster.
 */
import { ClockOffset } from '#core/diagnostics/clock-offset.js';
import {
  endpointText,
  formatClientAddresses,
  formatNodeList,
  listsConflict,
  parseNodeList,
  type NodeAddress,
  type ProxyConfig,
} from '#runtime/config/index.js';
import { isHalted } from '#runtime/rpc/admin/cluster-health.js';
import { HostNames } from '#runtime/rpc/envelope/index.js';
import {
  ConnectionWatch,
  type MissingConnection,
} from '#runtime/rpc/transport/connection-watch.js';
import type { ConnectionProblems, NodeState, Request, Welcome } from '#core/envelope/frames.js';
import type { NodeReport, SeenCluster } from '#core/identity/seen-clusters.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import type { RouterEvent } from '../../types.js';
import type { Backend, BackendServices, BackendStatus, ProxyContext } from '../backend.js';
import { createAdminService } from './admin-service.js';
import { ClusterFacts } from './cluster-facts.js';
import { NodeCluster } from './cluster.js';
import { ClusterIdentity } from '../../cluster-identity.js';
import { createNodeHandlers } from './handlers.js';
import { NodeDialer } from './node-dialer.js';
import type { DataSize, Log } from '#runtime/telemetry/index.js';

/** The assumed timeout of an idle session, until a node has reported the real timeout. */
const DEFAULT_SESSION_TIMEOUT_MS = 60_000;

export class Nodes implements Backend, BackendStatus {
  readonly #config: ProxyConfig;
  /** The certificate that the proxy presents to the nodes, or null without TLS. */
  readonly #tlsIdentity: TlsIdentity | null;
  readonly #notifyRouter: (event: RouterEvent) => void;
  /** Called whenever `directions` may have changed. */
  readonly #notifyClients: () => void;
  readonly #log: Log;
  readonly #hostNames: HostNames;
  readonly #connectionWatch: ConnectionWatch;
  readonly #dialers = new Map<number, NodeDialer>();
  /** The names of all nodes that were ever connected. */
  readonly #nodeNames = new Map<number, string>();
  /** Each connection starts a new measurement. */
  readonly #clockOffsets = new Map<number, ClockOffset>();
  #members: readonly NodeAddress[];
  /** The reported member lists that contradict NODES. Each list is logged once. */
  readonly #loggedConflicts = new Set<string>();
  readonly #clusterIdentity: ClusterIdentity;
  sessionTimeoutMs = DEFAULT_SESSION_TIMEOUT_MS;

  constructor(
    config: ProxyConfig,
    identity: TlsIdentity | null,
    notifyRouter: (event: RouterEvent) => void,
    notifyClients: () => void,
    log: Log,
  ) {
    this.#config = config;
    this.#tlsIdentity = identity;
    this.#notifyRouter = notifyRouter;
    this.#notifyClients = notifyClients;
    this.#log = log;
    this.#members = config.nodes;
    this.#clusterIdentity = new ClusterIdentity(config.clusterName, this.routerConfig.nodes, {
      toRouter: notifyRouter,
      reconnect: (node) => this.#dialers.get(node)?.reconnect(),
      reportConflict: (message) => {
        if (message !== null) log('warn', 'two-clusters', { message: `two clusters: ${message}` });
        else log('info', 'one-cluster', { message: 'sees no second cluster any more' });
      },
      reportReplaced: (origin) => {
        notifyRouter({ type: 'cluster-replaced' });
        const message = 'the nodes were wiped or restored; watches from before end with an error';
        log('warn', 'cluster-replaced', {
          message: `cluster replaced: ${message}`,
          cluster: this.clusterId,
          origin,
        });
      },
    });
    this.#hostNames = new HostNames({
      stale: (host, addresses, message) => {
        log('warn', 'name-does-not-resolve', {
          message: `${host}: ${message} · dials ${addresses.join(', ')} instead`,
          host,
          dialsInstead: addresses,
        });
      },
    });
    this.#connectionWatch = new ConnectionWatch(
      () => this.#listMissingConnections(),
      this.#hostNames,
      log,
    );
  }

  get connectionProblems(): ConnectionProblems | undefined {
    return this.#connectionWatch.problems;
  }

  get unusedNodes(): readonly NodeReport[] {
    return this.#clusterIdentity.unused;
  }

  get nonMembers(): string {
    const nodes = this.#config.nodes.filter(({ id }) => {
      const dialer = this.#dialers.get(id);
      return dialer !== undefined && dialer.isUp && !dialer.isMember;
    });
    return formatNodeList(nodes);
  }

  get conflict(): SeenCluster[] {
    return this.#clusterIdentity.conflict;
  }

  get hasLeader(): boolean {
    return this.#clusterIdentity.states.some((state) => state.leader !== 0 && !isHalted(state));
  }

  get size(): DataSize | null {
    const [newest] = this.#clusterIdentity.states.sort((a, b) => b.appliedIndex - a.appliedIndex);
    if (newest === undefined) return null;
    return { total: newest.dataBytes, inUse: newest.dataBytes, quota: newest.dataLimitBytes };
  }

  get leadersSeen(): number {
    return this.#clusterIdentity.leadersSeen;
  }

  get sendFailures(): BackendStatus['sendFailures'] {
    return this.#members.map(({ id }) => [id, this.#dialers.get(id)?.failuresTotal ?? 0]);
  }

  get routerConfig(): Backend['routerConfig'] {
    return { nodes: this.#members.map(({ id }) => id) };
  }

  get list(): BackendStatus['list'] {
    return this.#members.map(({ id }) => ({ id, address: this.#listAddresses(id)[0] ?? '' }));
  }

  get clusterId(): string {
    return this.#clusterIdentity.id;
  }

  get directions(): Pick<Welcome, 'origin' | 'nodes'> {
    return { origin: this.#clusterIdentity.origin, nodes: formatClientAddresses(this.#members) };
  }

  /** Connects to the members and to the nodes of NODES, and closes the connections to all other nodes. */
  connect(): void {
    const memberIds = this.#members.map(({ id }) => id);
    // A new member may have the address of a removed member.
    const others = this.#config.nodes.filter(
      (node) => !this.#members.some(({ host, port }) => host === node.host && port === node.port),
    );
    const ids = new Set([...memberIds, ...others.map(({ id }) => id)]);
    for (const [id, dialer] of this.#dialers) {
      if (ids.has(id) && dialer.isMember === memberIds.includes(id)) continue;
      dialer.close();
      this.#dialers.delete(id);
      // A node that has just become a member gets a new dialer too. The router does not know that node yet, and so
      // reports this reason only for a former member.
      this.#clusterIdentity.disconnect(id, 'it is no longer a member', performance.now());
    }
    const added = [...ids].filter((id) => !this.#dialers.has(id));
    for (const id of added) this.#dialers.set(id, this.#createDialer(id, memberIds.includes(id)));
    this.#notifyRouter({ type: 'nodes', nodes: memberIds });
    for (const id of added) this.#dialers.get(id)?.dial();
  }

  close(): void {
    this.#connectionWatch.close();
    for (const dialer of this.#dialers.values()) dialer.close();
  }

  send(node: number, requests: Request[]): void {
    this.#dialers.get(node)?.stream?.send(requests);
  }

  displayName(node: number): string {
    return this.#nodeNames.get(node) ?? `node-${node}`;
  }

  clockAheadMs(node: number): number | undefined {
    return this.#clockOffsets.get(node)?.aheadMs;
  }

  reportedName(node: number): string {
    return this.#nodeNames.get(node) ?? '';
  }

  createServices(context: ProxyContext): BackendServices {
    const { router, upstream } = context;
    const cluster = new NodeCluster(upstream, new ClusterFacts(router, this.#clusterIdentity));
    const sessionTimeoutMs = (): number => this.sessionTimeoutMs;
    return {
      cluster,
      handlers: createNodeHandlers(cluster, context, sessionTimeoutMs),
      admin: createAdminService(context.clusterView, cluster, this.#tlsIdentity),
      checkRoot: (purpose, call) => cluster.checkRights(purpose, call),
    };
  }

  /** Returns each `host:port` of a node: first the address that the cluster reports, then the address in NODES. */
  #listAddresses(node: number): string[] {
    return this.#findEntries(node).map(({ host, port }) => endpointText(host, port));
  }

  #findEntries(node: number): NodeAddress[] {
    const listed = this.#members.filter(({ id }) => id === node);
    const isExtraAddress = (entry: NodeAddress): boolean =>
      entry.id === node &&
      !listed.some(({ host, port }) => host === entry.host && port === entry.port);
    return [...listed, ...this.#config.nodes.filter(isExtraAddress)];
  }

  /** Lists the members without a connection, so that `ConnectionWatch` can diagnose the cause. */
  #listMissingConnections(): MissingConnection[] {
    const down = [...this.#dialers].filter(([, { isMember, isUp }]) => isMember && !isUp);
    return down.map(([node, { failure, rejection }]) => {
      const destinations = this.#findEntries(node).map(({ host, port, peerPort }) => {
        return { kind: 'node', host, port, otherPort: peerPort } as const;
      });
      const addresses = this.#listAddresses(node).join(' or ');
      const name = this.reportedName(node) || `the node at ${addresses}`;
      return { node, name, destinations, failure, rejection };
    });
  }

  #onConnected(node: number, welcome: Welcome): void {
    this.#clockOffsets.set(node, new ClockOffset());
    this.sessionTimeoutMs = welcome.sessionTimeoutMs;
    this.#nodeNames.set(node, welcome.name);
    this.#clusterIdentity.connect(node, welcome);
  }

  #onState(node: number, state: NodeState): void {
    if (state.clockMs !== undefined)
      this.#clockOffsets.get(node)?.add(state.clockMs - Date.now(), performance.now());
    const newMembers = this.#clusterIdentity.receiveState(node, state, performance.now());
    if (newMembers !== null) this.#followMembers(newMembers);
    this.#notifyClients();
  }

  /** `members` is the list of the cluster, in the format of NODES. */
  #followMembers(members: string): void {
    const list = parseNodeList(members);
    if (list === null) return;
    if (listsConflict(list, this.#config.nodes) && !this.#loggedConflicts.has(members)) {
      this.#loggedConflicts.add(members);
      const message = 'the proxy follows the members; correct its NODES before its next start';
      this.#log('warn', 'nodes-differs', {
        message: `NODES differs: ${this.#config.nodeList} here, but the members are ${members} · ${message}`,
        ours: this.#config.nodeList,
        members,
      });
    }
    this.#members = list;
    this.connect();
  }

  #createDialer(id: number, isMember: boolean): NodeDialer {
    const notifyRouter = this.#notifyRouter;
    return new NodeDialer(
      id,
      {
        config: this.#config,
        isMember,
        identity: this.#tlsIdentity,
        names: this.#hostNames,
        addresses: () => this.#listAddresses(id),
      },
      {
        connected: (welcome) => this.#onConnected(id, welcome),
        lost: (reason) => this.#clusterIdentity.disconnect(id, reason, performance.now()),
        state: (state) => this.#onState(id, state),
        receiving: () => notifyRouter({ type: 'node-receiving', node: id }),
        replies: (replies) => notifyRouter({ type: 'node-replies', node: id, replies }),
      },
      this.#log,
    );
  }
}
