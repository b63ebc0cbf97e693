/**
 * What a proxy and the dashboard's server offer each other.
 * main.ts passes that server in, because it imports the proxy.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ClusterEvent } from '#core/events/phrase.js';
import type { ProxyConfig } from '#runtime/config/index.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import type { KeepOpen, Log } from '#runtime/telemetry/index.js';
import type { TlsIdentity } from '#runtime/tls/index.js';
import type { Transport } from '#library/index.js';
import type { RouterView } from '../types.js';
import type { Endpoint } from './api/dispatch.js';
import type { Exchange } from './api/gateway/calls.js';
import type { Upstream } from './api/upstream.js';
import type { BackendStatus, Viewers } from './backend.js';

export type DashboardClass = new (options: DashboardOptions) => Dashboard;

export interface Dashboard {
  /** The secret that the dashboard has made because DASHBOARD_TOKEN is not set, or else null. */
  readonly madeToken: string | null;
  answer(request: IncomingMessage, response: ServerResponse, keepOpen: KeepOpen): boolean;
  addProxyEvent(event: ClusterEvent): void;
  close(): void;
}

export interface ClusterKnowledge {
  /** Returns the current members, with their addresses for clients. */
  readonly nodes: () => BackendStatus['list'];
  readonly nameOf: (node: number) => string;
  /** Returns the state of the router: the leader, the queue and the counters. */
  readonly view: () => RouterView;
  /** Returns the health of the cluster, as `relevo cluster` shows it. */
  readonly cluster: () => ClusterView;
  /** The certificate that the proxy presents to the nodes, or null without TLS. */
  readonly identity: TlsIdentity | null;
}

/** The methods and limits of the proxy's client port. Calls from the dashboard share them. */
export interface ClientPort extends Pick<Exchange, 'limits' | 'bodyBytesMax'> {
  readonly endpoints: readonly Endpoint[];
}

export interface DashboardOptions extends ClusterKnowledge {
  readonly config: ProxyConfig;
  readonly log: Log;
  /** Connects the client library to this proxy in memory, without the network. */
  readonly transport: Transport;
  /** Sends single calls to this proxy. The dashboard checks logins with them. */
  readonly upstream: Upstream;
  /** Decides who may see the cluster if the backend is etcd. Otherwise it is undefined. */
  readonly viewers: Viewers | undefined;
  readonly clientPort: ClientPort;
  readonly hasTls: boolean;
}
