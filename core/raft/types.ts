/**
 * The vocabulary of the Raft module: log entries, the messages between nodes, the events that go into `Raft.step`, and
 * the effects that come out. Names follow the Raft paper (figure 2) and the dissertation. The driver is the code that
 * calls Raft and does its I/O.
 */
import type { Phrase } from '../events/phrase.js';

declare const brand: unique symbol;
type Brand<T, Name extends string> = T & { readonly [brand]: Name };

/** A Raft term. It has at most one leader. The first election starts term 1; before it the term is 0. */
export type Term = Brand<number, 'Term'>;
/** Position of an entry in the log. The first entry has index 1; 0 stands for "before the log". */
export type LogIndex = Brand<number, 'LogIndex'>;
/** The id of a node: a positive integer, unique in the cluster. It is not an address. */
export type NodeId = Brand<number, 'NodeId'>;

export const term = (value: number): Term => value as Term;
export const logIndex = (value: number): LogIndex => value as LogIndex;
export const nodeId = (value: number): NodeId => value as NodeId;

/** The members of the cluster, in ascending order. Learners receive the log, but are part of no quorum. */
export interface Membership {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

/** The content of an entry. A new leader appends a `no-op`. At a `snapshot` entry, every node takes a snapshot. */
export type EntryBody =
  | { readonly kind: 'no-op' }
  | {
      readonly kind: 'command';
      /** JSON members without braces, which only the state machine understands. Each access may decode them again. */
      readonly text: string;
      /** The size of `text` in UTF-8. It may be absent if `text` is ASCII. Read it with `commandBytes`. */
      readonly bytes?: number;
      /** These avoid decoding `text`: its first characters, and a prefix test. */
      readonly opening?: string;
      startsWith?(ascii: string): boolean;
    }
  | { readonly kind: 'snapshot' }
  /** `text` is a command that takes effect together with the membership. Raft does not read it. */
  | { readonly kind: 'membership'; readonly membership: Membership; readonly text?: string };

/** An entry is immutable, because the log, messages and the queue of the disk share the same object. */
export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly body: EntryBody;
}

/** Creates entries of one term on demand, so that the log need not keep an object for each. */
export interface EntrySource {
  readonly term: Term;
  entryAt(index: LogIndex): Entry;
}

/**
 * An entry that a node has read at its start. To save memory, the commands of the same term right before this entry may
 * be omitted.
 */
export interface RecoveredEntry extends Entry {
  /** Creates the omitted commands, if there are any. */
  readonly omittedBefore?: EntrySource;
}

/** A position in a log. Two logs are compared by their last positions (paper, 5.4.1). */
export interface LogPosition {
  readonly index: LogIndex;
  readonly term: Term;
}

/** `currentTerm` and `votedFor` of figure 2, written as one atomic record. */
export interface Vote {
  readonly term: Term;
  readonly votedFor: NodeId | null;
  /**
   * True if the node entered this term without data, while other nodes had data. After a restart, the node still does
   * not vote while its log is empty.
   */
  readonly muted?: true;
  /**
   * The newest entry that this node acknowledged to a leader and then lost, because its disk came back with
   * an older copy of the log. Until its log is as up-to-date again, the node votes as if its log ended there,
   * and does not campaign.
   */
  readonly lost?: LogPosition;
}

/** A complete snapshot on this node's disk. */
export interface SnapshotMeta extends LogPosition {
  readonly membership: Membership;
  /** Size of the whole file, in bytes. */
  readonly size: number;
}

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/** What a leader with adaptive timers adds to its periodic heartbeats. All numbers are integers. */
export interface HeartbeatTiming {
  /** The next heartbeat is sent after this time. */
  readonly intervalMs: number;
  /**
   * When the heartbeat was sent, in microseconds of the leader's clock. The reply echoes this time, to measure the
   * round trip.
   */
  readonly sentAtUs: number;
  /** The longest round trip between the leader and another node, in microseconds; 0: unknown. */
  readonly roundTripUs: number;
}

/** The timeout of a node with adaptive timers, and the measurements behind it. All times are in ms. */
export interface Detection {
  /** A leader that is silent for this time after a heartbeat is suspected. */
  readonly timeoutMs: number;
  /** The time between two heartbeats. */
  readonly intervalMs: number;
  readonly roundTripMs: number;
  /** How late heartbeats were recently. */
  readonly longestDelayMs: number;
  readonly meanDelayMs: number;
  /** How often a suspected leader was only late, since the start. */
  readonly wrongSuspicions: number;
}

/** Every message carries its sender's current term. */
export type Message =
  /** Asks whether an election for `term + 1` could be won. It changes no state (dissertation, 9.6). */
  | {
      readonly type: 'pre-vote-request';
      readonly term: Term;
      readonly last: LogPosition;
      /** True if the sender lost its connection to the leader, or suspects it; false if its election timer expired. */
      readonly hinted: boolean;
    }
  | {
      readonly type: 'pre-vote-reply';
      readonly term: Term;
      readonly granted: boolean;
      /** The term in which the election would take place. */
      readonly proposedTerm: Term;
    }
  | {
      readonly type: 'vote-request';
      readonly term: Term;
      readonly last: LogPosition;
      /**
       * True if the leader asked the sender to take over. Then even nodes with a live leader may vote (dissertation,
       * 3.10).
       */
      readonly transfer: boolean;
    }
  | { readonly type: 'vote-reply'; readonly term: Term; readonly granted: boolean }
  | {
      readonly type: 'append-request';
      readonly term: Term;
      readonly previous: LogPosition;
      readonly entries: readonly Entry[];
      /** The leader's commit index, but at most the last index that this message covers. */
      readonly commitIndex: LogIndex;
      /**
       * True if the receiver has acknowledged `previous` to this leader. If that entry is missing now, the disk lost
       * it.
       */
      readonly confirmed?: true;
    }
  | {
      readonly type: 'append-reply';
      readonly term: Term;
      readonly success: true;
      /** Up to here the follower's log is durable and equal to the leader's. */
      readonly matchIndex: LogIndex;
      /**
       * True if clients of the follower wait for the commit index, so the leader must send it without delay. The driver
       * sets this flag.
       */
      readonly awaitsCommit?: true;
    }
  | {
      readonly type: 'append-reply';
      readonly term: Term;
      readonly success: false;
      /** The `previous.index` that did not match. */
      readonly refusedIndex: LogIndex;
      /** The newest position at or before `refusedIndex` in the follower's log that may match. */
      readonly hint: LogPosition;
      /**
       * True if the follower had acknowledged the entry `refusedIndex`, has lost it, and has recorded the loss
       * (`Vote.lost`).
       */
      readonly lost?: true;
    }
  | {
      readonly type: 'heartbeat-request';
      readonly term: Term;
      /** min(match index of the receiver, commit index). */
      readonly commitIndex: LogIndex;
      /** The newest round of ReadIndex. A reply confirms this round and all earlier ones. */
      readonly round: number;
      readonly timing?: HeartbeatTiming;
    }
  | {
      readonly type: 'heartbeat-reply';
      readonly term: Term;
      readonly round: number;
      /** Up to here the log is durable and known to equal this leader's; 0 if nothing is known yet. */
      readonly matchIndex: LogIndex;
      /** From the `timing` of the heartbeat. */
      readonly sentAtUs?: number;
      /**
       * True if the follower could not serve at once as the leader, for example because it still replays its log. The
       * driver sets this flag.
       */
      readonly unready?: true;
    }
  | {
      readonly type: 'read-index-request';
      readonly term: Term;
      readonly id: number;
      /** Keys whose deletion reads wait for. The driver sets this field, and Raft ignores it. */
      readonly dueKeys?: readonly string[];
    }
  | {
      readonly type: 'read-index-reply';
      readonly term: Term;
      readonly id: number;
      /** The read index. Null if the node that was asked is not the leader, or cannot confirm that it leads. */
      readonly index: LogIndex | null;
      /** The leader's wall clock. The driver sets this field, and Raft only passes it on in `read-ready`. */
      readonly timeMs?: number;
    }
  | {
      readonly type: 'snapshot-chunk';
      readonly term: Term;
      readonly snapshot: SnapshotMeta;
      readonly offset: number;
      readonly data: Uint8Array;
    }
  | {
      readonly type: 'snapshot-reply';
      readonly term: Term;
      /** The index of the snapshot that this reply is about. */
      readonly index: LogIndex;
      /** The next byte that the follower needs. */
      readonly offset: number;
      /** True if the whole file is verified and installed. */
      readonly installed: boolean;
    }
  | { readonly type: 'timeout-now'; readonly term: Term };

export type MessageOf<Type extends Message['type']> = Message & { readonly type: Type };

/** The input of Raft: something that has happened, or that the driver requests. */
export type RaftEvent =
  /** Time has passed. The driver must send this at `deadline()` at the latest. */
  | { readonly type: 'tick' }
  | { readonly type: 'message'; readonly from: NodeId; readonly message: Message }
  /** Leader only: appends the bodies in order, or answers with `proposal-refused`. */
  | { readonly type: 'propose'; readonly bodies: readonly EntryBody[] }
  /** A linearizable read on this node. The caller chooses `id`, and gets one `read-ready` or `read-failed` for it. */
  | { readonly type: 'read'; readonly id: number }
  /** Leader only: a proxy has asked for `Raft.readIndex`. Heartbeats become more frequent, as with any read. */
  | { readonly type: 'parallel-read' }
  /** Leader only: transfer leadership to `to`, or to the voter that `bestTransferee` chooses if `to` is null. */
  | { readonly type: 'transfer'; readonly to: NodeId | null }
  /** Leader only: change the membership by one server. The entry also gets `text`. */
  | {
      readonly type: 'change-membership';
      readonly change: MembershipChange;
      readonly text?: string;
    }
  | { readonly type: 'vote-durable'; readonly vote: Vote }
  /** Every entry up to this one is on disk. Ignored if the log now has an entry of another term there. */
  | { readonly type: 'log-durable'; readonly last: LogPosition }
  /** The stream from this peer broke, and an immediate redial was refused or reached a new process. */
  | { readonly type: 'connection-lost'; readonly peer: NodeId }
  /** A slow transfer to or from the peer has advanced, so the peer is alive. Other messages wait behind it. */
  | { readonly type: 'receiving'; readonly peer: NodeId }
  /** This node's own snapshot is complete. Entries up to `keepAfter` may be removed from memory. */
  | {
      readonly type: 'snapshot-saved';
      readonly snapshot: SnapshotMeta;
      readonly keepAfter: LogIndex;
    }
  /** The bytes up to `offset` of the snapshot that is being received are stored. */
  | {
      readonly type: 'snapshot-stored';
      readonly index: LogIndex;
      readonly offset: number;
    }
  /** The received snapshot failed verification and was removed. The transfer starts again. */
  | { readonly type: 'snapshot-rejected'; readonly index: LogIndex }
  /** The received snapshot is verified, and is now the state of this node. */
  | { readonly type: 'snapshot-installed'; readonly snapshot: SnapshotMeta }
  /** Leader: the file of a snapshot that `send-snapshot` named no longer exists. */
  | { readonly type: 'snapshot-gone'; readonly to: NodeId; readonly index: LogIndex }
  /** Makes the election timer expire now. A node that was first started as leader begins with this. */
  | { readonly type: 'campaign' }
  /** No node has data, so the cluster is new. A muted node may now vote and campaign. */
  | { readonly type: 'all-empty' }
  /** Leader: the disk is too slow. Transfer leadership, or step down. */
  | { readonly type: 'disk-stalled' }
  /** Leader: the disk failed. This is the last event. Ask another node to lead, even if its log is not complete yet. */
  | { readonly type: 'disk-failed' };

export type MembershipChange =
  | { readonly type: 'add-learner'; readonly node: NodeId }
  | { readonly type: 'promote'; readonly node: NodeId }
  | { readonly type: 'remove'; readonly node: NodeId };

/** The output of Raft: something that the driver must do or know. The order of the effects matters. */
export type Effect =
  /** Replace the vote record atomically, then report `vote-durable`. */
  | { readonly type: 'persist-vote'; readonly vote: Vote }
  /** Remove the entries from this index on, before any `append-log` that follows. */
  | { readonly type: 'truncate-log'; readonly from: LogIndex }
  /** Write these entries, and report `log-durable` after the sync. They are contiguous, and there is at least one. */
  | { readonly type: 'append-log'; readonly entries: readonly Entry[] }
  /** Send this message at once. The state that the message depends on is already durable. */
  | { readonly type: 'send'; readonly to: NodeId; readonly message: Message }
  /** Entries up to here may be applied. The index only increases. */
  | { readonly type: 'commit'; readonly index: LogIndex }
  /** Answer the read as soon as `index` is applied. */
  | {
      readonly type: 'read-ready';
      readonly id: number;
      readonly index: LogIndex;
      /** The time in the leader's reply. It is absent if this node is that leader. */
      readonly timeMs?: number | undefined;
    }
  | {
      readonly type: 'read-failed';
      readonly id: number;
      readonly reason: 'no-leader' | 'leader-changed';
    }
  | {
      readonly type: 'proposal-refused';
      readonly reason: 'not-leader' | 'transferring' | 'too-many-uncommitted';
      readonly leader: NodeId | null;
    }
  | { readonly type: 'change-refused'; readonly reason: string }
  /** Leader: the driver reads `length` bytes of the snapshot file from `offset`, and sends them as a chunk. */
  | {
      readonly type: 'send-snapshot';
      readonly to: NodeId;
      readonly term: Term;
      readonly snapshot: SnapshotMeta;
      readonly offset: number;
      readonly length: number;
    }
  /** Follower: store the chunk. Report `snapshot-stored`, or at the end `snapshot-installed` or `snapshot-rejected`. */
  | {
      readonly type: 'store-snapshot';
      readonly snapshot: SnapshotMeta;
      readonly offset: number;
      readonly data: Uint8Array;
    }
  /** The role, the term or the leader has changed. */
  | {
      readonly type: 'role-changed';
      readonly role: Role;
      readonly term: Term;
      readonly leader: NodeId | null;
    }
  | { readonly type: 'membership-changed'; readonly membership: Membership }
  /** The disk lost entries that this node had acknowledged. `last` is the end of the log. */
  | {
      readonly type: 'entries-lost';
      readonly last: LogIndex;
      readonly confirmed: LogIndex;
    }
  | { readonly type: 'transfer-ended'; readonly done: boolean }
  /** What Raft has decided and why, for the log and the dashboard. */
  | { readonly type: 'decision'; readonly phrase: Phrase; readonly vote?: VoteAnswer };

export type EffectOf<Type extends Effect['type']> = Effect & { readonly type: Type };

/** How a node answers a candidate. It is only for display: Raft never reads it. */
export interface VoteAnswer {
  readonly candidate: NodeId;
  /** The term in which the candidate wants to lead. */
  readonly term: Term;
  readonly preVote: boolean;
  readonly granted: boolean;
}
