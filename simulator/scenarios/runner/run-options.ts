/** The options with which the command line, the dashboard and the tests run a scenario. */
import type { Step } from '../language/syntax.js';
import type { StatementRecord, StepRecord } from './record.js';

/** Receives the progress of a run while it happens, for example to print it. */
export interface RunObserver {
  stepBegins?(step: Step): void;
  statementDone?(record: StatementRecord): void;
  stepDone?(record: StepRecord): void;
}

export interface ScenarioRunOptions {
  /** Whether to use the mutant that the scenario names. */
  readonly ruleOff: boolean;
  /** Whether to divide durations and fixed timeouts by the scenario's setting `fast`. */
  readonly fast: boolean;
  /** Multiplies the default timeout of statements, because real hosts may be busy. The default is 1. */
  readonly timeoutFactor?: number;
  readonly observer?: RunObserver;
}
