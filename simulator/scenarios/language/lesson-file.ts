/**
 * A lesson in one text file: the texts of `texts.ts`, with the statements of the scenario between them,
 * indented by four spaces. Any Markdown reader shows it.
 *
 *     # The leader fails
 *     Another node takes over.
 *
 *         cluster ada, bob, cy
 *
 *     ## killed: The leader is killed
 *     Its process ends.
 *     > The others elect a new leader.
 *
 *         until leader
 *         kill leader
 */
import { parseScenario } from './parser.js';
import { ScenarioError } from './scenario-error.js';

export interface LessonFile {
  readonly scenario: string;
  /** This is null if the file is a plain scenario without texts. */
  readonly texts: string | null;
}

const STATEMENT = /^(?: {4}| {0,3}\t)/;
const STEP = /^## ([a-z][a-z0-9-]*):/;
/** Such a line is a text, such as the rest of a list's item, or else a statement that would silently not run. */
const DOUBTFUL_INDENT = /^(?: {1,3}[a-z]|cluster ada\b)/;

/**
 * Splits a lesson that a user has opened in the dashboard into its scenario and its texts. Both parts keep the lines
 * and columns of the file, so that an error names the right place. Throws a ScenarioError for a wrong indent.
 */
export function splitLesson(name: string, file: string): LessonFile {
  if (isPlainScenario(file)) return { scenario: file, texts: null };
  const lines = file.split(/\r?\n/);
  const scenario = lines.map((line) => {
    const step = STEP.exec(line)?.[1];
    if (step !== undefined) return `step ${step}`;
    return STATEMENT.test(line) ? line : '';
  });
  const wrong = lines.findIndex(
    (line, at) => DOUBTFUL_INDENT.test(line) && parsesLine(scenario.with(at, line), at + 1),
  );
  if (wrong >= 0) {
    const expected = 'four spaces before a statement, or none before a text';
    throw new ScenarioError(name, wrong + 1, 1, expected, JSON.stringify(lines[wrong]));
  }

  const texts = lines.map((line) => (STATEMENT.test(line) ? '' : line));
  return { scenario: scenario.join('\n'), texts: texts.join('\n') };
}

/** Whether the parser gets past the line with this number. */
function parsesLine(scenario: readonly string[], number: number): boolean {
  try {
    parseScenario('', scenario.join('\n'));
    return true;
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    return error.line > number;
  }
}

/** No single mistake may change the answer, because the wrong parser would blame a correct line. */
function isPlainScenario(file: string): boolean {
  const hasHeadings = /^## [a-z][a-z0-9-]*:/m.test(file);
  const hasSteps = /^\s*step [a-z0-9-]+\s*(?:#.*)?$/m.test(file);
  const beginsLines = /^cluster\b/m.test(file);
  if (hasSteps) return beginsLines || !hasHeadings;
  return beginsLines && !hasHeadings;
}
