/** Runs one stage in a process group of its own, and measures it. */
import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import process from 'node:process';
import type { Stage } from './stages.js';

export interface Conditions {
  /** An empty folder for the output and the report of each stage. */
  readonly folder: string;
  readonly seed: number;
  /** The stage gets a processor only when no other process wants it. */
  readonly isBackground: boolean;
  /** For CI: a stage fails if it, or a part of it, did not run. */
  readonly mustRun: boolean;
  /** Ends the stage early, and gives the reason. */
  readonly signal: AbortSignal;
}

export interface Counts {
  readonly passed: number;
  readonly failed: number;
}

export interface Result {
  readonly name: string;
  readonly verdict: 'ok' | 'FAILED' | 'NOT RUN';
  /** Why it failed or did not run; otherwise empty. */
  readonly reason: string;
  /** Standard output and standard error together. */
  readonly output: string;
  /** From the start of the run to the start of the stage. */
  readonly startSeconds: number;
  readonly seconds: number;
  /** Of all processes that the stage waited for. */
  readonly processorSeconds: number;
  /** Null: the stage wrote no report of Jest. */
  readonly tests: Counts | null;
  /** From the report of Jest. */
  readonly testFiles: readonly { readonly path: string; readonly seconds: number }[];
}

const NOT_RUN = 77;
const PART_NOT_RUN = /^.*\bNOT RUN\b.*/m;
/** How long a stage may clean up after SIGTERM. */
const GRACE_MS = 10_000;

/**
 * Linux may share the processors between sessions first, so the session must yield too.
 * Other systems have only `renice`.
 */
const YIELD =
  '{ renice 19 -p $$; chrt --idle -p 0 $$; echo 19 >/proc/self/autogroup; } >/dev/null 2>&1';

/** Never rejects because of the command: the result says what happened. */
export async function execute({ name, command }: Stage, given: Conditions): Promise<Result> {
  const file = (suffix: string): string => join(given.folder, `${name}.${suffix}`);
  const startSeconds = process.uptime();
  const log = openSync(file('log'), 'w');
  // With a trap, bash waits for its command after SIGTERM. `$1` is the file for the processor time.
  const traps = `trap 'exit 143' TERM; trap 'times >"$1"' EXIT`;
  const script = [given.isBackground ? YIELD : '', traps, command].join('\n');
  const child = spawn('bash', ['-c', script, name, file('times')], {
    env: { ...process.env, SEED: String(given.seed), REPORT: file('json') },
    stdio: ['ignore', log, log],
    detached: true,
  });
  closeSync(log);
  let reason = '';
  const end = (): void => {
    reason = String(given.signal.reason);
    signalGroup(child.pid, 'SIGTERM');
    setTimeout(() => signalGroup(child.pid, 'SIGKILL'), GRACE_MS).unref();
  };
  given.signal.addEventListener('abort', end);
  const status = await new Promise<number | string>((resolve) => {
    child.once('error', (error) => resolve(error.message));
    child.once('exit', (code, signal) => resolve(code ?? String(signal)));
  });
  given.signal.removeEventListener('abort', end);
  const output = textOf(file('log'));
  const report = JSON.parse(textOf(file('json')) || 'null') as JestReport | null;
  if (status === NOT_RUN) reason = output.trim().split('\n').at(-1)?.trim() ?? '';
  else if (status !== 0) reason ||= `exit status ${status}`;
  else if (given.mustRun) reason ||= PART_NOT_RUN.exec(output)?.[0] ?? gapIn(report);
  const isExcused = status === NOT_RUN && !given.mustRun;
  return {
    name,
    verdict: isExcused ? 'NOT RUN' : status === 0 && reason === '' ? 'ok' : 'FAILED',
    reason: reason.replace(/^NOT RUN: /, ''),
    output,
    startSeconds,
    seconds: process.uptime() - startSeconds,
    processorSeconds: processorSecondsOf(textOf(file('times'))),
    ...testsOf(report),
  };
}

function signalGroup(leader: number | undefined, signal: NodeJS.Signals): void {
  try {
    if (leader !== undefined) process.kill(-leader, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

const textOf = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '');

/** `times` prints four times such as `1m2.345s`: user and system, of the shell and of its children. */
function processorSecondsOf(times: string): number {
  return [...times.matchAll(/(\d+)m(\d+)[.,](\d+)s/g)].reduce(
    (sum, [, minutes, seconds, fraction]) =>
      sum + Number(minutes) * 60 + Number(`${seconds}.${fraction}`),
    0,
  );
}

interface JestReport {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numTotalTests: number;
  readonly snapshot: { readonly unchecked: number; readonly filesRemoved: number };
  readonly numRuntimeErrorTestSuites: number;
  readonly testResults: readonly { name: string; startTime: number; endTime: number }[];
}

/** What a successful run of Jest has left unchecked; empty if there is nothing. */
function gapIn(report: JestReport | null): string {
  if (report === null) return '';
  const { numPassedTests, numTotalTests, snapshot } = report;
  if (numPassedTests < numTotalTests) return `only ${numPassedTests} of ${numTotalTests} tests ran`;
  return snapshot.unchecked + snapshot.filesRemoved > 0 ? 'a snapshot is obsolete' : '';
}

function testsOf(report: JestReport | null): Pick<Result, 'tests' | 'testFiles'> {
  if (report === null) return { tests: null, testFiles: [] };
  return {
    tests: {
      passed: report.numPassedTests,
      // A file that can't be loaded reports no tests, and counts as one failure.
      failed: report.numFailedTests + report.numRuntimeErrorTestSuites,
    },
    testFiles: report.testResults.map(({ name, startTime, endTime }) => ({
      path: relative('.', name),
      seconds: (endTime - startTime) / 1_000,
    })),
  };
}
