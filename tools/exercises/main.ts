/** `npm run exercise`: checks a student's rule. docs/teaching.md describes the output and the exit status. */
import { Argument, program } from 'commander';
import { resolve } from 'node:path';
import process from 'node:process';
import wrapAnsi from 'wrap-ansi';
import { escapeControl, printable } from '#core/text/safe-text.js';
import { EXERCISE_NAMES, EXERCISES, type ExerciseName } from '#simulator/exercises/catalogue.js';
import type { Mistake } from '#simulator/exercises/inputs/index.js';
import type { CounterExample } from '#simulator/exercises/judge.js';
import { checkFile } from './check.js';
import { describeCall, exerciseFile } from './loader.js';
import { writePage } from './page.js';

const EXIT_STATUS = { passed: 0, failed: 1, usage: 2, error: 3 };

interface Result {
  readonly result: 'passed' | 'failed' | 'error';
  readonly message: string;
  readonly link: string | null;
}

/** npm changes the directory. A path is relative to the one in which the user typed the command. */
const fromUser = (path: string): string => resolve(process.env['INIT_CWD'] ?? '.', path);

async function check(name: ExerciseName, file: string, out: string): Promise<Result> {
  const judgement = await checkFile(name, file);
  if ('error' in judgement)
    return { result: 'error', message: printable(judgement.error, '\n\t'), link: null };
  const { mistake, counterExample } = judgement;
  const parts = [
    ...(mistake === null ? [] : [describeMistake(name, mistake)]),
    ...(counterExample === null ? [] : [describeRun(counterExample)]),
  ];
  if (parts.length === 0) {
    return {
      result: 'passed',
      message:
        'Your rule was safe and made progress, for every input and in every cluster of the check.',
      link: null,
    };
  }
  const message = parts.join('\n\n');
  if (counterExample === null) return { result: 'failed', message, link: null };
  try {
    return { result: 'failed', message, link: writePage(out, name, counterExample.lesson) };
  } catch (error) {
    console.error(
      `Cannot write the picture; choose another directory with --out. ${printable(String(error))}`,
    );
    return { result: 'failed', message, link: null };
  }
}

function describeMistake(name: ExerciseName, { args, answer, explanation }: Mistake): string {
  return `${describeCall(name, args)} returned ${String(answer)}.\n${explanation}`;
}

function describeRun({ title, descriptions, expected, observed }: CounterExample): string {
  return [
    `A simulated cluster fails with your rule. ${title}:`,
    ...descriptions.map((text, index) => `${index + 1}. ${text}`),
    `\nExpected: ${expected}\nObserved: ${observed}`,
  ].join('\n');
}

const list = EXERCISE_NAMES.map((name) => `  ${name.padEnd(16)}${EXERCISES[name].title}`);

await program
  .name('npm run exercise --')
  .description(
    'Runs the code in your file on many inputs, and as a rule of simulated clusters. See exercises/README.md.',
  )
  .addArgument(new Argument('<name>', 'the exercise').choices(EXERCISE_NAMES))
  .argument('[file]', 'your solution (default: exercises/NAME.ts)')
  .option('--json', 'print the result as one line of JSON; use npm run --silent')
  .option(
    '--out <directory>',
    'where to write the picture of a failure (default: results/exercises)',
  )
  .addHelpText(
    'after',
    `\nExercises:\n${list.join('\n')}\n\nExit status: 0 passed, 1 failed, 2 wrong command, 3 the code could not run.`,
  )
  .showHelpAfterError()
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : EXIT_STATUS.usage))
  .action(
    async (
      name: ExerciseName,
      path: string | undefined,
      options: { json?: true; out?: string },
    ) => {
      const file = path === undefined ? exerciseFile(name) : fromUser(path);
      const out = options.out === undefined ? 'results/exercises' : fromUser(options.out);
      const { result, message, link } = await check(name, file, out);
      process.exitCode = EXIT_STATUS[result];
      if (options.json) {
        console.log(escapeControl(JSON.stringify({ exercise: name, file, result, message, link })));
        return;
      }
      console.log(`${name}: ${result.toUpperCase()}\n\n${wrapAnsi(message, 80)}`);
      if (link !== null) console.log(`\nWatch it in your browser:\n${link}`);
    },
  )
  .parseAsync();
