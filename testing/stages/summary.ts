/** The text at the end of a run: where the time went, what failed, and the count. */
import type { Counts, Result } from './execution.js';

/**
 * The last lines of the failed stages are printed again at the end. Together they have this many,
 * because CI may show only 22.
 */
const LINES_AGAIN = 19;
const LINES_AGAIN_MIN = 3;
const SLOWEST_FILES = 10;

/** Counts each test of Jest, and each other stage as one. A stage that did not run counts as neither. */
export function countsOf(results: readonly Result[]): Counts {
  return {
    passed: sum(results, ({ tests, verdict }) => tests?.passed ?? Number(verdict === 'ok')),
    failed: sum(results, ({ tests, verdict }) =>
      Math.max(tests?.failed ?? 0, Number(verdict === 'FAILED')),
    ),
  };
}

export function verdictText({ verdict, reason }: Result): string {
  return reason === '' ? verdict : `${verdict}: ${reason}`;
}

/** `again`: the command that repeats this run, without names of stages. The last line is `N passed, N failed`. */
export function summaryOf(results: readonly Result[], again: string): string {
  const { passed, failed } = countsOf(results);
  const named = (verdict: Result['verdict']): string =>
    results.flatMap((one) => (one.verdict === verdict ? one.name : [])).join(' ');
  return [
    ...slowestFiles(results),
    ...timeLines(results),
    ...failureLines(results.filter(({ verdict }) => verdict === 'FAILED')),
    ...(named('NOT RUN') === '' ? [] : [`NOT RUN on this machine: ${named('NOT RUN')}`]),
    ...(named('FAILED') === '' ? [] : [`FAILED; again: ${again} --only ${named('FAILED')}`]),
    `${passed} passed, ${failed} failed`,
  ].join('\n');
}

function failureLines(failures: readonly Result[]): string[] {
  const count = Math.max(LINES_AGAIN_MIN, Math.floor(LINES_AGAIN / failures.length) - 1);
  return failures.flatMap(({ name, output }) => [
    `=== ${name} failed; its last lines:`,
    ...output
      .split('\n')
      .filter((line) => line.trim() !== '')
      .slice(-count),
  ]);
}

function slowestFiles(results: readonly Result[]): string[] {
  const lines = results
    .flatMap(({ testFiles }) => testFiles)
    .sort((a, b) => b.seconds - a.seconds)
    .slice(0, SLOWEST_FILES)
    .map(({ path, seconds }) => `${column(seconds)}  ${path}`);
  return lines.length === 0 ? [] : ['\n=== the slowest test files, in seconds', ...lines];
}

function timeLines(results: readonly Result[]): string[] {
  const row = (one: Result): string =>
    `${[one.startSeconds, one.seconds, one.processorSeconds].map(column).join('')}  ` +
    `${one.name.padEnd(21)} ${verdictText(one)}`;
  const seconds = Math.max(...results.map((one) => one.startSeconds + one.seconds));
  const processorSeconds = sum(results, (one) => one.processorSeconds);
  return [
    '\n=== the stages, in seconds',
    '  start   wall    cpu  stage',
    ...[...results].sort((a, b) => a.startSeconds - b.startSeconds).map(row),
    `${(seconds / 60).toFixed(1)} minutes in all, and ${processorSeconds.toFixed(0)} processor seconds`,
  ];
}

const column = (seconds: number): string => seconds.toFixed(0).padStart(7);

const sum = (results: readonly Result[], pick: (result: Result) => number): number =>
  results.reduce((total, result) => total + pick(result), 0);
