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
export interface LessonFile {
  readonly scenario: string;
  /** This is null if the file is a plain scenario without texts. */
  readonly texts: string | null;
}

const STATEMENT = /^(?: {4}|\t)(.*)$/;
const STEP = /^## ([a-z][a-z0-9-]*):/;

/**
 * Splits a lesson that a user has opened in the dashboard into its scenario and its texts. Both parts keep the line
 * numbers of the file, so that an error names the right line.
 */
export function splitLesson(file: string): LessonFile {
  if (!file.startsWith('# ') || !/^(?: {4}|\t)\s*cluster\b/m.test(file)) {
    return { scenario: file, texts: null };
  }
  const lines = file.split(/\r?\n/);
  const scenario = lines.map((line) => {
    const step = STEP.exec(line)?.[1];
    return step === undefined ? (STATEMENT.exec(line)?.[1] ?? '') : `step ${step}`;
  });
  const texts = lines.map((line) => (STATEMENT.test(line) ? '' : line));
  return { scenario: scenario.join('\n'), texts: texts.join('\n') };
}
