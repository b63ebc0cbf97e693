/**
 * The types of the playground's interface: its start settings, the actions of a user, scripts, and results. They are
 * plain data, because the dashboard sends them to its worker and puts them into links.
 */
import type { Phrase } from '#core/events/phrase.js';

/** The data directory of a node: relative paths, and the text of each file. */
export interface ForkedNode {
  readonly node: number;
  readonly name: string;
  /** A node without files stays down. */
  readonly files: readonly { readonly path: string; readonly text: string }[];
  /** The node was the leader, and campaigns as soon as it is connected. */
  readonly wasLeader?: boolean;
  /** The node stays down until it is started. */
  readonly down?: boolean;
}

/** The settings of a new playground. */
export interface Start {
  readonly seed: number;
  /** The number of nodes, from 1 to 7. */
  readonly nodes: number;
  /** A fixed election timeout for each node, in ms. A node without one has a random timeout. */
  readonly electionMs?: readonly (number | null)[];
  readonly heartbeatMs?: number;
  /** The shortest random election timeout, ms; the longest is twice as long. */
  readonly electionMsMin?: number;
  /** The timeouts adapt to the network. Election timeouts then only apply while a node knows no leader. */
  readonly adaptive?: boolean;
  /** A leader sends one entry per message. */
  readonly unbatched?: boolean;
  /** The number of entries between two snapshots. */
  readonly snapshotEntries?: number;
  /** The mean duration of a disk write, ms. */
  readonly diskMs?: number;
  /** The mean delay of a message, ms. It varies by one tenth. */
  readonly linkMs?: number;
  /** The names of mutants, which replace rules of the protocol. */
  readonly rulesOff?: readonly string[];
  /** The data of all members of a running cluster. `nodes` must be their number. */
  readonly files?: readonly ForkedNode[];
}

/** Where a request goes: to the proxy, or directly to the node with this id. */
export type Via = 'proxy' | number;

export interface RequestOptions {
  readonly via: Via;
  /** How long the caller waits, in ms. The default is 30 s. */
  readonly timeoutMs?: number;
  /** Send a write once, without a session: the node adds no other entry to its log before it. */
  readonly once?: boolean;
}

/** The possible actions. Nodes are identified by their ids. */
export type Action =
  | ({ readonly type: 'set'; readonly key: string; readonly value: string } & RequestOptions)
  | ({ readonly type: 'get'; readonly key: string; readonly stale?: boolean } & RequestOptions)
  | ({ readonly type: 'delete'; readonly key: string } & RequestOptions)
  /** Sets the value if the current one is `expected`. Null expects that the key does not exist. */
  | ({
      readonly type: 'cas';
      readonly key: string;
      readonly expected: string | null;
      readonly value: string;
    } & RequestOptions)
  | { readonly type: NodeActionType; readonly node: number }
  | { readonly type: 'expire'; readonly node: number; readonly timer: 'election' }
  /** Cuts or restores one direction of a link. */
  | { readonly type: 'cut' | 'heal-link'; readonly from: number; readonly to: number }
  /** Drops a message between nodes. `flight` is its number in the status. */
  | { readonly type: 'drop'; readonly flight: number }
  | { readonly type: 'disk'; readonly node: number; readonly how: DiskState }
  | NetworkAction
  /** Restores links and disks, and resumes paused nodes. Stopped nodes stay down. */
  | { readonly type: 'heal' }
  | { readonly type: 'add-node' }
  /** Transfers the leadership to this node. */
  | { readonly type: 'transfer'; readonly to: number }
  /** Sets all running election timers to expire together with the first one. */
  | { readonly type: 'align-timers' };

/** Changes the whole network at once. */
export interface NetworkAction {
  readonly type: 'network';
  /** The mean one-way delay of a message, ms. */
  readonly linkMs: number;
  /** The share by which delays vary, 0 to 1. */
  readonly jitter: number;
  /** The share of Raft's messages that is lost, 0 to 1. Other messages use streams, which lose nothing. */
  readonly loss: number;
}

/** `kill` ends the process. `lose-power` also loses unsynced data. `wipe` erases the disk of a stopped node. */
export type NodeActionType =
  | 'kill'
  | 'stop'
  | 'start'
  | 'pause'
  | 'resume'
  | 'lose-power'
  | 'wipe'
  /** Cuts the links to all other nodes. Clients and the proxy still reach the node. */
  | 'isolate'
  | 'remove-node';

export type DiskState = 'stalls' | 'full' | 'fails' | 'works';

export type ActionResult =
  /** If the action has sent a request, `call` is its number. */
  { readonly ok: true; readonly call?: number } | { readonly ok: false; readonly reason: Phrase };

export interface ScriptedAction {
  /** The number of events that were handled before the action. */
  readonly at: number;
  /** The time of the action in the playground, ms. It is between two events. */
  readonly atMs: number;
  readonly action: Action;
}

/** Everything that is needed to repeat a run. */
export interface Script {
  readonly start: Start;
  readonly actions: readonly ScriptedAction[];
  /** The end of the script: the number of handled events, and the time. */
  readonly events: number;
  readonly atMs: number;
}

/** A position in a script: the numbers of handled events and of actions, and the time. */
export interface Moment {
  readonly events: number;
  readonly actions: number;
  readonly atMs: number;
}

/** A request, and its result. */
export interface CallStatus {
  readonly call: number;
  readonly action: Extract<Action, { readonly via: Via }>;
  readonly sentMs: number;
  /** Null while the request is pending. */
  readonly doneMs: number | null;
  /** A request that is `not-done` or `refused` was not applied. One that is `unknown` may have been. */
  readonly outcome: 'pending' | 'ok' | 'not-done' | 'refused' | 'unknown';
  /** The error code and message of a failure. */
  readonly code: string;
  readonly message: string;
  /** The revision of the store at the time of the operation; 0 unless the outcome is `ok`. */
  readonly revision: number;
  /** The node that answered; 0 unless the outcome is `ok`. */
  readonly servedBy: number;
  /** The value that a `get` or a failed `cas` has found, or null. */
  readonly value: string | null;
  /** Whether a `cas` has set the value, or whether a `delete` has found the key. */
  readonly succeeded: boolean | null;
}

/** A key in the state of one node. */
export interface KeyStatus {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
}

/**
 * The purposes of messages. `copy` is AppendEntries with entries, `commit` is one without, and `stored` its success.
 */
export const MESSAGE_KINDS = [
  'request',
  'answer',
  'report',
  'pre-vote-request',
  'pre-vote',
  'vote-request',
  'vote',
  'heartbeat',
  'copy',
  'stored',
  'commit',
  'read-check',
  'read-checked',
] as const;
export type MessageKind = (typeof MESSAGE_KINDS)[number];

export interface MessageInFlight {
  readonly kind: MessageKind;
  /** Each end is the name of a node, `proxy` or `client`. */
  readonly from: string;
  readonly to: string;
  readonly sentMs: number;
  /** The time of arrival, unless the link is cut. */
  readonly dueMs: number;
  readonly isCut: boolean;
}
