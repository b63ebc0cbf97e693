/** The router's types: configuration, events, ports, reports and view. */
import type { NodeState, Outcome, Reply, Request, Welcome } from '../../../core/session/frames.js';
import type { MoreRequests } from '../../../core/diagnostics/request-log.js';
import type { MeasuredFailover } from './metrics/failover-meter.js';
import type { RequestType } from './requests/request-type.js';
import type { RequestMetrics } from './metrics/request-metrics.js';

export interface RouterConfig {
  /** Ids of the nodes that the proxy dials at first, ascending. */
  readonly nodes: readonly number[];
  /**
   * A node that has sent nothing for this time gets no new requests. Nodes report their state every 100 ms. `auto`: the time
   * follows the measured delays, and the other times for nodes grow with them (`node-silence.ts`).
   */
  readonly nodeSilenceMs: number | 'auto';
  /**
   * The leader counts as out of reach after this many times a fixed `nodeSilenceMs`. If it is gone, its followers have noticed by then,
   * and forward nothing to it.
   */
  readonly outOfReachFactor: number;
  /** When writes begin to go through a follower, it has this time for its first answer. It may not receive them either. */
  readonly detourPatienceMs: number;
  /** A node that has answered no read for this time gets no more of them, and other nodes get those that it has. */
  readonly readPatienceMs: number;
  /** A follower that is more entries behind gets no linearizable reads. */
  readonly maxLagEntries: number;
  /** If no follower can serve linearizable reads, they go to the leader. */
  readonly readFromLeader: boolean;
  /** A request is not sent again if its nodes keep failing (`lost-attempts.ts`). */
  readonly suspectsRequests: boolean;
  /** How long a request may wait for a node that can take it. */
  readonly queueTimeoutMs: number;
  readonly queueRequestsMax: number;
  readonly queueBytesMax: number;
  /** One event sends waiting requests until it reaches one of these limits. The next event continues immediately. */
  readonly queueRequestsAtOnce: number;
  readonly queueBytesAtOnce: number;
  /** What each client may have in flight and in the queue. The client's Welcome contains the same numbers. */
  readonly requestsPerConnection: number;
  readonly bytesPerConnection: number;
  /** How many sessions each connection may have open. An address may have 100 times as many. */
  readonly sessionsPerConnection: number;
  /** How many watches may be open. */
  readonly watchesMax: number;
  /** For requests without a timeout of their own. */
  readonly requestTimeoutMs: number;
  readonly requestBytesMax: number;
}

/** Defaults for everything except the nodes. The settings of a process replace some of them. */
export const ROUTER_DEFAULTS: Omit<RouterConfig, 'nodes'> = Object.freeze({
  nodeSilenceMs: 300,
  outOfReachFactor: 2,
  // Short enough to try the leader and three followers within 3 s.
  detourPatienceMs: 400,
  // Normal reads take milliseconds.
  readPatienceMs: 200,
  maxLagEntries: 20_000,
  readFromLeader: true,
  suspectsRequests: true,
  queueTimeoutMs: 15_000,
  queueRequestsMax: 100_000,
  queueBytesMax: 64 * 1024 * 1024,
  queueRequestsAtOnce: 1_024,
  queueBytesAtOnce: 4 * 1024 * 1024,
  requestsPerConnection: 8192,
  bytesPerConnection: 16 * 1024 * 1024,
  sessionsPerConnection: 100,
  watchesMax: 100_000,
  requestTimeoutMs: 30_000,
  requestBytesMax: 1.5 * 1024 * 1024,
});

/** The router only reads requests and replies and never changes them, so the caller may keep them. */
export type RouterEvent =
  /** Time has passed. Due at `deadline()` at the latest. */
  | { readonly type: 'tick' }
  | {
      readonly type: 'client-opened';
      readonly connection: number;
      /** The IP address of the client. Absent: a client that shares no limit with others. */
      readonly address?: string;
    }
  | { readonly type: 'client-closed'; readonly connection: number }
  | {
      readonly type: 'client-requests';
      readonly connection: number;
      readonly requests: readonly Request[];
    }
  /** The nodes that the proxy dials from now on, ascending. */
  | { readonly type: 'nodes'; readonly nodes: readonly number[] }
  | { readonly type: 'node-connected'; readonly node: number; readonly welcome: Welcome }
  | { readonly type: 'node-lost'; readonly node: number }
  | { readonly type: 'node-state'; readonly node: number; readonly state: NodeState }
  | { readonly type: 'node-replies'; readonly node: number; readonly replies: readonly Reply[] }
  /** A long message of the node is arriving slowly. Its other answers wait behind that message. */
  | { readonly type: 'node-receiving'; readonly node: number }
  /** The proxy stops: new requests, and those that were never sent, get `stopping`. Requests in flight are finished. */
  | { readonly type: 'stop' };

export interface RouterPorts {
  /** Called at most once per node and event. */
  toNode(node: number, requests: Request[]): void;
  /** Called at most once per connection and event. */
  toClient(connection: number, replies: Reply[]): void;
  report(report: RouterReport): void;
}

/** How much the router did in one event. All other events wait in the meantime, so this must stay small. */
export interface RouterWork {
  /** Requests and replies that arrived. */
  received: number;
  /** Requests sent to nodes, and replies sent to clients. */
  sent: number;
  /** Bytes of the payloads of all of these. */
  bytes: number;
}

/** Why the router takes requests back from a node. */
export type RedispatchReason = 'lost' | 'silent' | 'unhealthy' | 'unanswered' | 'deposed';

/** Why the clients of this proxy should try another one (cut-off.ts). */
export type CutOffReason = 'no-node' | 'no-leader';

/** For the log; never reported on the hot path. */
export type RouterReport =
  | { readonly type: 'leader'; readonly node: number; readonly term: number }
  /** The proxy can't reach the leader. `node`, a follower, forwards writes to it. */
  | {
      readonly type: 'through-follower';
      readonly node: number;
      readonly leader: number;
      readonly term: number;
    }
  | { readonly type: 'no-leader'; readonly previous: number }
  /** Null: the proxy is no longer cut off. */
  | { readonly type: 'cut-off'; readonly reason: CutOffReason | null }
  /** The nodes that get linearizable reads, in turn. */
  | { readonly type: 'readers'; readonly nodes: readonly number[] }
  /** Requests taken back from a node. Reads, and writes with a session, are sent again. */
  | {
      readonly type: 'taken-back';
      readonly node: number;
      readonly requests: number;
      readonly reason: RedispatchReason;
    }
  | RequestReport
  | MoreRequests;

/** A request that failed or was slow. */
export interface RequestReport {
  readonly type: 'request';
  readonly requestType: RequestType;
  /** Session and sequence are 0 if the request has no session. */
  readonly session: number;
  readonly sequence: number;
  readonly outcome: Outcome;
  readonly code: string;
  /** The node that gave the answer; 0: the router itself. */
  readonly node: number;
  readonly ms: number;
}

export interface RouterNodeView {
  readonly id: number;
  /** The state that it reported last; null before its first report, and after its connection is lost. */
  readonly state: NodeState | null;
  readonly connected: boolean;
  /** When it last sent something, on the clock of `handle`'s `now`; null: never. */
  readonly heard: number | null;
  /** After this silence it counts as failed, ms. */
  readonly timeoutMs: number;
  /** Requests that it has answered. */
  readonly reads: number;
  readonly writes: number;
  readonly inFlight: number;
}

export interface RouterView {
  readonly nodes: readonly RouterNodeView[];
  /** The node that gets writes: the leader, or a follower that forwards them; 0: none. */
  readonly leader: number;
  /** The nodes that get linearizable reads. */
  readonly readers: readonly number[];
  readonly clients: number;
  readonly queued: number;
  readonly queuedBytes: number;
  /** The open watches of all clients. They also wait while no node can serve them, without a time limit. */
  readonly watches: number;
  readonly inFlight: number;
  /** Requests sent again, because their node was lost, silent or deposed, or refused them. */
  readonly resends: number;
  readonly overloaded: number;
  readonly timedOut: number;
  readonly served: RequestMetrics;
  /** The failovers that this proxy has measured. */
  readonly failovers: number;
  readonly lastFailover: MeasuredFailover | null;
}
