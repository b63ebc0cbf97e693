import type { DetectorRules } from '../../../core/failure-detector/index.js';
import type { StateRules, RequestLimits } from '../../../core/kv/index.js';
import type { NodeId, Rules } from '../../../core/raft/index.js';
import type { Program } from '../../../core/session/versions.js';
import type { StorageRules } from '../../../core/storage/index.js';
import type { LeaderConfig } from '../../leader/core/duties.js';
import type { NodeRules } from './rules.js';

/** Replaceable rules. Production uses the defaults; tests and lessons replace one with a wrong rule. */
export interface ReplicaRules {
  readonly raft?: Rules;
  readonly detector?: DetectorRules;
  readonly storage?: StorageRules;
  readonly state?: StateRules;
  readonly node?: NodeRules;
}

/** Limits on the resources that clients may use, each and all together. */
export interface ClientBounds {
  /** Open sessions in the cluster. The leader enforces it. */
  readonly sessionsMax: number;
  /** Open sessions of one client that is connected directly to this node. */
  readonly sessionsPerConnection: number;
  /** Pending reads on this node, and the bytes of their requests. */
  readonly waitingReadsMax: number;
  readonly waitingReadBytesMax: number;
  /** Open watches on this node. */
  readonly watchesMax: number;
  /** The same limits for one connection. They equal those that the client got in the greeting. */
  readonly requestsPerConnection: number;
  readonly bytesPerConnection: number;
}

export const CLIENT_BOUNDS: ClientBounds = Object.freeze({
  sessionsMax: 100_000,
  sessionsPerConnection: 100,
  waitingReadsMax: 100_000,
  waitingReadBytesMax: 64 * 1024 * 1024,
  watchesMax: 100_000,
  requestsPerConnection: 8_192,
  bytesPerConnection: 16 * 1024 * 1024,
});

/** The configuration of a replica. It does not change while the process runs. */
export interface ReplicaConfig {
  readonly nodeId: NodeId;
  readonly name: string;
  /** The address for clients and proxies, for display. */
  readonly address: string;
  readonly dataDirectory: string;
  readonly processId: number;
  /** Identifies this process; each start has a new one. */
  readonly incarnation: string;
  /** The addresses in NODES: `host:port`, or `host:port/peerPort`. The cluster may know newer ones. */
  readonly nodes: ReadonlyMap<NodeId, string>;
  /** How much data this node can hold, in bytes of memory; 0: any amount. */
  readonly capacity: number;
  readonly electionTimeoutMsMin: number;
  readonly electionTimeoutMsMax: number;
  readonly heartbeatMs: number;
  /** See `RaftConfig`. */
  readonly adaptive?: boolean;
  /** See `RaftConfig`. Only the playground sets it. */
  readonly hintPauses?: number;
  readonly seed: number;
  /** True for CLUSTER_STATE=new: a node with an empty directory may vote and campaign. */
  readonly clusterIsNew: boolean;
  /** The node asks for the leadership once, on its first start. */
  readonly asksToLead: boolean;
  readonly leader: LeaderConfig;
  /** A disk that does not complete a request for this long, in ms, counts as stalled; a leader then hands over. */
  readonly diskStallMs: number;
  readonly limits: RequestLimits;
  /** Default: `CLIENT_BOUNDS`. */
  readonly bounds?: ClientBounds;
  /** How long a read may wait if its request sets no timeout, ms. */
  readonly readTimeoutMs: number;
  /** The number of entries before a snapshot that stay in the log, for followers that are a little behind. */
  readonly trailingEntries: number;
  /** The same limit in bytes of log lines. The smaller of the two applies. */
  readonly trailingBytes: number;
  /** The newest lines of the log stay in memory up to this size, in bytes. Default: 16 MiB. */
  readonly cachedLogBytes?: number;
  /** The maximum size of the entries in one message, in bytes. Default: that of Raft. */
  readonly batchBytesMax?: number;
  /** The size of one snapshot chunk that is sent to a follower, in bytes. Default: 256 KiB. */
  readonly chunkBytes?: number;
  /** The maximum work on the state in one event, in units (`core/kv/work.ts`). Default: 1,000. */
  readonly sliceUnits?: number;
  /** The number of keys in one part of a long answer. Default: that of the state. */
  readonly partKeys?: number;
  /** The pause after each such part, ms. Default: none. In the simulator work takes no time, and this stands for it. */
  readonly partPauseMs?: number;
  /** The work to read the changes for one message of a watch, in units. Default: 500. */
  readonly watchUnits?: number;
  /** The changes of this time, in ms, stay in memory through a compaction (`Watches.hold`). Absent: 0. */
  readonly heldMs?: number;
  readonly rules?: ReplicaRules;
  /** The protocol versions and format levels of this node. Default: those of this release. */
  readonly program?: Program;
}

/** Takes 1 to 2 ms. */
const SLICE_UNITS = 1_000;

export function sliceUnitsOf({ sliceUnits = SLICE_UNITS }: ReplicaConfig): number {
  return sliceUnits;
}

/** One event handles requests for at most this many slices of work, and answers reads for as many. */
const CLIENT_SLICES = 8;

/** The maximum work for clients in one event, in units. The last request or answer may exceed it. */
export function clientUnitsOf(config: ReplicaConfig): number {
  return CLIENT_SLICES * sliceUnitsOf(config);
}

/** Counters since the start, for metrics. */
export class ReplicaCounters {
  elections = 0;
  leaderChanges = 0;
  /** Like `leaderChanges`, but the loss of a leader does not count. */
  leadersSeen = 0;
  proposed = 0;
  /** Proposals for clients that Raft refused, or whose leader was replaced before their commit. */
  proposalsFailed = 0;
  applied = 0;
  /** The most units of work that one event did. */
  workOfEventMax = 0;
  /** Entries whose commit time was measured on the leader, and the sum of these times in ms. */
  commits = 0;
  commitMs = 0;
  readsServed = 0;
  staleReadsServed = 0;
  forwarded = 0;
  snapshotsSaved = 0;
  /** How long writing the newest one took. */
  snapshotMs = 0;
  snapshotsInstalled = 0;
  /** Snapshots that were given up, and commands that were refused, because they could not have been read. */
  snapshotsFailed = 0;
  commandsRefused = 0;
  /** Idle sessions that this node proposed to close as leader. */
  sessionsExpired = 0;
  /** Leases that this node proposed to end as leader, because nobody kept them alive. */
  leasesExpired = 0;
}

/** The resources of a node that clients use now. */
export interface ReplicaLoad {
  readonly sessions: number;
  readonly waitingReads: number;
  /** Ranges that are being read. Each keeps the old versions of the keys that it shows. */
  readonly openRanges: number;
  readonly watches: number;
}
