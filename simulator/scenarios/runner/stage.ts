/**
 * A stage is where a scenario runs: the playground, or real processes. This file is the interface that both implement.
 * The runner sends a `StageRequest`, and the stage returns the `Answer` of the same type, at once or later. Times are
 * in milliseconds.
 */

/** The description of a new cluster. */
export interface WorldSpec {
  readonly names: readonly string[];
  /** The fixed election timeout of each node, or null for a random one. */
  readonly electionMs: readonly (number | null)[];
  /** The timeouts adapt to the network. */
  readonly adaptive: boolean;
  /** A leader sends one entry per message. */
  readonly unbatched: boolean;
  readonly seed: number;
  readonly snapshotEntries: number | null;
  readonly heartbeatMs: number | null;
  readonly linkMs: number | null;
  readonly diskMs: number | null;
  /** The names of mutants, which replace rules of the protocol. */
  readonly rulesOff: readonly string[];
}

/** The possible actions. Nodes are identified by their ids. */
export type StageAction =
  | {
      readonly type: 'set';
      readonly key: string;
      readonly value: string;
      readonly via: StageVia;
      readonly once?: boolean;
    }
  | {
      readonly type: 'get';
      readonly key: string;
      readonly via: StageVia;
      readonly stale: boolean;
    }
  | { readonly type: 'delete'; readonly key: string; readonly via: StageVia }
  | {
      readonly type: 'kill' | 'stop' | 'start' | 'pause' | 'resume' | 'lose-power' | 'wipe';
      readonly node: number;
    }
  | { readonly type: 'isolate'; readonly node: number }
  | { readonly type: 'expire'; readonly node: number; readonly timer: 'election' }
  | { readonly type: 'transfer'; readonly to: number }
  | { readonly type: 'cut' | 'heal-link'; readonly from: number; readonly to: number }
  | {
      readonly type: 'disk';
      readonly node: number;
      readonly how: 'stalls' | 'full' | 'fails' | 'works';
    }
  | { readonly type: 'heal' };

export type StageVia = 'proxy' | number;

export type StageResult =
  | { readonly ok: true; readonly call?: number }
  | { readonly ok: false; readonly reason: string };

/** A node is `starting` while its process runs but has not reported its state yet. */
export type ProcessState = 'up' | 'starting' | 'down' | 'paused';

export interface NodeView {
  readonly id: number;
  readonly name: string;
  readonly state: ProcessState;
  /** This and the following fields are the last known values. */
  readonly role: string;
  readonly term: number;
  /** The id of the leader that the node knows, or 0. */
  readonly leader: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The index of the newest snapshot, or 0. */
  readonly snapshotIndex: number;
  /** How long the node waits for a silent leader, or 0 if that is unknown. */
  readonly timeoutMs: number;
}

/** The state of the cluster at one moment. */
export interface View {
  /** The time since the start of the cluster. */
  readonly atMs: number;
  readonly nodes: readonly NodeView[];
  /** Describes the violated invariants. It is empty if all hold, or if the stage does not check them. */
  readonly broken: string;
  /** The messages in flight, with the names of their senders. Real processes do not report them. */
  readonly messages?: readonly { readonly kind: string; readonly from: string }[];
}

export type CallView =
  | { readonly state: 'pending' }
  | {
      readonly state: 'answered';
      /** The value that a `get` has found, or null if the key does not exist. A write has none. */
      readonly value?: string | null;
      readonly revision: number;
      /** The node's id. */
      readonly servedBy: number;
    }
  | {
      readonly state: 'failed';
      readonly code: string;
      readonly outcome: 'not-done' | 'refused' | 'unknown';
    };

/** The newest snapshot of a running node. `path` is empty if it has none. */
export interface SnapshotFile {
  readonly node: number;
  readonly path: string;
  readonly sha256: string;
}

/** The entries that are still in a node's log, in order. */
export interface LogView {
  readonly firstIndex: number;
  readonly terms: readonly number[];
}

/** An event as text: a report of a node, or an action. */
export interface NodeEvent {
  readonly atMs: number;
  /** The id of the node, or 0 if the event belongs to no node. */
  readonly node: number;
  readonly text: string;
}

export type StageRequest =
  | { readonly type: 'begin'; readonly world: WorldSpec }
  | { readonly type: 'step'; readonly id: string }
  | { readonly type: 'action'; readonly action: StageAction; readonly timeoutMs: number }
  | { readonly type: 'pass'; readonly ms: number }
  | { readonly type: 'view' }
  | { readonly type: 'call'; readonly call: number }
  | { readonly type: 'log'; readonly node: number }
  | { readonly type: 'version'; readonly node: number; readonly key: string }
  | { readonly type: 'files' }
  | { readonly type: 'events'; readonly from: number };

/** Each answer has the type of its request. */
export type Answer =
  | { readonly type: 'begin' }
  | { readonly type: 'step' }
  | { readonly type: 'action'; readonly result: StageResult }
  | { readonly type: 'pass' }
  | { readonly type: 'view'; readonly view: View }
  | { readonly type: 'call'; readonly call: CallView }
  | { readonly type: 'log'; readonly log: LogView }
  /** The version is 0 if the key does not exist at this node, and null if the node does not answer. */
  | { readonly type: 'version'; readonly version: number | null }
  | { readonly type: 'files'; readonly files: readonly SnapshotFile[] }
  /** The events of the run, without the first `from`. */
  | { readonly type: 'events'; readonly nodeEvents: readonly NodeEvent[] };

export type AnswerTo<Type extends StageRequest['type']> = Extract<Answer, { readonly type: Type }>;
