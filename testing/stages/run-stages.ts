/**
 * Runs the stages of the full run or of CI, also those after one that failed. The last line is `N passed, N failed`.
 * Exit status 1 if a stage failed, and 77 if this machine could run none. With `CI=true`, a stage that
 * did not run has failed.
 */
import { randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync } from 'node:fs';
import { resolve } from 'node:path';
import process from 'node:process';
import { Command, InvalidArgumentError } from 'commander';
import { execute, type Result } from './execution.js';
import { PROGRAMS } from './programs.js';
import { CI, FULL_RUN, type Stage } from './stages.js';
import { countsOf, summaryOf, verdictText } from './summary.js';

const SEED_MAX = 1_000_000_000;

interface Options {
  readonly ci: boolean;
  readonly list: boolean;
  readonly only?: readonly string[];
  readonly seed?: number;
}

const program = new Command('npm run test:long --')
  .description('Runs every kind of test, with new seeds. See docs/testing.md.')
  .usage('[options]\n       npm run test:long -- <program> [its options]')
  .option('--ci', 'runs the stages of .ci/run instead', false)
  .option('--only <stages...>', 'runs only these stages')
  .option('--list', 'prints the programs and the stages, and runs nothing', false)
  .option('--seed <n>', 'repeats the random choices of an earlier run (default: a new one)', seedOf)
  .parse();
const { ci, list, only, seed = randomInt(1, SEED_MAX) } = program.opts<Options>();
const plan = ci ? CI : FULL_RUN;
const stages = [...plan.foreground, ...plan.background];
const unknown = only?.find((name) => !stages.some((stage) => stage.name === name));
if (unknown !== undefined) {
  program.error(`There is no stage "${unknown}". The option --list shows all.`, { exitCode: 2 });
}
if (list) console.log(listing());
else process.exitCode = await runStages();

async function runStages(): Promise<number> {
  mkdirSync('results/stages', { recursive: true });
  const folder = mkdtempSync(resolve('results/stages/run-'));
  const again = `npm run test:long -- ${ci ? '--ci' : `--seed ${seed}`}`;
  console.log(`${again}\nThe output of running stages is in ${folder}`);
  const signal = endSignal();
  const mustRun = process.env['CI'] === 'true';
  const results: Result[] = [];
  const runInTurn = async (queue: readonly Stage[], isBackground: boolean): Promise<void> => {
    for (const stage of queue.filter(({ name }) => only?.includes(name) ?? true)) {
      if (signal.aborted) return;
      console.log(`--- ${stage.name} starts`);
      const result = await execute(stage, { folder, seed, signal, mustRun, isBackground });
      results.push(result);
      console.log(`\n=== ${stage.name}: ${stage.command}\n${result.output.trimEnd()}`);
      console.log(`=== ${stage.name}: ${verdictText(result)}, ${result.seconds.toFixed(0)} s\n`);
    }
  };
  await Promise.all([runInTurn(plan.foreground, false), runInTurn(plan.background, true)]);
  console.log(summaryOf(results, again));
  const { passed, failed } = countsOf(results);
  if (failed > 0 || signal.aborted) return 1;
  return passed > 0 ? 0 : 77;
}

/** Aborts when the user interrupts the run, or when its time is over. The reason is a text for the summary. */
function endSignal(): AbortSignal {
  const end = new AbortController();
  const { minutesMax } = plan;
  setTimeout(() => end.abort(`not done after ${minutesMax} minutes`), minutesMax * 60_000).unref();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(name, () => end.abort('interrupted'));
  }
  return end.signal;
}

function listing(): string {
  const programs = [
    '\nPrograms, of which a stage may run one (npm run test:long -- NAME [its options]):',
    ...PROGRAMS.map(({ name, checks }) => `  ${name.padEnd(22)}${checks}`),
  ];
  return [
    `Stages (npm run test:long -- ${ci ? '--ci ' : ''}--only NAME):`,
    ...stages.map(({ name, command }) => `  ${name.padEnd(22)}${command}`),
    ...(ci ? [] : programs),
  ].join('\n');
}

function seedOf(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError(`Give a whole number from 1 to ${SEED_MAX - 1}.`);
}
