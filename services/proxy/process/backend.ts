/**
 * The interface between the proxy and its back end, which is Relevo's nodes (nodes/) or an etcd cluster (over-etcd/).
 * start.ts creates one of the two back ends. The rest of the proxy works in the same way with both.
 */
import type { NodeAddress } from '#runtime/config/node-list.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import type { Admitted } from '#core/admission/admission.js';
import type { MethodName } from '#core/api/methods.js';
import type { Purpose } from '#core/api/purposes.js';
import type { ConnectionProblems, Reply, Request, Welcome } from '#core/envelope/frames.js';
import type { NodeReport, SeenCluster } from '#core/identity/seen-clusters.js';
import type { AdminServer } from '#proto/generated/relevo/v1/admin.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import type { ServerReadings } from '#runtime/telemetry/etcd-metrics.js';
import type { Endpoint } from './api/dispatch.js';
import type { ApiCall, Cluster, Handlers } from './api/handler.js';
import type { Upstream } from './api/upstream.js';
import type { Router, RouterConfig } from '../router.js';
import type { CallGate } from '../shutdown.js';

/** Carries the router's requests to the nodes. The nodes' states and replies come back as `RouterEvent`s. */
export interface Backend {
  /** The first nodes to dial, and this back end's overrides of the router's defaults. */
  readonly routerConfig: Pick<RouterConfig, 'nodes'> & Partial<RouterConfig>;
  /** The certificate that the proxy presents to the members of etcd. */
  readonly identity?: TlsIdentity | null;
  connect(): void;
  close(): void;
  send(node: number, requests: Request[]): void;
  createServices(context: ProxyContext): BackendServices;
}

/** What a back end knows about its cluster, for logs, metrics, `relevo cluster` and the dashboard. */
export interface BackendStatus extends ServerReadings {
  /** The id of the cluster. The id is a placeholder until a node has connected. */
  readonly clusterId: string;
  /** How clients find and recognise the nodes without this proxy. They cannot use the members of etcd. */
  readonly directions?: Pick<Welcome, 'origin' | 'nodes'>;
  /** An idle session expires after this time. */
  readonly sessionTimeoutMs: number;
  /** The nodes, ascending by id, each with the `host:port` of its client port. */
  readonly list: readonly { readonly id: number; readonly address: string }[];
  /** Why nodes can't be reached, if a cause is known. */
  readonly connectionProblems?: ConnectionProblems | undefined;
  /** The nodes that answer, but whose cluster the proxy does not serve. */
  readonly unusedNodes?: readonly NodeReport[];
  /** The nodes in NODES that answer, but are not members, in the format of NODES. */
  readonly nonMembers?: string;
  /** All clusters, if the nodes belong to several clusters. Otherwise the list is empty. */
  readonly conflict?: SeenCluster[];
  /** Returns how far the node's wall clock is ahead of the proxy's, if the node has reported it. */
  clockAheadMs?(node: number): number | undefined;
  /** Returns the name that the node has reported, or an empty string. */
  reportedName(node: number): string;
  /** Returns the reported name, or else a name that is made from the id. */
  displayName(node: number): string;
}

/** The parts of the proxy that the services of a back end use. */
export interface ProxyContext {
  readonly router: Pick<Router, 'nodes' | 'view'>;
  /** Sends requests through the router. */
  readonly upstream: Upstream;
  readonly scheme: 'http' | 'https';
  /** Returns the `host:port` of all proxies. */
  readonly advertised: () => readonly string[];
  /** The setting NODES. */
  readonly configuredNodes: readonly NodeAddress[];
  /** Resolves with whether clients reach this proxy at this name or IP address. Rejects if DNS fails. */
  readonly isOwnHost: (host: string) => Promise<boolean>;
  readonly clusterView: () => ClusterView;
  readonly shutdown: CallGate;
  /** Returns the endpoints of the API. The endpoints exist only after `createServices`. */
  readonly endpoints: () => readonly Endpoint[];
  /** The timeout of a request that sets no timeout itself. */
  readonly requestTimeoutMs: number;
}

/** What the proxy offers to clients with this back end. */
export interface BackendServices {
  readonly cluster: Cluster;
  /** The methods that the proxy answers itself with this back end, besides those of api/machines.ts. */
  readonly handlers: Partial<Handlers<MethodName>>;
  readonly admin: AdminServer;
  /** Rejects unless the caller has the role root, or authentication is disabled. */
  readonly checkRoot: (purpose: Purpose, call: ApiCall) => Promise<unknown>;
  /**
   * Decides who may see the dashboard. If this field is absent, the dashboard checks its viewers through Relevo's own
   * API.
   */
  readonly viewers?: Viewers;
  /**
   * Creates the filter for an envelope stream. If this field is absent, the router gets the requests of envelope
   * streams unchanged.
   */
  readonly filterStream?: (ports: StreamPorts) => StreamFilter;
  readonly close?: () => void;
}

/** Stands between one envelope stream and the router, and may answer requests itself. */
export interface StreamFilter {
  fromClient(requests: Admitted<readonly Request[]>): void;
  fromRouter(replies: readonly Reply[]): void;
  close(): void;
}

export interface StreamPorts {
  /** The IP address of the client, and a name for its stream that is unique in this process. */
  readonly address: string;
  readonly connection: string;
  toRouter(request: Request): void;
  toClient(reply: Reply): void;
  /** Returns the size of the replies that the client has not accepted yet. */
  unreadBytes(): number;
}

/** Decides who may see the dashboard. */
export interface Viewers {
  /** `token` is null for a viewer without a login. Rejects if the cluster does not answer. */
  admits(token: string | null): Promise<boolean>;
}
