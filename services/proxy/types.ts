/**
 * The interface of the router to the code that runs it: the proxy's process or the simulator. That code supplies a
 * configuration, events, and *ports*: callbacks for the router's output. It reads the router's state from a view.
 */
import type { Admitted } from '#core/admission/admission.js';
import type { NodeState, Reply, Request, Welcome } from '#core/envelope/frames.js';
import type { ClientMemory } from '#core/memory/client-memory.js';
import type { Phrase } from '#core/events/phrase.js';
import type { MeasuredFailover } from './metrics/failover-meter.js';
import type { Hold, HoldReport } from './metrics/hold-meter.js';
import type { RequestMetrics } from './metrics/request-metrics.js';

export interface RouterConfig {
  /** Ids of the nodes that the proxy dials at first, ascending. */
  readonly nodes: readonly number[];
  /**
   * A node that has sent nothing for this time gets no new requests. Nodes report their state every 100 ms. With
   * `auto`, the time follows the measured delays, and the other timeouts for nodes grow with those delays
   * (node-timeout.ts).
   */
  readonly nodeSilenceMs: number | 'auto';
  /**
   * Whether the nodes report their state only when the proxy asks. Delays of the proxy then do not count as a node's
   * silence.
   */
  readonly pollsNodes: boolean;
  /** Writes go through a follower when the leader has been silent for this multiple of a fixed `nodeSilenceMs`. */
  readonly unreachableFactor: number;
  /**
   * The time that a follower has for its first reply when it begins to forward writes. Then the next follower is tried.
   */
  readonly forwarderStallMs: number;
  /** If a node has answered no read for this time, its reads are retried at other nodes. */
  readonly readStallMs: number;
  /** True if linearizable reads go to the leader when no follower can serve them. */
  readonly readFromLeader: boolean;
  /** Whether the nodes can give the evidence for parallel reads. The members of etcd can't. */
  readonly hasParallelReads: boolean;
  /** Whether learners get reads and watches. */
  readonly readFromLearners: boolean;
  /** Whether the router stops retrying a request whose nodes keep failing (requests/lost-attempts.ts). */
  readonly limitsLostAttempts: boolean;
  /**
   * How long a request may wait while there is no node for it. For a busy node, the request waits until its own
   * timeout.
   */
  readonly queueTimeoutMs: number;
  /** One event sends waiting requests until it reaches one of these limits. The next event continues immediately. */
  readonly queueRequestsAtOnce: number;
  readonly queueBytesAtOnce: number;
  /** How many sessions each connection may have open. An address may have 100 times as many. */
  readonly sessionsPerConnection: number;
  /** The estimated memory of one watch in this process, without its keys. */
  readonly watchBytes: number;
  /** The timeout for requests that set no timeout. */
  readonly requestTimeoutMs: number;
  readonly requestBytesMax: number;
}

/** Defaults for everything except the nodes. The settings of a process replace some of them. */
export const ROUTER_DEFAULTS: Omit<RouterConfig, 'nodes'> = Object.freeze({
  nodeSilenceMs: 300,
  pollsNodes: false,
  unreachableFactor: 2,
  // This is short enough to try the leader and three followers within 3 s.
  forwarderStallMs: 400,
  // Normal reads take milliseconds.
  readStallMs: 200,
  readFromLeader: true,
  hasParallelReads: true,
  readFromLearners: true,
  limitsLostAttempts: true,
  queueTimeoutMs: 15_000,
  queueRequestsAtOnce: 1_024,
  queueBytesAtOnce: 4 * 1024 * 1024,
  sessionsPerConnection: 100,
  watchBytes: 2.5 * 1024,
  requestTimeoutMs: 30_000,
  requestBytesMax: 1.5 * 1024 * 1024,
});

/** Who sends requests to the router. The router compares clients by identity, so use one object for each connection. */
export type RouterClient =
  /** An envelope stream of Relevo's own client. */
  | { readonly kind: 'stream'; readonly id: number }
  /** One action of a user of the dashboard. */
  | { readonly kind: 'dashboard'; readonly id: number }
  /** All callers of etcd's API in this proxy. */
  | { readonly kind: 'api' }
  /** The proxy's own session. Its replies stay in the router. */
  | { readonly kind: 'proxy-session' };

export const API_CLIENT: RouterClient = { kind: 'api' };

/** Returns a name that no other client of the same router has. */
export function nameOfClient(client: RouterClient): string {
  if (client.kind === 'stream') return String(client.id);
  return client.kind === 'dashboard' ? `dashboard ${client.id}` : client.kind;
}

/** The router only reads requests and replies and never changes them, so the caller may keep them. */
export type RouterEvent =
  /** Time has passed. This event is due at `Router.deadline()` at the latest. */
  | { readonly type: 'tick' }
  | {
      readonly type: 'client-opened';
      readonly connection: RouterClient;
      /** The IP address of the client. Without an address, the client shares no limit with others. */
      readonly address?: string;
    }
  | { readonly type: 'client-closed'; readonly connection: RouterClient }
  | {
      readonly type: 'client-requests';
      readonly connection: RouterClient;
      readonly requests: Admitted<readonly Request[]>;
    }
  /** The nodes that the proxy dials from now on, ascending. */
  | { readonly type: 'nodes'; readonly nodes: readonly number[] }
  | { readonly type: 'node-connected'; readonly node: number; readonly welcome: Welcome }
  | { readonly type: 'node-lost'; readonly node: number; readonly reason?: string }
  | { readonly type: 'node-state'; readonly node: number; readonly state: NodeState }
  | { readonly type: 'node-replies'; readonly node: number; readonly replies: readonly Reply[] }
  /** A long message of the node is arriving slowly. Its other answers wait behind that message. */
  | { readonly type: 'node-receiving'; readonly node: number }
  /**
   * The proxy serves neither of two clusters, and requests fail with this text. `refusal` is null when the proxy stops
   * refusing.
   */
  | { readonly type: 'two-clusters'; readonly refusal: string | null }
  /** The cluster was wiped or restored, so its revisions may be lower now. */
  | { readonly type: 'cluster-replaced' }
  /** The proxy begins to stop: new requests of envelope streams fail. All other requests are still served. */
  | { readonly type: 'refuse-streams' }
  /** The proxy stops: new requests, and those that were never sent, fail. Requests in flight still finish. */
  | { readonly type: 'stop' };

export interface RouterPorts {
  /** The pool that limits watches. Without a pool, watches have no limit. */
  readonly memory?: ClientMemory;
  /** Sends a batch. The router calls this at most once per node and event. */
  toNode(node: number, requests: Request[]): void;
  /** Sends a batch. The router calls this at most once per connection and event. */
  toClient(connection: RouterClient, replies: Reply[]): void;
  report(report: RouterReport): void;
}

export type Report = (report: RouterReport) => void;

/** How much the router did in one event. All other events wait in the meantime, so this must stay small. */
export interface RouterWork {
  /** Requests and replies that arrived. */
  received: number;
  /** Requests sent to nodes, and replies sent to clients. */
  sent: number;
  /** Bytes of the payloads of all of these. */
  bytes: number;
}

/** Why the router takes requests back from a node. `lost`: its connection broke. `deposed`: it no longer leads. */
export type RetryReason = 'lost' | 'silent' | 'unhealthy' | 'unanswered' | 'deposed';

/** Why the clients of this proxy should try another one (cut-off.ts). */
export type CutOffReason = 'no-node' | 'no-leader';

/** What the router reports for the log and the dashboard. events/report-text.ts has the words. */
export type RouterReport =
  | { readonly type: 'leader'; readonly node: number; readonly term: number }
  /** The proxy can't reach the leader. `node`, a follower, forwards writes to it. */
  | {
      readonly type: 'through-follower';
      readonly node: number;
      readonly leader: number;
      readonly term: number;
    }
  | { readonly type: 'no-leader' }
  /** The reason is null when the proxy is no longer cut off. */
  | { readonly type: 'cut-off'; readonly reason: CutOffReason | null }
  /** The nodes that get linearizable reads, in turn. */
  | { readonly type: 'readers'; readonly nodes: readonly number[] }
  /** Requests were taken back from a node. Reads, and writes with a session, are retried. */
  | {
      readonly type: 'taken-back';
      readonly node: number;
      readonly requests: number;
      readonly reason: RetryReason;
    }
  /**
   * `health` is as in `RouterNodeView`, or `stopped`. `detail` is the node's problem, or why its
   * connection ended. It may be empty.
   */
  | {
      readonly type: 'health';
      readonly node: number;
      readonly health: string;
      readonly detail: string;
    }
  | HoldReport
  /** The cluster has gone back in time (requests/lost-writes.ts). */
  | { readonly type: 'writes-lost'; readonly phrase: Phrase }
  /** The result of a request, or a summary of many (events/request-events.ts). */
  | { readonly type: 'request' | 'routine'; readonly phrase: Phrase };

export interface RouterNodeView {
  readonly id: number;
  /** The last state that the node has reported. It is null until the first report on the current connection. */
  readonly state: NodeState | null;
  readonly connected: boolean;
  /** `healthy`, `disconnected`, `silent`, `suspected`, `stalled`, or the code of the problem that the node reports. */
  readonly health: string;
  /** When the node's last message arrived, on the router's clock. It is null if none has. */
  readonly lastMessageAt: number | null;
  /** How long the node may be silent before it counts as failed. */
  readonly timeoutMs: number;
  /** How many reads and writes the node has answered. */
  readonly reads: number;
  readonly writes: number;
  /** The same two counts when the current leader was elected. */
  readonly countsAtElection: { readonly reads: number; readonly writes: number };
  /** How many requests wait for the node's answer. Running watches do not count. */
  readonly inFlight: number;
}

/** The state of the router, for metrics, `relevo cluster` and the dashboard. Counters are cumulative. */
export interface RouterView {
  readonly nodes: readonly RouterNodeView[];
  /** The node that gets writes: the leader, or a follower that forwards them. It is 0 if there is none. */
  readonly leader: number;
  /** The nodes that get linearizable reads. */
  readonly readers: readonly number[];
  readonly clients: number;
  readonly queued: number;
  readonly queuedBytes: number;
  /** The open watches of all clients. They also wait while no node can serve them, without a time limit. */
  readonly watches: number;
  readonly inFlight: number;
  /** The numbers of linearizable reads that have succeeded in each way (requests/parallel-reads.ts). */
  readonly parallelReads: number;
  readonly readIndexReads: number;
  /** The number of retries. */
  readonly resends: number;
  /** The number of requests that a limit has rejected. */
  readonly overloaded: number;
  readonly timedOut: number;
  readonly served: RequestMetrics;
  readonly failovers: number;
  readonly lastFailover: MeasuredFailover | null;
  readonly lastHold: Hold | null;
  /** Why the proxy serves no keys (requests/lost-writes.ts), or null while it does. */
  readonly writesLost: string | null;
}
