/**
 * The plan of a run: everything that is drawn from the seed before the start. It is serializable, so that the run can
 * be repeated with fewer faults or calls.
 */
import type { MemoryBudget } from '#core/memory/budget.js';
import type { FaultKind, PlannedFault } from './faults/kinds.js';
import type { NetworkConditions } from './network.js';
import { Random } from './random.js';

export interface Plan {
  readonly seed: number;
  readonly nodes: number;
  /** Nodes that are not members at first, and may join later. */
  readonly spares: number;
  readonly proxies: number;
  readonly clients: number;
  readonly callersPerClient: number;
  /** How long faults are injected, ms. */
  readonly faultsMs: number;
  /** The faults, ordered by time. */
  readonly strikes: readonly PlannedFault[];
  /** The numbers of the calls that are made; null: all of them. */
  readonly calls: readonly number[] | null;
  readonly electionTimeoutMsMin: number;
  readonly electionTimeoutMsMax: number;
  /** Each node has its own fixed timeout, and lost connections start no early elections: the written scenario. */
  readonly fixedElectionTimeouts: boolean;
  /** Fixed timeouts by node number, ms. Null and missing ones: as above. */
  readonly electionTimeoutsMs?: readonly (number | null)[];
  readonly heartbeatMs: number;
  /** Nodes and proxies adapt their timeouts to the delays, as by default in production. Absent: no. */
  readonly adaptive?: boolean;
  /** Leaders begin epochs and record times. Absent: ids are log indexes, which keeps lessons and traces short. */
  readonly hasEpochs?: boolean;
  /** The leader handles a longer command in steps, as it does for one of many MiB. */
  readonly longCommandBytes?: number;
  /** See `RaftConfig`. */
  readonly hintPauses?: number;
  readonly conditions: NetworkConditions;
  /** How often messages of the core are lost, duplicated, or delayed and reordered, and by how much. */
  readonly lossChance: number;
  readonly duplicateChance: number;
  readonly strayChance: number;
  readonly strayMs: number;
  /** The mean additional delay of a snapshot chunk, ms. */
  readonly chunkMs: number;
  /** The size of a snapshot chunk, and the limit for the entries of one message. */
  readonly chunkBytes: number;
  readonly batchBytesMax: number;
  /** The clocks run at 1 plus or minus up to this. */
  readonly clockSkewMax: number;
  /** How far the wall clock of a node may be ahead or behind. Default: 0. */
  readonly wallClockErrorMsMax?: number;
  /** In place of those errors, `one` clock is often hours wrong, or `all` clocks step together by hours. */
  readonly farClocks?: 'one' | 'all';
  readonly snapshotEntries: number;
  readonly snapshotQuietMs: number;
  readonly trailingEntries: number;
  readonly trailingBytes: number;
  /** A snapshot is due after this many bytes of commands. */
  readonly snapshotBytes: number;
  /** How much data the first node can hold, in bytes of memory; the others can hold more. 0: any amount. */
  readonly capacity: number;
  /** The memory of each node. Default: more than any run needs. */
  readonly memory?: MemoryBudget;
  /** The size of some values in bytes; 0: there are no large values. */
  readonly largeValueBytes: number;
  readonly historyRevisions: number;
  readonly sessionTimeoutMs: number;
  readonly callTimeoutMs: number;
  readonly queueTimeoutMs: number;
  readonly diskMsMean: number;
  /** The mean pause between two calls of a caller, ms. */
  readonly thinkMs: number;
  /** Each proxy has readers as the nodes do, and tries parallel reads even where they will probably fail. */
  readonly stressesParallelReads?: boolean;
  /** Each initial node has an extra client with this many callers that only read, and their mean pause, ms. */
  readonly readersPerNode: number;
  readonly readerThinkMs: number;
  /** How many unanswered requests a connection may have. Absent: a limit that no run reaches. */
  readonly requestsMax?: number;
  /** Clients that use leases. */
  readonly leaseHolders: number;
  /** Clients with a counter that may expire. The default is half of `leaseHolders`. */
  readonly counterClients?: number;
  /** Clients that look at keys which expire. They exist only beside counter clients. Absent: none. */
  readonly tokenClients?: number;
  /** Clients that watch keys. */
  readonly watchers: number;
  /** Clients that speak etcd's API to the proxies: how many of each kind. Absent: none. */
  readonly etcdClients?: EtcdClients | undefined;
  /** An administrator enables authentication, and an intruder tests it. Absent: no. */
  readonly hasUsers?: boolean;
  /** Clients that change members and move the leadership, if there are users. Absent: none. */
  readonly maintainers?: number;
  /** An operator makes the cluster read-only from time to time. Absent: no. */
  readonly closesCluster?: boolean;
  /** A client grants rights and revokes them, if there are users. Absent: no. */
  readonly revokesRights?: boolean;
  /** Calls of etcd's API reserve so much of a proxy's memory that they must wait for each other. Absent: no. */
  readonly hasCostlyCalls?: boolean;
  /** Proxies route only to the members that the nodes report. Absent: to all nodes. */
  readonly followsMembers?: boolean;
  /** The size of a log segment. Absent: as in production, which few runs fill. */
  readonly segmentBytes?: number | undefined;
  /** The first node asks for the leadership, as after `npm run leader`. Absent: no. */
  readonly asksToLead?: boolean;
  /** Inquirers put their ranges into transactions that go through the log. Absent: no. */
  readonly inquiresInWrites?: boolean;
  /** A flood also has large watches, a long transaction and a download of the database. Absent: no. */
  readonly floodsLongReads?: boolean;
  /** The share of clients that connect to the nodes instead of a proxy. */
  readonly directChance: number;
  /** Include large deletions and large binary values. */
  readonly large: boolean;
  /** The share of the drawn calls to a hundred keys at once that are made. Absent: all. */
  readonly crowdCallChance?: number;
  /** Multiplies the size and the timeout of a flood, and the limits for sessions. Absent: 1. */
  readonly floodScale?: number;
  /** The maximum work of a node in one event, in units. With a low value, large operations take several events. */
  readonly sliceUnits: number;
  /** How long a slice of entries takes at a node whose state is incomplete, as during a replay, ms. Absent: no time. */
  readonly replaySliceMs?: number;
  /** Encode all messages with the production codecs. */
  readonly transcode: boolean;
}

export interface EtcdClients {
  /** They make the same calls as the other clients. */
  readonly callers?: number;
  /** Each has one stream with several watches. */
  readonly watchers?: number;
  /** They compete for a lock or in an election. */
  readonly contenders?: number;
  /** They ask for ranges with options, for leases, and for the members. */
  readonly inquirers?: number;
}

/** Values that are set instead of drawn from the seed. */
export interface PlanOverrides {
  /** Draw a heavy world. Default: a light one. */
  readonly heavy?: boolean;
  readonly nodes?: number;
  /** Inject only these kinds of faults. */
  readonly kinds?: readonly FaultKind[];
  /** The mean time between two faults of a kind. Default: drawn for each kind. */
  readonly strikeEveryMs?: number;
  readonly fixed?: Partial<Parameters>;
}

/** The parameters that can be set individually: speed, reliability and load of the world. */
export type Parameters = Omit<Plan, 'seed' | 'nodes' | 'strikes' | 'calls'>;

/** The kinds of faults in the plan. */
export function kindsOf(plan: Plan): ReadonlySet<FaultKind> {
  return new Set(plan.strikes.map(({ kind }) => kind));
}

export function counterClientsOf({ counterClients, leaseHolders }: Plan): number {
  return counterClients ?? Math.floor(leaseHolders / 2);
}

export function scaledToFlood({ floodScale = 1 }: Plan, amount: number): number {
  return Math.round(floodScale * amount);
}

/** A generator for one part of a world. Its draws do not depend on the other parts, which `shrink` may remove. */
export function ownRandom(seed: number, kind: string): Random {
  let mixed = seed;
  for (const letter of kind) mixed = (Math.imul(mixed, 31) + letter.charCodeAt(0)) >>> 0;
  return new Random(mixed);
}
