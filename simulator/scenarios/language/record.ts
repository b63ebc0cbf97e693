/** The record of a performance, as serializable data for reports. Times are in ms since its start. */
import type { NodeStanding, StateFile } from './stage.js';

/** `skipped`: the statement belongs to the other run. `unreached`: an earlier statement failed. */
export type StatementVerdict = 'held' | 'failed' | 'skipped' | 'unreached';

export interface StatementRecord {
  readonly line: number;
  readonly text: string;
  readonly verdict: StatementVerdict;
  /** Describes what was observed. */
  readonly description: string;
  readonly atMs: number;
  readonly tookMs: number;
}

export interface StepRecord {
  readonly id: string;
  readonly passed: boolean;
  readonly beganMs: number;
  readonly endedMs: number;
  readonly statements: readonly StatementRecord[];
  /** What the nodes reported during the step. Their number is limited. */
  readonly remarks: readonly RemarkRecord[];
}

export interface RemarkRecord {
  readonly atMs: number;
  /** The name of the node; empty: none. */
  readonly name: string;
  readonly text: string;
}

/** A period in which a node had the same state, role and term. */
export interface Span {
  readonly name: string;
  readonly state: NodeStanding;
  readonly role: string;
  readonly term: number;
  readonly fromMs: number;
  readonly toMs: number;
}

export type MomentKind = 'kill' | 'start' | 'pause' | 'fault' | 'write' | 'read';

/** An action or a request. */
export interface Moment {
  readonly atMs: number;
  /** The name of the node; empty: through the proxy, or for all nodes. */
  readonly name: string;
  readonly kind: MomentKind;
  readonly text: string;
  readonly ok: boolean;
}

export interface ScenarioRunRecord {
  readonly scenario: string;
  /** The name of the wrong rule; null: none. */
  readonly ruleOff: string | null;
  readonly fast: boolean;
  readonly passed: boolean;
  readonly tookMs: number;
  readonly names: readonly string[];
  readonly steps: readonly StepRecord[];
  readonly spans: readonly Span[];
  readonly moments: readonly Moment[];
  /** The newest snapshots at the end of the run. */
  readonly files: readonly (StateFile & { readonly name: string })[];
}
