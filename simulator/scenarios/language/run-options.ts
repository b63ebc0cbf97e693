/** The options of a performance, and the observer of its progress. */
import type { StatementRecord, StepRecord } from './record.js';
import type { Step } from './syntax.js';

export interface RunObserver {
  stepBegins?(step: Step): void;
  statementDone?(record: StatementRecord): void;
  stepDone?(record: StepRecord): void;
}

export interface ScenarioRunOptions {
  /** Whether to use the wrong rule that the scenario names. */
  readonly ruleOff: boolean;
  /** Divide durations and fixed timeouts by the scenario's factor. */
  readonly fast: boolean;
  /** Multiplies the time limits, for stages on busy hosts. Default 1. */
  readonly patience?: number;
  readonly observer?: RunObserver;
}
