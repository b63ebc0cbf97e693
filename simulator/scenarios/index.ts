/** The pure part of scenarios: the parser, runs in the playground, and reports. The dashboard uses it too. */
export * from './language/index.js';
export { PlaygroundStage, type PlaygroundStageOptions } from './playground/playground-stage.js';
export { Stepper } from './playground/stepper.js';
export { runInPlayground } from './playground/run-in-playground.js';
export { hasPassed, shownMs, type Evidence } from './report/evidence.js';
export { htmlReport } from './report/html.js';
export { markdownReport } from './report/markdown.js';
export { PHRASES, type Phrases } from './report/phrases.js';
export { timelineSvg } from './report/timeline.js';
export { runTitle, verdictText } from './report/labels.js';
export { COURSE } from './course.js';
