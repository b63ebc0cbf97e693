/**
 * The syntax tree of a scenario, which the parser builds and the runner executes. parser.ts has the grammar.
 * Durations are in milliseconds, and lines count from 1. A setting that is null has its default.
 */
import type { MessageKind } from '../../playground/index.js';

/** A node: its name, a name that was defined with `as`, or `leader` for the current leader. */
export type NodeName = string;

export interface ClusterSpec {
  /** The names of the nodes, in order: `ada`, `bob`, `cy`, ... */
  readonly names: readonly string[];
  /** The fixed election timeout of each node, or null for a random one. */
  readonly electionMs: readonly (number | null)[];
}

/** A mutant: a faulty replacement for one of the protocol's rules. */
export interface RuleSpec {
  readonly name: string;
  /** Run the same steps again with the correct rule. */
  readonly thenOn: boolean;
}

export interface Settings {
  readonly seed: number;
  /** A fast run divides durations and timeouts by this number. */
  readonly fast: number;
  /** The number of entries between two snapshots. */
  readonly snapshotEntries: number | null;
  readonly heartbeatMs: number | null;
  /** Whether the timeouts adapt to the network (`timeout auto`). */
  readonly adaptive: boolean;
  /** Whether a leader sends one entry per message (`batches off`); only in the playground. */
  readonly unbatched: boolean;
  /** The one-way delay of a link; only in the playground. */
  readonly linkMs: number | null;
  /** The duration of a disk write; only in the playground. */
  readonly diskMs: number | null;
}

/** The endpoint that a client uses: `proxy`, or a node. */
export type Via = NodeName;

export type Outcome =
  | { readonly type: 'done' }
  | { readonly type: 'value'; readonly value: string }
  | { readonly type: 'missing' }
  /** There is no answer during the waiting time. */
  | { readonly type: 'pending' }
  /** The operation was certainly not applied. */
  | { readonly type: 'not-done' }
  /** The operation may have been applied. */
  | { readonly type: 'unknown' }
  /** Either `not-done` or `unknown`. */
  | { readonly type: 'unavailable' }
  | { readonly type: 'refused'; readonly code: string | null };

export interface CallSpec {
  readonly kind: 'set' | 'get' | 'delete';
  readonly key: string;
  /** The value that a `set` writes. It is null for other calls. */
  readonly value: string | null;
  readonly via: Via;
  readonly stale: boolean;
  /** The write has no session, so the nodes cannot recognize a repeat. */
  readonly once?: boolean;
  /** A name for later statements. */
  readonly as: string | null;
  /** How long the client waits for the answer, or null for the default. */
  readonly withinMs: number | null;
  /**
   * The expected outcome. If it is null, the run continues at once, and a later statement checks the call by its name.
   */
  readonly outcome: Outcome | null;
}

export type NodeAction =
  | 'kill'
  | 'stop'
  | 'start'
  | 'pause'
  | 'resume'
  | 'lose-power'
  | 'wipe'
  | 'isolate'
  | 'expire'
  | 'transfer';

export const ROLES = ['follower', 'pre-candidate', 'candidate', 'leader', 'learner'] as const;
export type Role = (typeof ROLES)[number];

export const DISK_STATES = ['stalls', 'full', 'fails', 'works'] as const;
export type DiskState = (typeof DISK_STATES)[number];

/** A condition that can be observed in a cluster. */
export type Condition =
  | { readonly type: 'leader'; readonly is: NodeName | null; readonly not: boolean }
  /** There is a leader with a higher term than all leaders that the scenario has seen. */
  | { readonly type: 'new-leader' }
  | { readonly type: 'no-leader' }
  /** All running nodes have the same log, have applied all of it, and follow the same leader. */
  | { readonly type: 'converged' }
  | { readonly type: 'role'; readonly node: NodeName; readonly role: Role; readonly not: boolean }
  | { readonly type: 'term'; readonly node: NodeName; readonly term: number }
  /** How long the node waits for a silent leader. */
  | {
      readonly type: 'timeout';
      readonly node: NodeName;
      readonly isBelow: boolean;
      readonly ms: number;
    }
  | { readonly type: 'same-term'; readonly nodes: readonly [NodeName, NodeName] }
  /** The terms of all entries that are still in the node's log, in order. */
  | { readonly type: 'log'; readonly node: NodeName; readonly terms: readonly number[] }
  | {
      readonly type: 'logs';
      readonly nodes: readonly [NodeName, NodeName];
      readonly equal: boolean;
    }
  | { readonly type: 'longer'; readonly nodes: readonly [NodeName, NodeName] }
  /** The node has an entry that it does not know to be committed. */
  | { readonly type: 'uncommitted'; readonly node: NodeName }
  | { readonly type: 'snapshot'; readonly node: NodeName }
  | { readonly type: 'begins-behind'; readonly node: NodeName; readonly index: number }
  /** The newest snapshots of all running nodes have the same name and content. */
  | { readonly type: 'files-equal' }
  /** Too few nodes run to elect a leader. */
  | { readonly type: 'quorum-lost' }
  | { readonly type: 'state'; readonly node: NodeName; readonly state: 'up' | 'down' | 'paused' }
  /** The node has reported this text since the scenario began. */
  | { readonly type: 'reported'; readonly node: NodeName; readonly description: string }
  /** The version of a key in this node's state: how often it was changed since it was created. */
  | {
      readonly type: 'version';
      readonly node: NodeName;
      readonly key: string;
      readonly version: number;
    }
  | { readonly type: 'call'; readonly call: string; readonly outcome: Outcome }
  /** The named invariant is violated, or any if `property` is null. Only the playground checks invariants. */
  | { readonly type: 'broken'; readonly property: string | null }
  /** A message of this kind from this node is in flight. Only the playground knows single messages. */
  | { readonly type: 'sending'; readonly node: NodeName; readonly kind: MessageKind }
  /** All invariants hold. */
  | { readonly type: 'sound' };

export type Command =
  | { readonly type: 'call'; readonly call: CallSpec }
  | { readonly type: 'node'; readonly verb: NodeAction; readonly node: NodeName }
  | {
      readonly type: 'link';
      readonly cut: boolean;
      readonly from: NodeName;
      readonly to: NodeName;
      readonly both: boolean;
    }
  | { readonly type: 'disk'; readonly node: NodeName; readonly how: DiskState }
  | { readonly type: 'heal' }
  /** Writes the keys `fill-1`, `fill-2`, ... one after the other through the proxy. */
  | { readonly type: 'fill'; readonly count: number }
  | { readonly type: 'wait'; readonly ms: number }
  | {
      readonly type: 'until';
      readonly condition: Condition;
      readonly withinMs: number | null;
      /** A name for the leader that was found. */
      readonly as: string | null;
    }
  /** The condition must be true now, and stay true for `forMs` if that is given. */
  | { readonly type: 'expect'; readonly condition: Condition; readonly forMs: number | null };

export interface Statement {
  readonly line: number;
  /** The text in the file, without the guard and the comment. */
  readonly text: string;
  /** Limits the statement to the run with the rule off or on. If it is null, the statement belongs to both. */
  readonly when: 'off' | 'on' | null;
  readonly command: Command;
}

/** What a picture can have besides the nodes. docs/teaching.md explains each part. */
export const PARTS = [
  'proxy',
  'logs',
  'no-ops',
  'votes',
  'revisions',
  'diagram',
  'client',
  'values',
  'roles',
  'terms',
  'timers',
  'leader',
  'health',
  'queue',
  'dashboard',
  'controls',
  'summary',
  'nothing',
] as const;
export type Part = (typeof PARTS)[number];

/** The rows of a diagram's box that a step can mark. `entry` is the newest entry of a log. */
export const ROWS = ['role', 'value', 'term', 'vote', 'timer', 'entry', 'queue'] as const;

export interface Picture {
  readonly parts: readonly Part[];
  /** The messages that a diagram draws. `to` is their receiver, or null for any. */
  readonly arrows: readonly { readonly kind: MessageKind; readonly to: string | null }[];
  /** What the caption means: a node, `leader`, `client` or `proxy`, and one of its rows or null for all of it. */
  readonly marks: readonly { readonly box: string; readonly row: (typeof ROWS)[number] | null }[];
}

export interface Step {
  /** Unique within the scenario. It connects the step with its texts. */
  readonly id: string;
  readonly line: number;
  readonly statements: readonly Statement[];
  /** Includes what the header draws in all steps. */
  readonly picture: Picture;
}

export interface Scenario {
  /** The file name without its extension. */
  readonly name: string;
  readonly cluster: ClusterSpec;
  readonly settings: Settings;
  readonly rule: RuleSpec | null;
  readonly steps: readonly Step[];
}
