/** Runs a scenario in the playground in parts: by statement, by step or by time. The dashboard uses it. */
import type { Playground } from '../../playground/index.js';
import {
  perform,
  type Answer,
  type StageRequest,
  type ScenarioRunOptions,
  type ScenarioRunRecord,
  type Scenario,
  type StatementRecord,
  type StepRecord,
} from '../language/index.js';
import { PlaygroundStage, type PlaygroundStageOptions } from './playground-stage.js';

export class Stepper {
  /** All completed statements in order, including those of the current step. */
  readonly statements: StatementRecord[] = [];
  readonly steps: StepRecord[] = [];
  /** The current step; null: none has begun. */
  current: string | null = null;
  readonly #stage: PlaygroundStage;
  readonly #performance: Generator<StageRequest, ScenarioRunRecord, Answer>;
  #ask: StageRequest | null = null;
  #record: ScenarioRunRecord | null = null;

  constructor(
    scenario: Scenario,
    options: Omit<ScenarioRunOptions, 'observer'>,
    stage: PlaygroundStageOptions,
  ) {
    this.#stage = new PlaygroundStage(stage);
    const observer = {
      stepBegins: ({ id }: { readonly id: string }) => {
        this.current = id;
      },
      statementDone: (record: StatementRecord) => this.statements.push(record),
      stepDone: (record: StepRecord) => this.steps.push(record),
    };
    this.#performance = perform(scenario, { ...options, observer });
    this.#turn(this.#performance.next());
    // Handle the first request, so that there is a cluster to show.
    this.#once();
  }

  get playground(): Playground {
    return this.#stage.playground;
  }

  /** Null until the scenario is complete. */
  get record(): ScenarioRunRecord | null {
    return this.#record;
  }

  /** Runs to the end of the next statement. */
  nextStatement(): void {
    const before = this.statements.length;
    this.#until(() => this.statements.length > before);
  }

  /** Runs to the end of the current step, or of the next one if none is active. */
  nextStep(): void {
    const before = this.steps.length;
    this.#until(() => this.steps.length > before);
  }

  /** Runs for about this much simulated time. */
  play(ms: number): void {
    const end = this.playground.atMs + ms;
    this.#until(() => this.playground.atMs >= end);
  }

  #until(enough: () => boolean): void {
    while (this.#record === null && !enough()) this.#once();
  }

  #once(): void {
    if (this.#ask !== null) this.#turn(this.#performance.next(this.#stage.answer(this.#ask)));
  }

  #turn(turn: IteratorResult<StageRequest, ScenarioRunRecord>): void {
    if (turn.done === true) {
      this.#record = turn.value;
      this.#ask = null;
    } else this.#ask = turn.value;
  }
}
