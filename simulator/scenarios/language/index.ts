/** The language of scenarios: parses them, runs them on any stage, and records the results. Pure code. */
export { NODE_NAMES } from './header.js';
export { needsOf, type Needs, type Stages } from './needs.js';
export { lessonParts, type LessonFile } from './lesson-file.js';
export { parseScenario } from './parser.js';
export { perform, runsOf, worldOf } from './performance.js';
export type { RunObserver, ScenarioRunOptions } from './run-options.js';
export { ScenarioProblem } from './problem.js';
export type {
  Moment,
  MomentKind,
  ScenarioRunRecord,
  RemarkRecord,
  Span,
  StatementRecord,
  StatementVerdict,
  StepRecord,
} from './record.js';
export type {
  Answer,
  StageRequest,
  CallView,
  LogView,
  NodeStanding,
  NodeView,
  Remark,
  StageAct,
  StageResult,
  StageVia,
  StateFile,
  View,
  WorldSpec,
} from './stage.js';
export type { Scenario, Statement, Step } from './syntax.js';
export {
  LANGUAGES,
  parseTexts,
  type Language,
  type ScenarioTexts,
  type StepTexts,
} from './texts.js';
