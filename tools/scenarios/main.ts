/**
 * The program of `npm run scenario`: it runs scenarios and explains them step by step (docs/teaching.md). The exit
 * status is 0 if all have passed, 1 if one has failed, and 2 for a wrong command or an invalid scenario.
 */
import { CommanderError } from 'commander';
import process from 'node:process';
import { invocationDirectory } from '#runtime/config/index.js';
import { ScenarioError } from '#simulator/scenarios/index.js';
import { runLesson } from './cli/lesson-run.js';
import { formatList } from './cli/listing.js';
import { parseScenarioOptions, type ScenarioOptions } from './cli/options.js';
import { listScenarios, parseLesson, readScenario, type Lesson } from './files.js';

// npm runs this in the package's directory, but paths in the options are relative to the user's directory.
process.chdir(invocationDirectory(process.env, process.cwd()));

const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

// The reader of the output has ended (`| head`).
process.stdout.on('error', () => process.exit(1));

process.exitCode = await main();

async function main(): Promise<number> {
  try {
    const options = parseScenarioOptions(process.argv.slice(2), (text) => {
      process.stderr.write(text);
    });
    const lessons = loadLessons(options);
    if (!options.list) return await runAll(lessons, options);
    for (const line of formatList(lessons, options.language)) print(line);
    return 0;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    if (!(error instanceof RangeError || error instanceof ScenarioError)) throw error;
    process.stderr.write(`${error.message}\n`);
    return 2;
  }
}

function loadLessons({ names, all, list }: ScenarioOptions): readonly Lesson[] {
  const selected = names.length === 0 && (all || list) ? listScenarios() : names;
  return selected.map((name) => parseLesson(readScenario(name)));
}

async function runAll(lessons: readonly Lesson[], options: ScenarioOptions): Promise<number> {
  const failed: string[] = [];
  for (const lesson of lessons) {
    if (!(await runLesson(lesson, options, print))) failed.push(lesson.scenario.name);
  }
  if (lessons.length > 1)
    print(`${lessons.length - failed.length} passed, ${failed.length} failed`);
  return failed.length === 0 ? 0 : 1;
}
