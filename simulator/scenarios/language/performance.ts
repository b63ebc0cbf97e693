/**
 * Performs a scenario. It is a generator that sends requests to a stage (stage.ts) and returns a record of the results.
 * It uses no clock and no promises: the caller lets time pass.
 */
import { announceStep, begin, look, remarks, stateFiles, type Asking } from './asking.js';
import { named, nameOf } from './name-resolver.js';
import { Interpreter } from './interpreter.js';
import type { ScenarioRunOptions } from './run-options.js';
import type {
  ScenarioRunRecord,
  RemarkRecord,
  StatementRecord,
  StatementVerdict,
  StepRecord,
} from './record.js';
import type { View, WorldSpec } from './stage.js';
import type { Scenario, Statement, Step } from './syntax.js';

const REMARKS_MAX = 40;

/** The runs of a scenario, in order. A scenario with a wrong rule may run with it first, then without it. */
export function runsOf({ rule }: Scenario): readonly { readonly ruleOff: boolean }[] {
  if (rule === null) return [{ ruleOff: false }];
  return rule.thenOn ? [{ ruleOff: true }, { ruleOff: false }] : [{ ruleOff: true }];
}

export function worldOf(scenario: Scenario, { ruleOff, fast }: ScenarioRunOptions): WorldSpec {
  const { cluster, settings, rule } = scenario;
  const pace = fast ? settings.fast : 1;
  return {
    ...settings,
    names: cluster.names,
    electionMs: cluster.electionMs.map((ms) => (ms === null ? null : ms / pace)),
    heartbeatMs: settings.heartbeatMs === null ? null : settings.heartbeatMs / pace,
    rulesOff: ruleOff && rule !== null ? [rule.name] : [],
  };
}

export function* perform(
  scenario: Scenario,
  options: ScenarioRunOptions,
): Asking<ScenarioRunRecord> {
  yield* begin(worldOf(scenario, options));
  const interpreter = new Interpreter(scenario, options);
  const steps: StepRecord[] = [];
  let said = 0;
  for (const step of scenario.steps) {
    const record = yield* performStep(step, interpreter, options, steps.every(isPassed));
    const fresh = yield* remarks(said);
    said += fresh.length;
    const view = yield* interpreter.look();
    const kept = fresh.slice(-REMARKS_MAX).map(({ atMs, node, text }): RemarkRecord => {
      return { atMs, name: node === 0 ? '' : nameOf(view, node), text: named(text, view) };
    });
    const whole = { ...record, remarks: kept };
    options.observer?.stepDone?.(whole);
    steps.push(whole);
  }
  const view = yield* look();
  interpreter.recorder.saw(view);
  const files = yield* stateFiles();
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
    files: files.map((file) => ({ ...file, name: nameOf(view, file.node) })),
  };
}

function isPassed({ passed }: StepRecord): boolean {
  return passed;
}

function* performStep(
  step: Step,
  interpreter: Interpreter,
  { ruleOff, observer }: ScenarioRunOptions,
  reached: boolean,
): Asking<StepRecord> {
  observer?.stepBegins?.(step);
  if (reached) yield* announceStep(step.id);
  const began = yield* interpreter.look();
  const statements: StatementRecord[] = [];
  let passed = reached;
  for (const statement of step.statements) {
    const other = statement.when !== null && (statement.when === 'off') !== ruleOff;
    const record = other
      ? left(statement, 'skipped', began)
      : passed
        ? yield* performStatement(statement, interpreter)
        : left(statement, 'unreached', began);
    passed &&= record.verdict !== 'failed';
    observer?.statementDone?.(record);
    statements.push(record);
  }
  const { atMs } = yield* interpreter.look();
  return { id: step.id, passed, beganMs: began.atMs, endedMs: atMs, statements, remarks: [] };
}

function* performStatement(
  statement: Statement,
  interpreter: Interpreter,
): Asking<StatementRecord> {
  const { line, text } = statement;
  const { atMs } = yield* interpreter.look();
  const { holds, description } = yield* interpreter.do(statement);
  const after = yield* interpreter.look();
  const verdict = holds ? 'held' : 'failed';
  return { line, text, verdict, description, atMs, tookMs: after.atMs - atMs };
}

function left({ line, text }: Statement, verdict: StatementVerdict, view: View): StatementRecord {
  return { line, text, verdict, description: '', atMs: view.atMs, tookMs: 0 };
}
