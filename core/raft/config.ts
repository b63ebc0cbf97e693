/**
 * What the constructor of `Raft` needs: the configuration of the node, and the state that it has recovered from its
 * disk.
 */
import { DETECTOR_RULES, type DetectorRules } from '../failure-detector/index.js';
import { RULES, type Rules } from './rules.js';
import type {
  SnapshotMeta,
  RecoveredEntry,
  LogIndex,
  LogPosition,
  Membership,
  NodeId,
  Vote,
} from './types.js';

export interface RaftConfig {
  readonly id: NodeId;
  /** The lower bound of the random election timeout. If both bounds are equal, the timeout is fixed. */
  readonly electionTimeoutMsMin: number;
  readonly electionTimeoutMsMax: number;
  /** The heartbeat interval. It must be below the election timeout, or followers would replace a healthy leader. */
  readonly heartbeatMs: number;
  /**
   * The seed of the random generator. The seed must differ at each start of a node: the ids of the node's ReadIndex
   * requests begin at a random number, so that a reply to an earlier process is not taken for a reply to this process.
   */
  readonly seed: number;
  /** Whether a lost connection to the leader starts an election before the election timer expires. */
  readonly hints: boolean;
  /**
   * Whether the timeout for a silent leader adapts to the measured delays (`suspicion.ts`). The election timeouts then
   * apply only while no leader is known, and grow with the delays. Default: false.
   */
  readonly adaptive?: boolean;
  /**
   * Scales the random pause before an election that `hints` starts early. The pause keeps two nodes from campaigning
   * together. The default of 1 suits links below one millisecond.
   */
  readonly hintPauses?: number;
  /** Limit for the entries of one append-request, in bytes. A single larger entry is still sent. Default: 256 KiB. */
  readonly maxBatchBytes?: number;
  /** Limit for unanswered append-requests with entries, per follower. Default: 32. */
  readonly maxInflightBatches?: number;
  /**
   * Limit for the unanswered entries or snapshot chunks, per follower. The last message may exceed it. Default: 8 MiB.
   */
  readonly maxInflightBytes?: number;
  /** The size of one chunk of a snapshot. Default: 256 KiB. */
  readonly chunkBytes?: number;
  /** Limit for the leader's uncommitted entries, in bytes. Above it, proposals are refused. Default: 64 MiB. */
  readonly maxUncommittedBytes?: number;
  /**
   * How long the leader may delay a new commit index for an idle follower, in milliseconds. Entries that are sent in
   * the meantime carry the commit index, which saves one message per follower. 0, the default: no delay.
   */
  readonly commitDelayMs?: number;
  /** The safety rules. Only tests and the dashboard's lessons replace a rule, to show what then breaks. */
  readonly rules?: Rules;
  readonly detectorRules?: DetectorRules;
}

/** The configuration with all defaults filled in. */
export type Settings = Required<RaftConfig>;

/** The result of recovery. All of it is durable. */
export interface RaftStart {
  readonly vote: Vote;
  /** The position before the first of `entries`. */
  readonly base: LogPosition;
  readonly entries: readonly RecoveredEntry[];
  /** Entries up to here are known to be committed. At least the index of the snapshot. */
  readonly commitIndex: LogIndex;
  /** The membership at the snapshot, or the first membership of the cluster if there is no snapshot. */
  readonly membership: Membership;
  readonly snapshot: SnapshotMeta | null;
  /**
   * False for a node with an empty log in an existing cluster. That node may not vote or campaign until it gets
   * entries.
   */
  readonly mayCampaign: boolean;
}

/** Fills in the defaults. Throws a RangeError if the heartbeat and the election timeouts are not in rising order. */
export function applyDefaults(config: RaftConfig): Settings {
  const { electionTimeoutMsMin: min, electionTimeoutMsMax: max, heartbeatMs } = config;
  if (!(heartbeatMs > 0 && heartbeatMs < min && min <= max)) {
    throw new RangeError(
      `heartbeatMs ${heartbeatMs}, electionTimeoutMsMin ${min} and ` +
        `electionTimeoutMsMax ${max}: give three positive numbers in rising order`,
    );
  }
  return {
    maxBatchBytes: 256 * 1024,
    maxInflightBatches: 32,
    maxInflightBytes: 8 * 1024 * 1024,
    chunkBytes: 256 * 1024,
    maxUncommittedBytes: 64 * 1024 * 1024,
    commitDelayMs: 0,
    hintPauses: 1,
    adaptive: false,
    rules: RULES,
    detectorRules: DETECTOR_RULES,
    ...config,
  };
}
