/**
 * The entry point of scenarios: stories about a cluster that are both lessons and tests (see README.md). It exports the
 * pure parts, which the dashboard and `npm run scenario` share: the parser, the runner, and the reports.
 */
export { whySimulatorOnly } from './language/needs.js';
export { splitLesson, type LessonFile } from './language/lesson-file.js';
export { parseScenario } from './language/parser.js';
export { runScenario, listRuns } from './language/performance.js';
export type { RunObserver, ScenarioRunOptions } from './language/run-options.js';
export { ScenarioError } from './language/problem.js';
export type * from './language/record.js';
export type * from './language/stage.js';
export type { Scenario, Statement, Step } from './language/syntax.js';
export {
  LANGUAGES,
  parseTexts,
  type Language,
  type ScenarioTexts,
  type StepTexts,
} from './language/texts.js';
export { PlaygroundStage, type PlaygroundStageOptions } from './playground/playground-stage.js';
export {
  hasPassed,
  formatRunTitle,
  formatVerdict,
  formatDuration,
  type Report,
} from './report/evidence.js';
export { renderHtml } from './report/html.js';
export { renderMarkdown } from './report/markdown.js';
export { LABELS, type Labels } from './report/phrases.js';
export { COURSE } from './course.js';
