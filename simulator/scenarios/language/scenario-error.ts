/**
 * The error that the parsers throw for a mistake in a scenario or its texts. Its message has the form
 * `FILE:LINE:COLUMN: expected ..., found ...`, which editors can follow. Lines and columns count from 1.
 */
export class ScenarioError extends Error {
  override readonly name = 'ScenarioProblem';

  constructor(
    readonly file: string,
    readonly line: number,
    readonly column: number,
    /** What the parser has expected, such as `a key`. */
    readonly expected: string,
    /** The text at this position, or `the end of the line`. */
    readonly found: string,
  ) {
    super(`${file}:${line}:${column}: expected ${expected}, found ${found}`);
  }
}
