/**
 * Runs the stages of `stages.ts`, also those after one that failed. The last line is
 * `N passed, N failed`. Exit status 1 if a stage failed, and 77 if this machine could run none. With `CI=true`, a
 * stage that did not run has failed.
 */
import { randomInt } from 'node:crypto';
import { mkdirSync, mkdtempSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import process from 'node:process';
import { Command, InvalidArgumentError } from 'commander';
import { execute } from './execution.js';
import { PROGRAMS } from './programs.js';
import { schedule } from './schedule.js';
import type { Form, Result, Stage } from './stage.js';
import { KINDS, STAGES } from './stages.js';
import { countsOf, summaryOf, verdictText } from './summary.js';

/**
 * These limits end what hangs, and leave room for a machine that is three times as slow as usual. Idle stages have only
 * the limit of the whole run, because they may wait long for a processor.
 */
const MINUTES_MAX = { short: { stage: 35, run: 85 }, long: { stage: 70, run: 450 } };
const IS_CI = process.env['CI'] === 'true';
const MINUTE_MS = 60_000;
const SEED_MAX = 1_000_000_000;

interface Options {
  readonly short: boolean;
  readonly list: boolean;
  readonly seed?: number;
}

const program = new Command('npm run proof --')
  .description(
    'Every kind of test, in its long form or in the short form of .ci/run. See docs/testing.md.',
  )
  .usage('[options] [stages...]\n       npm run proof -- <program> [its options]')
  .argument(
    '[stages...]',
    'only these kinds of proof, or these stages; they must follow an option',
    addStage,
  )
  .option('--long', 'the long forms (default)')
  .option('--short', 'the short forms', false)
  .option('--list', 'prints the programs and the stages, and runs nothing', false)
  .option('--seed <n>', 'repeats the random choices of an earlier run (default: a new one)', seedOf)
  .parse();
const [named] = program.processedArgs as [readonly Stage[]];
const chosen = STAGES.filter((stage) => named.length === 0 || named.includes(stage));
const { short, list, seed = randomInt(1, SEED_MAX) } = program.opts<Options>();
if (list) console.log(listing());
else process.exitCode = await prove(short ? 'short' : 'long');

async function prove(form: Form): Promise<number> {
  if (chosen.every((stage) => stage[form] === null)) {
    program.error('These stages have no short form; run them without --short.');
  }
  mkdirSync('results/proof', { recursive: true });
  const folder = mkdtempSync(resolve('results/proof/run-'));
  const again = `npm run proof -- ${short ? '--short' : `--seed ${seed}`}`;
  console.log(`${again}\nThe output of running stages is in ${folder}`);
  const interruption = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interruption.abort());
  const results: Result[] = [];
  await schedule(chosen, async (stage) => {
    const { signal } = interruption;
    const command = stage[form];
    if (command === null || signal.aborted) return;
    const limitMs = limitMsOf(stage, form);
    console.log(`--- ${stage.name} starts`);
    const result = await execute(stage, command, { folder, seed, limitMs, signal, mustRun: IS_CI });
    results.push(result);
    console.log(`\n=== ${stage.name}: ${command}\n${result.output.trimEnd()}`);
    console.log(`=== ${stage.name}: ${verdictText(result)}, ${result.seconds.toFixed(0)} s\n`);
  });
  console.log(summaryOf(results, availableParallelism(), again));
  const { passed, failed } = countsOf(results);
  if (failed > 0 || interruption.signal.aborted) return 1;
  return passed > 0 ? 0 : 77;
}

function limitMsOf({ lane }: Stage, form: Form): number {
  const { stage, run } = MINUTES_MAX[form];
  const leftMs = Math.max(1, run * MINUTE_MS - Math.round(process.uptime()) * 1_000);
  return lane === 'idle' ? leftMs : Math.min(leftMs, stage * MINUTE_MS);
}

function listing(): string {
  return [
    'Programs (npm run proof -- NAME [its options]):',
    ...PROGRAMS.map(({ name, checks }) => `  ${name.padEnd(19)}${checks}`),
    '\nKinds and their stages (npm run proof -- --short NAME, or --long NAME):',
    ...[...KINDS].flatMap(([kind, stages]) => {
      const shown = stages.filter((stage) => chosen.includes(stage));
      return shown.length === 0 ? [] : [`\n== ${kind}`, ...shown.map(describe)];
    }),
  ].join('\n');
}

function describe(stage: Stage): string {
  const forms =
    stage.short === stage.long
      ? `  both:  ${stage.long}`
      : `  short: ${stage.short ?? '(none)'}\n  long:  ${stage.long}`;
  return `${stage.name} (${stage.lane})\n${forms}`;
}

function addStage(name: string, earlier: readonly Stage[] = []): readonly Stage[] {
  const stages = KINDS.get(name) ?? STAGES.filter((each) => each.name === name);
  if (stages.length > 0) return [...earlier, ...stages];
  throw new InvalidArgumentError(
    'There is no such kind or stage; npm run proof -- --list shows all.',
  );
}

function seedOf(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError(`Give a whole number from 1 to ${SEED_MAX - 1}.`);
}
