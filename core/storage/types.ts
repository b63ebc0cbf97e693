/**
 * The interfaces between the storage and the node: the `Disk` that executes its requests, the result of recovery, and
 * the events that it reports. Production, the simulator and the power-cut tests each implement their own `Disk`.
 */
import type {
  EffectOf,
  SnapshotMeta,
  RecoveredEntry,
  LogIndex,
  LogPosition,
  NodeId,
  Vote,
} from '../raft/index.js';
import type { LogState } from './log/log-state.js';

/**
 * A disk works with requests and completion events. Paths are relative to the data directory, with forward slashes. The
 * requests of one `lane` are executed in order; lanes are independent of each other. Each request gets exactly one
 * completion with its id. After a failure, the later requests of the lane get the same failure and are not executed: a
 * failed fsync is never repeated.
 */
export type DiskRequest = { readonly id: number; readonly lane: DiskLane } & DiskOperation;

/** A lane is a queue of requests. Recovery uses `start`, and identity.json shares the lane of the vote. */
export type DiskLane = 'start' | 'log' | 'vote' | 'snapshot';

export type DiskOperation =
  /** Creates a file, or replaces its whole content. */
  | { readonly op: 'write-file'; readonly path: string; readonly data: Uint8Array }
  /**
   * Writes at the end of a file, which is created if necessary. `size` is the expected end, in bytes.
   * `append-sync` also syncs the file, which saves the log a round trip.
   */
  | {
      readonly op: 'append' | 'append-sync';
      readonly path: string;
      readonly size: number;
      readonly data: Uint8Array;
    }
  /** fsync: content and length of the file survive a power failure. */
  | { readonly op: 'sync'; readonly path: string }
  /** Makes the names in the directory survive a power failure. Does nothing on platforms that do not support it. */
  | { readonly op: 'sync-directory'; readonly path: string }
  | { readonly op: 'rename'; readonly from: string; readonly to: string }
  | { readonly op: 'remove'; readonly path: string }
  | { readonly op: 'truncate'; readonly path: string; readonly size: number }
  /** Creates the directory and its parents. No error if it exists. */
  | { readonly op: 'make-directory'; readonly path: string }
  /** Returns the sorted `names` in a directory, or an empty list if the directory does not exist. */
  | { readonly op: 'list'; readonly path: string }
  /** Returns at most `length` bytes from `offset` on as `data`, which is null if the file does not exist. */
  | {
      readonly op: 'read';
      readonly path: string;
      readonly offset: number;
      readonly length: number;
    };

export type DiskResult =
  | { readonly ok: true; readonly names?: readonly string[]; readonly data?: Uint8Array | null }
  | { readonly ok: false; readonly code: DiskErrorCode; readonly message: string };

export type DiskFailure = DiskResult & { readonly ok: false };

/** The code is `full` if there is no space left, and `failed` for any other error. */
export type DiskErrorCode = 'full' | 'failed';

export interface DiskCompletion {
  readonly id: number;
  readonly result: DiskResult;
}

/** Receives the requests. Their completions go to `Storage.complete`. */
export interface Disk {
  submit(request: DiskRequest): void;
  /**
   * Reads synced bytes of a log file synchronously, for a follower that is far behind. Throws if that fails. If a disk
   * does not have this method, the whole log stays in memory.
   */
  readNow?(path: string, offset: number, length: number): Uint8Array;
}

/**
 * Receives the lines of a snapshot, from the disk or from another node. The lines come one by one, so that the whole
 * text is never in memory. Only the end of the file shows whether the lines are valid.
 */
export interface StateReader {
  /** A new snapshot begins. All earlier lines are invalid. */
  begin?(): void;
  /** Receives the next line, without its line feed. */
  add(line: string): void;
  /** Does a part of the work that remains after the last line of a received snapshot. Returns true when done. */
  finish?(): boolean;
  /** After `finish`, this says why the lines are not a valid state, or is null. An invalid snapshot is rejected. */
  readonly fault?: string | null;
  /**
   * Returns true if the caller reads this command of the log before applying it. Recovery may omit the other commands.
   */
  readonly isReadEarly?: (text: string) => boolean;
  /** Receives the text of each valid command in the log, after the lines of the snapshot. */
  addCommand?(text: string): void;
}

/** Identifies the content of a snapshot. The hash is the same on all nodes whose states are equal at that index. */
export interface SnapshotHash {
  readonly index: number;
  /** The CRC-32 in the footer of the file. */
  readonly hash: number;
}

/** The content of identity.json: the cluster and the node that the directory belongs to. */
export interface Identity {
  readonly format: number;
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly name: string;
  /** A random id, chosen when the directory was created. */
  readonly storeId: string;
  /**
   * The first voters of the cluster. A membership in the log or in a snapshot replaces these voters. The list is empty
   * if the cluster existed before this directory.
   */
  readonly voters: readonly NodeId[];
  /** True if a node that was first started as leader has asked for leadership. The node asks only once. */
  readonly askedToLead: boolean;
  /**
   * The node's part in a restore. The `source` is the node that was restored. A `founder` started empty while only the
   * source had data, so a founder may vote at once. All other nodes lack this field. See
   * docs/decisions.md#restore-once.
   */
  readonly restore?: 'source' | 'founder';
  /**
   * The node's own address in NODES at its last start. The address is absent until a node has started with this
   * directory.
   */
  readonly address?: string;
  /** The name of the directory at its last use, by which a renamed one is known. Without it, that is `name`. */
  readonly directory?: string;
}

/** The data directory that wrote a file. Log files and the vote contain both ids, a snapshot only the cluster's. */
export type Owner = Pick<Identity, 'clusterId' | 'storeId'>;

/** The result of recovery, after all repairs. */
export interface Recovered {
  readonly identity: Identity;
  readonly vote: Vote;
  /** The entries after `base`. Some may be covered by the snapshot. A long log omits commands (`StateReader`). */
  readonly entries: readonly RecoveredEntry[];
  /** The position before the first entry. */
  readonly base: LogPosition;
  /** The log records that entries up to here are committed. This index is at least the index of the snapshot. */
  readonly commitIndex: LogIndex;
  readonly snapshot: SnapshotMeta | null;
  readonly snapshotHash: SnapshotHash | null;
  /** Messages for the operator, such as what recovery has truncated or moved to quarantine/. */
  readonly remarks: readonly string[];
  /** The positions of the lines in the files, for internal use by the storage. */
  readonly log: LogState;
}

/** The identity that the directory must have. `clusterId` may also be a cluster's name, or empty to accept any. */
export type ExpectedIdentity = Pick<Identity, 'clusterId' | 'nodeId' | 'name'>;

/** The directory has no data yet. `Storage.initialise` creates the directory and its files. */
export interface Blank {
  readonly code: 'blank';
  readonly message: string;
}

/** Why a directory cannot be used. The message names the file, the line and what to do. */
export interface Refusal {
  readonly code:
    | 'damaged'
    | 'other-node'
    | 'other-cluster'
    | 'other-format'
    | 'vote-missing'
    | 'unfinished-restore'
    | 'disk-failed';
  readonly message: string;
}

export type StorageEvent =
  | { readonly type: 'vote-durable'; readonly vote: Vote }
  | { readonly type: 'log-durable'; readonly last: LogPosition }
  /** This node's own snapshot is durable. The snapshots that it replaces are usually removed by now. */
  | { readonly type: 'snapshot-saved'; readonly snapshot: SnapshotMeta }
  /** A snapshot that is being received is written up to `offset`, where the leader must continue. */
  | { readonly type: 'snapshot-stored'; readonly index: LogIndex; readonly offset: number }
  /**
   * A received snapshot is verified and durable. The log now begins after the snapshot, and the `StateReader` has the
   * snapshot's state.
   */
  | { readonly type: 'snapshot-installed'; readonly snapshot: SnapshotMeta }
  /** A received snapshot failed verification and was removed. The transfer starts again. */
  | { readonly type: 'snapshot-rejected'; readonly index: LogIndex; readonly reason: string }
  | {
      readonly type: 'snapshot-read';
      readonly chunk: EffectOf<'send-snapshot'>;
      /** The bytes that were read. Empty if this node no longer has the snapshot. */
      readonly data: Uint8Array;
    }
  | { readonly type: 'identity-saved'; readonly identity: Identity }
  /** The disk failed, and nothing more is written. The node must stop. */
  | { readonly type: 'failed'; readonly code: DiskErrorCode; readonly message: string };
