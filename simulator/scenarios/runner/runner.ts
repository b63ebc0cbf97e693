/**
 * Runs a scenario step by step, and returns a record of the results. The run is a generator that yields requests to a
 * stage (stage.ts). It uses no clock and no promises, so the same code drives the simulator and real processes.
 */
import type { Scenario, Statement, Step } from '../language/syntax.js';
import { Interpreter } from './interpreter.js';
import { insertNames, nodeName } from './name-resolver.js';
import type {
  EventRecord,
  ScenarioRunRecord,
  StatementRecord,
  StatementVerdict,
  StepRecord,
} from './record.js';
import type { ScenarioRunOptions } from './run-options.js';
import {
  announceStep,
  begin,
  readEvents,
  readSnapshots,
  type StageTask,
} from './stage-requests.js';
import type { View, WorldSpec } from './stage.js';

/** The record of a step keeps only this many of its newest events. */
const STEP_EVENTS_MAX = 40;

/**
 * Lists the runs of a scenario. With `rule NAME off then on` it runs twice: first with the mutant, then without.
 */
export function listRuns({ rule }: Scenario): readonly { readonly ruleOff: boolean }[] {
  if (rule === null) return [{ ruleOff: false }];
  return rule.thenOn ? [{ ruleOff: true }, { ruleOff: false }] : [{ ruleOff: true }];
}

function describeCluster(scenario: Scenario, { ruleOff, fast }: ScenarioRunOptions): WorldSpec {
  const { cluster, settings, rule } = scenario;
  const speedUp = fast ? settings.fast : 1;
  return {
    ...settings,
    names: cluster.names,
    electionMs: cluster.electionMs.map((ms) => (ms === null ? null : ms / speedUp)),
    heartbeatMs: settings.heartbeatMs === null ? null : settings.heartbeatMs / speedUp,
    rulesOff: ruleOff && rule !== null ? [rule.name] : [],
  };
}

/** After a statement has failed, the remaining ones are recorded as `unreached`. */
export function* runScenario(
  scenario: Scenario,
  options: ScenarioRunOptions,
): StageTask<ScenarioRunRecord> {
  yield* begin(describeCluster(scenario, options));
  const interpreter = new Interpreter(scenario, options);
  const steps: StepRecord[] = [];
  let eventCount = 0;
  for (const step of scenario.steps) {
    const record = yield* runStep(step, interpreter, options, steps.every(isPassed));
    const newEvents = yield* readEvents(eventCount);
    eventCount += newEvents.length;
    const view = yield* interpreter.readView();
    const events = newEvents.slice(-STEP_EVENTS_MAX).map(({ atMs, node, text }): EventRecord => {
      return { atMs, name: node === 0 ? '' : nodeName(view, node), text: insertNames(text, view) };
    });
    const stepRecord = { ...record, nodeEvents: events };
    options.observer?.stepDone?.(stepRecord);
    steps.push(stepRecord);
  }
  const view = yield* interpreter.readView();
  const files = yield* readSnapshots();
  return {
    scenario: scenario.name,
    ruleOff: options.ruleOff ? (scenario.rule?.name ?? null) : null,
    fast: options.fast,
    passed: steps.every(isPassed),
    tookMs: view.atMs,
    names: view.nodes.map(({ name }) => name),
    steps,
    spans: interpreter.recorder.spans,
    moments: interpreter.recorder.moments,
    files: files.map((file) => ({ ...file, name: nodeName(view, file.node) })),
  };
}

function isPassed({ passed }: StepRecord): boolean {
  return passed;
}

function* runStep(
  step: Step,
  interpreter: Interpreter,
  { ruleOff, observer }: ScenarioRunOptions,
  reached: boolean,
): StageTask<StepRecord> {
  observer?.stepBegins?.(step);
  if (reached) yield* announceStep(step.id);
  const firstView = yield* interpreter.readView();
  const statements: StatementRecord[] = [];
  let passed = reached;
  for (const statement of step.statements) {
    const belongsToRun = statement.when === null || (statement.when === 'off') === ruleOff;
    const record: StatementRecord =
      belongsToRun && passed
        ? yield* runStatement(statement, interpreter)
        : recordUnexecuted(statement, belongsToRun ? 'unreached' : 'skipped', firstView);
    passed &&= record.verdict !== 'failed';
    observer?.statementDone?.(record);
    statements.push(record);
  }
  const { atMs } = yield* interpreter.readView();
  return {
    id: step.id,
    passed,
    beganMs: firstView.atMs,
    endedMs: atMs,
    statements,
    nodeEvents: [],
  };
}

function* runStatement(statement: Statement, interpreter: Interpreter): StageTask<StatementRecord> {
  const { line, text } = statement;
  const { atMs } = yield* interpreter.readView();
  const { holds, description } = yield* interpreter.execute(statement);
  const after = yield* interpreter.readView();
  const verdict = holds ? 'held' : 'failed';
  return { line, text, verdict, description, atMs, tookMs: after.atMs - atMs };
}

function recordUnexecuted(
  { line, text }: Statement,
  verdict: StatementVerdict,
  view: View,
): StatementRecord {
  return { line, text, verdict, description: '', atMs: view.atMs, tookMs: 0 };
}
