/** What a stage of the proof is, and what can come of it. */

export type Form = 'short' | 'long';

/**
 * What may run beside a stage.
 * - `first`: nothing. It needs all processors.
 * - `alone`: only `idle` stages. It checks latency or a rate, or runs several clusters itself.
 * - `paired`: one more of its kind, and `idle` stages. It mostly waits, and its time limits are wide.
 * - `idle`: anything. It computes, checks no time, and gets a processor only when no other stage wants it.
 */
export type Lane = 'first' | 'alone' | 'paired' | 'idle';

/**
 * The commands are lines for bash. They exit with 0 (passed), 77 (this machine lacks something) or another status
 * (failed). They can use two variables: `$SEED`, which is new in each run, and `$REPORT`, a file for the JSON report
 * of Jest.
 */
export interface Stage {
  readonly name: string;
  readonly lane: Lane;
  /** For `.ci/run`. Null: there is none, and docs/testing.md gives the reason. */
  readonly short: string | null;
  readonly long: string;
  /** Programs that must be on the PATH, unless the command looks for them itself. */
  readonly needs?: readonly string[];
}

export interface Counts {
  readonly passed: number;
  readonly failed: number;
}

export interface Result {
  readonly stage: Stage;
  readonly command: string;
  readonly verdict: 'ok' | 'FAILED' | 'NOT RUN';
  /** Why it failed or did not run; otherwise empty. */
  readonly reason: string;
  /** Standard output and standard error together. */
  readonly output: string;
  /** From the start of the proof to the start of the stage. */
  readonly startSeconds: number;
  readonly seconds: number;
  /** Of all processes that the stage waited for. */
  readonly processorSeconds: number;
  /** Null: the stage wrote no report of Jest. */
  readonly tests: Counts | null;
  /** From the report of Jest. */
  readonly testFiles: readonly { readonly path: string; readonly seconds: number }[];
}
