/** A copy of the repository, in which bugs are planted and tests run. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { plant, type NamedTest, type SourceBug } from './bug.js';
import type { Report } from './outcome.js';
import { repositoryFiles } from '../../fault-injection/repository.js';

/** Copies the sources with their uncommitted changes. The packages are shared. */
export function copyRepository(root: string, copy: string): void {
  for (const file of repositoryFiles()) {
    cpSync(join(root, file), join(copy, file), { recursive: true });
  }
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'), 'junction');
}

/** Runs only these tests, one after the other. Throws if Jest ends without a report. */
export function runTests(copy: string, tests: readonly NamedTest[]): Report {
  const report = join(copy, 'report.json');
  rmSync(report, { force: true });
  const names = tests.map(({ name }) => name.replaceAll(/[^\w ]/g, '\\$&'));
  const words = [
    '--experimental-vm-modules',
    'node_modules/jest/bin/jest.js',
    '--runInBand',
    `--cacheDirectory=${join(copy, 'results')}`,
    '--json',
    `--outputFile=${report}`,
    `--testNamePattern=(^| )(${names.join('|')})$`,
    '--runTestsByPath',
    ...new Set(tests.map(({ file }) => file)),
  ];
  const { stderr } = spawnSync(process.execPath, words, { cwd: copy, encoding: 'utf8' });
  if (!existsSync(report)) throw new Error(`Jest ended without a report:\n${stderr}`);
  return JSON.parse(readFileSync(report, 'utf8')) as Report;
}

/** Plants the bug, runs its test, and removes the bug again. */
export function runWithBug(copy: string, bug: SourceBug): Report {
  const source = readFileSync(join(copy, bug.file), 'utf8');
  const write = (text: string): void => writeFileSync(join(copy, bug.file), text);
  try {
    write(plant(bug, source));
    return runTests(copy, [bug.test]);
  } finally {
    write(source);
  }
}
