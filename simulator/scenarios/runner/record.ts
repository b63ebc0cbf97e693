/**
 * The record that a run of a scenario returns. Reports, the dashboard's lessons and the tests read it. It is plain
 * data, and its times are in ms since the start of the run.
 */
import type { ProcessState, SnapshotFile } from './stage.js';

/**
 * A statement is `skipped` if its guard (`off:` or `on:`) excludes this run, and `unreached` after an earlier failure.
 */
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
  readonly nodeEvents: readonly EventRecord[];
}

export interface EventRecord {
  readonly atMs: number;
  /** The name of the node. It is empty if the event belongs to no node. */
  readonly name: string;
  readonly text: string;
}

/** A period in which a node had the same state, role and term. */
export interface Span {
  readonly name: string;
  readonly state: ProcessState;
  readonly role: string;
  readonly term: number;
  readonly fromMs: number;
  readonly toMs: number;
}

export type MomentKind = 'kill' | 'start' | 'pause' | 'fault' | 'write' | 'read';

/** A fault or a request, as a mark on the timeline of a report. */
export interface Moment {
  readonly atMs: number;
  /** The name of the node. It is empty for a request through the proxy, and for an action on all nodes. */
  readonly name: string;
  readonly kind: MomentKind;
  readonly text: string;
  readonly ok: boolean;
}

export interface ScenarioRunRecord {
  readonly scenario: string;
  /** The name of the mutant that this run has used, or null. */
  readonly ruleOff: string | null;
  readonly fast: boolean;
  readonly passed: boolean;
  readonly tookMs: number;
  readonly names: readonly string[];
  readonly steps: readonly StepRecord[];
  readonly spans: readonly Span[];
  readonly moments: readonly Moment[];
  /** The newest snapshots at the end of the run. */
  readonly files: readonly (SnapshotFile & { readonly name: string })[];
}
