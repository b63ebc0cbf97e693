/**
 * A mutant: a faulty replacement for one of production's rules, and the checker that must find it. Production uses
 * frozen rule tables, so this code can't affect it.
 */
import type { Bound, Property } from '../model-checker/index.js';
import type { Rules } from '#core/raft/index.js';
import type { PlanOverrides, WorldRules } from '../cluster/index.js';
import type { StorageRules } from '#core/storage/index.js';

/** Searches whole clusters with random faults. Each seed is one attempt. */
export interface SimulatorHunt {
  readonly by: 'simulator';
  readonly rules: WorldRules;
  /** The faults and the load that trigger the bug in most seeds. */
  readonly course: PlanOverrides;
}

/** Searches a small world of the core completely. The result is a shortest counter-example. */
export interface SmallWorldHunt {
  readonly by: 'small world';
  /** The rules by node, because the mutant of one node may affect the others. */
  readonly rules: (node: number) => Partial<Rules>;
  readonly bound: Bound;
  /** Properties that are not checked, so that the search shows a later consequence. */
  readonly without?: readonly Property[];
}

/** Checks all states that a power failure may leave on disk. Each order of the operations is one attempt. */
export interface CrashStatesHunt {
  readonly by: 'crash states';
  readonly rules: Partial<StorageRules>;
  /** The name of the sequence of operations (testing/power-cuts/histories.ts). */
  readonly history: string;
}

/** Runs a healthy cluster with one fault, of which callers may notice little. Each seed is one attempt. */
export interface OneFaultHunt {
  readonly by: 'one fault';
  readonly rules: WorldRules;
  /** The name of the fault (simulator/cluster/experiments/one-fault.ts or pauses.ts). */
  readonly fault: string;
}

/** Recovers a cluster from one node, and lets the lost hosts return. Each seed is one attempt. */
export interface RecoveryHunt {
  readonly by: 'recovery';
  readonly rules: WorldRules;
}

export type Hunt = SimulatorHunt | SmallWorldHunt | CrashStatesHunt | OneFaultHunt | RecoveryHunt;

export interface Mutant {
  /** A unique name. */
  readonly name: string;
  /** What the mutant does wrong, in one sentence. */
  readonly what: string;
  /** The replaced rule, and where it is. */
  readonly rule: string;
  /** The project that had this bug, or the text that warns of it. */
  readonly source: string;
  /** Words that the checker's report must contain: the violated property, or a part of its message. */
  readonly symptom: string;
  readonly hunt: Hunt;
}
