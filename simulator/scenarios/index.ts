/**
 * The entry point of scenarios: scripts for a cluster that are both lessons and tests (docs/teaching.md).
 * It exports the pure parts, which the dashboard and `npm run scenario` share: the parser, the runner, and the reports.
 */
export { COURSE, DEEPER_LESSONS, LESSON_ORDER } from './course.js';
export { splitLesson } from './language/lesson-file.js';
export { parseScenario } from './language/parser.js';
export { ScenarioError } from './language/scenario-error.js';
export type { Part, Picture, Scenario, Step } from './language/syntax.js';
export {
  conclusionOf,
  LANGUAGES,
  parseTexts,
  type Language,
  type ScenarioTexts,
  type StepTexts,
} from './language/texts.js';
export { renderHtml } from './report/html.js';
export { LABELS, type Labels } from './report/labels.js';
export { renderMarkdown } from './report/markdown.js';
export {
  formatDuration,
  formatRunTitle,
  formatVerdict,
  hasPassed,
  type Report,
} from './report/report.js';
export { PlaygroundStage } from './runner/playground-stage.js';
export type * from './runner/record.js';
export type { RunObserver } from './runner/run-options.js';
export { listRuns, runScenario } from './runner/runner.js';
export { whySimulatorOnly } from './runner/simulator-only.js';
export type * from './runner/stage.js';
