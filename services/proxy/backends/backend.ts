/** What stands behind the router: the nodes of Relevo (nodes/), or the members of an etcd cluster (etcd/). */
import type {
  ConnectionProblems,
  NodeState,
  Reply,
  Request,
  Welcome,
} from '../../../core/session/frames.js';
import type { Int64 } from '../../../core/protobuf/index.js';
import type { DataSize } from '../../../runtime/telemetry/index.js';
import type { Api } from '../api/dispatch.js';
import type { Upstream } from '../api/upstream.js';
import type { AskLeader } from './nodes/leader-calls.js';
import type { RouterConfig, RouterView } from '../core/types.js';
import type { ClientSessions } from './nodes/client-sessions.js';

/** What the API of a back end needs of the proxy. */
export interface ApiDependencies {
  readonly upstream: Upstream;
  readonly sessions: ClientSessions;
  readonly view: () => Pick<RouterView, 'nodes'>;
  readonly askLeader: AskLeader;
  /** The addresses of all proxies, as `host:port`. */
  readonly endpoints: () => readonly string[];
  /** Whether clients need TLS. */
  readonly isSecure: boolean;
}

/** The answer to requests that only nodes of Relevo understand. */
export const ONLY_ETCD =
  "this proxy stands in front of an etcd cluster; use etcdctl or another client of etcd's API";

/** Decides who may see the dashboard. */
export interface Viewers {
  /** `token` null: a viewer without a login. Rejects if the cluster does not answer. */
  admits(token: string | null): Promise<boolean>;
}

/** What the connection to a node or to a member of etcd reports. */
export interface NodeEvents {
  /** A long message is arriving slowly. */
  readonly receiving?: () => void;
  readonly connected: (welcome: Welcome) => void;
  readonly lost: () => void;
  readonly state: (state: NodeState) => void;
  readonly replies: (replies: Reply[]) => void;
}

export interface Backend {
  /** Only for etcd. With the nodes of Relevo, the dashboard logs in as their client. */
  readonly viewers?: Viewers;
  /** The nodes, ascending by id, with their addresses for clients. */
  readonly list: readonly { readonly id: number; readonly address: string }[];
  /** Why nodes can't be reached; undefined: no cause is known. */
  readonly connectionProblems?: ConnectionProblems | undefined;
  /** Until a node was connected, only a name. */
  readonly clusterId: string;
  /** How long a session without writes lives. */
  readonly sessionTimeoutMs: number;
  /** Whether a node that is connected knows a leader. */
  readonly hasLeader: boolean;
  /** Since the start. */
  readonly leadersSeen: number;
  /** Null: no node is connected. */
  readonly size: DataSize | null;
  /** For each member, by its id in etcd's API: how many connections to it have failed or broken. */
  readonly sendFailures: readonly (readonly [id: Int64, count: number])[];
  /** What the router must know of it. */
  readonly routerConfig: Pick<RouterConfig, 'nodes'> & Partial<RouterConfig>;
  /** Connects to the nodes. Events then tell the router about them. */
  connect(): void;
  close(): void;
  send(node: number, requests: Request[]): void;
  /** The bytes for this node that wait in this process. */
  pendingBytes(node: number): number;
  nameOf(node: number): string;
  /** The name that the node has reported; empty: none yet. */
  reportedName(node: number): string;
  /** The address for clients, as `host:port`; empty if it is unknown. */
  addressOf(node: number): string;
  api(dependencies: ApiDependencies): Api;
}
