/**
 * The configuration of `Replica`, the state machine of a node. The process derives the configuration from the settings
 * (`process/replica-settings.ts`). The simulator also sets the optional sizes, so that short runs reach every limit.
 * Work is measured in units: one unit is a visited key or 256 bytes.
 */
import type { DetectorRules } from '#core/failure-detector/index.js';
import type { StateRules, RequestLimits } from '#core/kv/index.js';
import type { NodeId, Rules } from '#core/raft/index.js';
import type { StorageRules } from '#core/storage/index.js';
import type { LeaderConfig } from './leader-config.js';
import type { NodeRules } from './rules.js';
import { divideMemory, type MemoryBudget } from '#core/memory/budget.js';

/** Replaceable rules. Production uses the defaults; tests and demos replace one rule to make a mutant. */
export interface ReplicaRules {
  readonly raft?: Rules;
  readonly detector?: DetectorRules;
  readonly storage?: StorageRules;
  readonly state?: StateRules;
  readonly node?: NodeRules;
}

/**
 * Limits on sessions. Sessions are part of the replicated state, so the memory pool for clients does not cover them.
 */
export interface ClientBounds {
  /** The maximum number of open sessions in the cluster. The leader enforces this limit. */
  readonly sessionsMax: number;
  /** The maximum number of open sessions of one client that is connected directly to this node. */
  readonly sessionsPerConnection: number;
}

export const CLIENT_BOUNDS: ClientBounds = Object.freeze({
  sessionsMax: 100_000,
  sessionsPerConnection: 100,
});

/** The configuration of a replica. It does not change while the process runs. */
export interface ReplicaConfig {
  readonly nodeId: NodeId;
  readonly name: string;
  /** The address for clients and proxies, for display. */
  readonly address: string;
  readonly dataDirectory: string;
  readonly processId: number;
  /** Identifies this process; each start has a new id. */
  readonly incarnation: string;
  /** The addresses in the setting NODES: `host:port`, or `host:port/peerPort`. The cluster may know newer addresses. */
  readonly nodes: ReadonlyMap<NodeId, string>;
  /** How much data this node can hold, in bytes of memory. 0 means that there is no limit. */
  readonly capacity: number;
  /** The parts of the memory of this process. Read this field with `memoryOf`, which knows the default. */
  readonly memory?: MemoryBudget;
  readonly electionTimeoutMsMin: number;
  readonly electionTimeoutMsMax: number;
  readonly heartbeatMs: number;
  /** Whether the timeout for a silent leader adapts to the measured delays (`RaftConfig`). */
  readonly adaptive?: boolean;
  /** Multiplies the delay between losing the connection to the leader and campaigning. Only simulations set it. */
  readonly hintPauses?: number;
  /** Leaders begin no epoch, except after a restore. Only lessons and tests set it, to keep their logs short. */
  readonly omitsEpochs?: boolean;
  readonly seed: number;
  /** True for CLUSTER_STATE=existing: this node never helps to found a cluster (`founding.ts`). */
  readonly mustJoin: boolean;
  /** True if the node asks for the leadership once, on its first start. */
  readonly asksToLead: boolean;
  readonly leader: LeaderConfig;
  /** A disk that does not complete a request for this long, in ms, counts as stalled; a leader then hands over. */
  readonly diskStallMs: number;
  readonly limits: RequestLimits;
  /** Default: `CLIENT_BOUNDS`. */
  readonly bounds?: ClientBounds;
  /** How long a read, or a write that is not proposed yet, may wait if its request sets no timeout, in ms. */
  readonly readTimeoutMs: number;
  /** The number of entries before a snapshot that stay in the log, for followers that are a little behind. */
  readonly trailingEntries: number;
  /** The same limit in bytes of log lines. The smaller of the two limits applies. */
  readonly trailingBytes: number;
  /** The newest lines of the log stay in memory up to this size, in bytes. By default, `memory` decides. */
  readonly cachedLogBytes?: number;
  /** The maximum size of the entries in one message, in bytes. By default, `Raft` chooses. */
  readonly batchBytesMax?: number;
  /** The leader handles a longer command in steps. Default: `LONG_COMMAND_BYTES`. */
  readonly longCommandBytes?: number | undefined;
  /** The size of one snapshot chunk that is sent to a follower, in bytes. Default: 256 KiB. */
  readonly chunkBytes?: number;
  /** The size at which the log begins a new segment, in bytes. By default, `Storage` chooses. */
  readonly segmentBytes?: number | undefined;
  /** The maximum work on the state in one event, in units (`core/kv/work.ts`). Default: 1,000. */
  readonly sliceUnits?: number;
  /** The number of keys in one part of a long answer. By default, `Store` chooses. */
  readonly partKeys?: number;
  /** The pause after each part, in ms, with which the simulator models processing time. Default: 0. */
  readonly partPauseMs?: number;
  /** The work to read the changes for one message of a watch, in units. Default: 500. */
  readonly watchUnits?: number;
  /** Changes younger than this, in ms, stay in memory through a compaction (`Watches.hold`). Default: 0. */
  readonly heldMs?: number;
  readonly rules?: ReplicaRules;
}

const DEFAULT_MEMORY = divideMemory(4 * 1024 ** 3, 'node');

export function memoryOf({ memory = DEFAULT_MEMORY }: Pick<ReplicaConfig, 'memory'>): MemoryBudget {
  return memory;
}

/** A slice is the work on the state that one event may do. This many units take 1 to 2 ms. */
const SLICE_UNITS = 1_000;

export function unitsPerSlice({ sliceUnits = SLICE_UNITS }: ReplicaConfig): number {
  return sliceUnits;
}

/** One event may spend this many slices on new requests, and the same amount again on answering reads. */
const CLIENT_SLICES_PER_EVENT = 8;

/** The maximum work for clients in one event, in units. The last request or answer may exceed it. */
export function clientUnitsPerEvent(config: ReplicaConfig): number {
  return CLIENT_SLICES_PER_EVENT * unitsPerSlice(config);
}

/** More bytes in flight would not be faster, and would take too long to read from the disk in one event. */
const INFLIGHT_BYTES_MAX = 16 * 1024 * 1024;
/** The memory for an entry whose line is only on disk: its slot in Raft's log, and its offset in the file. */
const KEPT_ENTRY_BYTES = 16;

/** The shares of the memory for the log that replication uses. */
export function replicationLimits(config: Pick<ReplicaConfig, 'memory'>) {
  const logBytes = memoryOf(config).log;
  return {
    /**
     * The entries or snapshot chunks on their way to one follower, in bytes. This includes data that the follower has
     * received but not written yet.
     */
    inflightBytes: Math.min(INFLIGHT_BYTES_MAX, logBytes / 16),
    /** The send buffer for one peer. Only forwarded requests and their replies can fill this buffer. */
    linkBytes: logBytes / 2,
    /** The committed entries that a follower has acknowledged, and has not applied yet. */
    unappliedBytes: logBytes / 8,
    /** The number of old entries that a leader keeps on its disk for followers that catch up. */
    keptEntries: logBytes / 8 / KEPT_ENTRY_BYTES,
  };
}
