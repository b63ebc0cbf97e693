/**
 * The boundary of `Replica`, the state machine of a node: the events that it receives, and the ports (interfaces, not
 * network ports) through which it does all I/O. The node process implements the ports with real disks and sockets, and
 * the simulator with simulated disks and a simulated network. So both run the same code.
 */
import type { Admitted } from '#core/admission/admission.js';
import type { Member, MemberChange, Refused } from '#core/kv/index.js';
import type { MembershipChange, Message, NodeId, VoteAnswer } from '#core/raft/index.js';
import type { NodeState, Reply, Request } from '#core/envelope/frames.js';
import type { Disk, DiskCompletion, SnapshotHash } from '#core/storage/index.js';
import type { Phrase } from '#core/events/phrase.js';
import type { ClientMemory } from '#core/memory/client-memory.js';
import type { MemberDescription } from '#proto/generated/messages.js';
import type { ClockNote } from './clock.js';

/**
 * Identifies the source of a request. That is either the stream of a client or a proxy, with a positive id that the
 * process never uses twice, or a node that forwards requests. Only the next two functions know how a node is encoded.
 */
export type ConnectionId = number;

/** Returns the connection of the requests that this node has forwarded. */
export const connectionOfForwarder = (node: NodeId): ConnectionId => 0 - node;

/**
 * Returns the node that has forwarded the requests of this connection, or null for the stream of a client or a proxy.
 */
export const forwarderOf = (connection: ConnectionId): NodeId | null =>
  connection < 0 ? (-connection as NodeId) : null;

/** A message between nodes: a Raft message, a client's request forwarded to the leader, or its reply. */
export type PeerMessage =
  | { readonly type: 'raft'; readonly message: Message; readonly clock?: ClockNote }
  | { readonly type: 'forward-request'; readonly id: number; readonly request: Request }
  | { readonly type: 'forward-reply'; readonly id: number; readonly reply: Reply }
  /** Asks the leader to transfer the leadership. A node with `asksToLead` sends this message on its first start. */
  | { readonly type: 'leadership-request' }
  /** Carries the hashes of the sender's newest snapshots, the newest first (`health/state-check.ts`). */
  | { readonly type: 'state-hashes'; readonly hashes: readonly SnapshotHash[] };

export interface Network {
  /**
   * Sends messages in order while the connection lasts. Messages may be lost. Returns false if the message was
   * certainly not sent, because there is no connection or its send buffer is full.
   */
  send(to: NodeId, message: PeerMessage): boolean;
  /** Sends a batch of replies to one connection. The replies are dropped if the connection is closed. */
  reply(connection: ConnectionId, replies: Reply[]): void;
  /** The bytes of replies that wait in the send buffer of the connection. */
  unread(connection: ConnectionId): number;
  /** Sends the state of this node to all connected proxies. */
  publish(state: NodeState): void;
}

export type PasswordJob = { readonly id: number; readonly password: string } & (
  | { readonly kind: 'hash' }
  | {
      readonly kind: 'check';
      /** The bcrypt hash of the right password. The hash is empty if the user does not exist or has no password. */
      readonly verifier: string;
      /** Every wrong password must take as long as a hash of this cost. So the time does not show which users exist. */
      readonly failureCost: number;
    }
);

export interface PasswordResult {
  readonly id: number;
  /** The new hash, or the hash that matches the password. Null if the password is wrong, or the job has failed. */
  readonly verifier: string | null;
  /** Why the job has failed, or null. */
  readonly failure: string | null;
}

/** Runs bcrypt outside the event loop. */
export interface Passwords {
  /** How many jobs may run at the same time. */
  readonly parallel: number;
  /** Starts the job. Its result arrives as exactly one event `password`. */
  submit(job: PasswordJob): void;
  /** Returns a cryptographically random login token. */
  newToken(): string;
}

export interface AuditRecord {
  /** The requested action, such as `delete` or `add-user`. */
  readonly act: string;
  /** The keys, users or roles that the action affects. */
  readonly subject: string;
  /** The user, if the caller is logged in. */
  readonly user: string | undefined;
  /** The address of the client, if it is known. */
  readonly address: string | undefined;
  /** The error code, if the request was refused. */
  readonly refusal: string | undefined;
  /** True if the node lost the leadership before it knew the outcome. */
  readonly isUnknown?: true;
  /** True if the request was deduplicated: it got the stored answer of an earlier request, and changed nothing. */
  readonly isRepeat?: true;
}

/** An event for logs, metrics and the dashboard. */
export type Report =
  | {
      readonly type: 'role';
      readonly role: string;
      readonly term: number;
      readonly leader: number | null;
    }
  | { readonly type: 'decision'; readonly phrase: Phrase; readonly vote?: VoteAnswer }
  | {
      readonly type: 'membership';
      readonly voters: readonly number[];
      readonly learners: readonly number[];
    }
  | {
      readonly type: 'snapshot';
      readonly index: number;
      readonly bytes: number;
      readonly how: 'saved' | 'installed';
    }
  | {
      readonly type: 'recovered';
      readonly last: number;
      readonly applied: number;
      readonly remarks: readonly string[];
    }
  /**
   * A request, a client's log entry, one of the cluster's own entries, or a summary of many such events
   * (core/events/limiter.ts).
   */
  | { readonly type: 'request' | 'entry' | 'routine'; readonly phrase: Phrase }
  /** An unexpected error has ended one request. This is a bug. */
  | { readonly type: 'request-error'; readonly error: unknown }
  | { readonly type: 'disk-full' | 'failed' | 'unreadable-entry'; readonly message: string }
  /** A command was kept out of the log, because its encoded text could not be decoded again. This is a bug. */
  | { readonly type: 'command-refused'; readonly message: string }
  /** A snapshot was given up, because the snapshot would have had a line that cannot be read. This is a bug. */
  | { readonly type: 'snapshot-failed'; readonly index: number; readonly message: string }
  /** The state of this node differs from the state of another node, or agrees again. */
  | { readonly type: 'state-differs'; readonly message: string }
  | { readonly type: 'state-agrees' }
  /** The log ends at `last`, but this node had acknowledged entries up to `confirmed`. */
  | { readonly type: 'entries-lost'; readonly last: number; readonly confirmed: number };

export interface Ports {
  readonly disk: Disk;
  readonly network: Network;
  /** The pool for the memory that clients hold, which the gRPC server uses too. Without a pool, there is no limit. */
  readonly clientMemory?: ClientMemory;
  /** Hashes a login token. The replicated state stores only this hash. */
  readonly digest: (token: string) => string;
  /** Returns a secure random number below 2^48, for the ids of sessions and epochs. */
  secret(): number;
  /** Without this port, nobody can set a password or log in. */
  readonly passwords?: Passwords;
  /** Returns the milliseconds since 1970, for times of writes, deadlines of keys, and the revision after a restore. */
  wallClockMs?(): number;
  /** Returns the free bytes on the data disk, beyond its reserve. Without this port, the disk counts as unlimited. */
  spareDiskBytes?(): number;
  /**
   * Checks the name and address of a member, or derives its address from URLs. Without this port, the name and the
   * address are recorded as given.
   */
  resolveAddress?(
    change: MemberChange,
    others: readonly MemberDescription[],
    isConnected: boolean,
  ): MemberChange | Refused;
  audit?(record: AuditRecord): void;
  report(report: Report): void;
}

/** What a node says about its data in its greeting. */
export interface DataStatement {
  /** True if the node's log has entries. */
  readonly hasHistory: boolean;
  /** True if the node has CLUSTER_STATE=existing. Such a node never helps to found a cluster. */
  readonly mustJoin: boolean;
}

export interface PeerRefusal {
  /** A sentence with the cause and the remedy. */
  readonly message: string;
  /** True if the refusing node leads, and the peer is not a member of its cluster. */
  readonly isRemoval: boolean;
}

export type ReplicaEvent =
  | { readonly type: 'tick' }
  | { readonly type: 'disk'; readonly completions: readonly DiskCompletion[] }
  | { readonly type: 'peer'; readonly from: NodeId; readonly messages: readonly PeerMessage[] }
  | {
      readonly type: 'requests';
      readonly connection: ConnectionId;
      /** True for a proxy, which limits the sessions of its clients itself. */
      readonly isProxy?: boolean;
      /** The IP address of the client. Without an address, no per-address limit applies. */
      readonly address?: string;
      readonly requests: Admitted<readonly Request[]>;
    }
  | { readonly type: 'password'; readonly result: PasswordResult }
  /** Renews the login of a token that was used in an admin call. */
  | { readonly type: 'login-used'; readonly token: string }
  | { readonly type: 'connection-closed'; readonly connection: ConnectionId }
  /** A peer has opened a stream, and has described itself in the first message (its greeting). */
  | (Pick<Member, 'storeId' | 'name' | 'address' | 'capacity'> &
      DataStatement & {
        readonly type: 'peer-greeted';
        readonly peer: NodeId;
      })
  /** A peer has answered this node's connection. `refusal` is null if the peer accepted this node. */
  | { readonly type: 'peer-admission'; readonly peer: NodeId; readonly refusal: PeerRefusal | null }
  /** A stream to or from this peer broke. The last messages, or the replies to them, may be lost. */
  | { readonly type: 'peer-broken'; readonly peer: NodeId }
  /**
   * The peer's process has ended: after a broken connection, the next connection was refused or reached a new process.
   */
  | { readonly type: 'peer-lost'; readonly peer: NodeId }
  /** A large message from the peer is still arriving, which shows that the peer is alive. */
  | { readonly type: 'peer-receiving'; readonly peer: NodeId }
  /** Hands over the leadership and finishes the pending work. `Replica.stopped` returns true when that is done. */
  | { readonly type: 'stop' }
  /**
   * Only simulations send this event and the next. Both events reach Raft without the checks of an operator's request.
   */
  | { readonly type: 'transfer'; readonly to: NodeId | null }
  /** Adds or removes one server. A refusal is reported as a `decision`, success as `membership`. */
  | { readonly type: 'change-membership'; readonly change: MembershipChange }
  | { readonly type: 'campaign' };
