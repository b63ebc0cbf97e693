/**
 * The interface between a performance (performance.ts) and its stage: the playground, or real processes. The
 * performance sends requests, and the stage answers them at once or later. Times are in milliseconds.
 */

/** The description of a new cluster. */
export interface WorldSpec {
  readonly names: readonly string[];
  /** The fixed election timeout of each node; null: random. */
  readonly electionMs: readonly (number | null)[];
  /** The timeouts adapt to the network. */
  readonly adaptive: boolean;
  readonly seed: number;
  readonly snapshotEntries: number | null;
  readonly heartbeatMs: number | null;
  readonly linkMs: number | null;
  readonly diskMs: number | null;
  /** The names of wrong rules. */
  readonly rulesOff: readonly string[];
}

/** The possible actions. Nodes are identified by their ids. */
export type StageAct =
  | { readonly type: 'set'; readonly key: string; readonly value: string; readonly via: StageVia }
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
  | { readonly type: 'cut' | 'mend'; readonly from: number; readonly to: number }
  | {
      readonly type: 'disk';
      readonly node: number;
      readonly how: 'stalls' | 'full' | 'fails' | 'works';
    }
  | { readonly type: 'heal' };

export type StageVia = 'proxy' | number;

export type StageResult =
  { readonly ok: true; readonly call?: number } | { readonly ok: false; readonly reason: string };

/** `starting`: the process runs, but has not reported its state yet. */
export type NodeStanding = 'up' | 'starting' | 'down' | 'paused';

export interface NodeView {
  readonly id: number;
  readonly name: string;
  readonly state: NodeStanding;
  /** This and the following fields are the last known values. */
  readonly role: string;
  readonly term: number;
  /** 0: the node knows no leader. */
  readonly leader: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** 0: none. */
  readonly snapshotIndex: number;
  /** How long the node waits for a silent leader; 0: unknown. */
  readonly timeoutMs: number;
}

export interface View {
  /** Since the start of the world. */
  readonly atMs: number;
  readonly nodes: readonly NodeView[];
  /** The violated invariant with its reason; empty: none, or the stage does not check them. */
  readonly broken: string;
}

export type CallView =
  | { readonly state: 'pending' }
  | {
      readonly state: 'answered';
      /** For `get`: the value; null: the key does not exist. Undefined for a write. */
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
export interface StateFile {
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
export interface Remark {
  readonly atMs: number;
  /** 0: none. */
  readonly node: number;
  readonly text: string;
}

export type StageRequest =
  | { readonly type: 'begin'; readonly world: WorldSpec }
  | { readonly type: 'step'; readonly id: string }
  | { readonly type: 'act'; readonly act: StageAct; readonly timeoutMs: number }
  | { readonly type: 'pass'; readonly ms: number }
  | { readonly type: 'look' }
  | { readonly type: 'call'; readonly call: number }
  | { readonly type: 'log'; readonly node: number }
  | { readonly type: 'version'; readonly node: number; readonly key: string }
  | { readonly type: 'files' }
  | { readonly type: 'remarks'; readonly from: number };

/** Each answer has the type of its request. */
export type Answer =
  | { readonly type: 'begin' }
  | { readonly type: 'step' }
  | { readonly type: 'act'; readonly result: StageResult }
  | { readonly type: 'pass' }
  | { readonly type: 'look'; readonly view: View }
  | { readonly type: 'call'; readonly call: CallView }
  | { readonly type: 'log'; readonly log: LogView }
  /** The key's version in this node's state; 0: the key does not exist. Null: the node does not answer. */
  | { readonly type: 'version'; readonly version: number | null }
  | { readonly type: 'files'; readonly files: readonly StateFile[] }
  /** The remarks from position `from` on. */
  | { readonly type: 'remarks'; readonly remarks: readonly Remark[] };

export type AnswerTo<Type extends StageRequest['type']> = Extract<Answer, { readonly type: Type }>;
