/** `npm run proof -- source-mutants [NAME...]`: each edit plants a bug in a copy, and a check of the simulator must then fail. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SourceBug } from './bug.js';
import { SOURCE_BUGS } from './bugs/index.js';
import { copyRepository, runTests, runWithBug } from './copy.js';
import { outcomeOf } from './outcome.js';

const VERDICTS = { failed: 'caught', passed: 'MISSED', invalid: 'INVALID' } as const;

function passUnedited(copy: string, bugs: readonly SourceBug[]): boolean {
  const tests = bugs.map(({ test }) => test);
  const report = runTests(copy, tests);
  const failures = tests
    .map((test) => ({ ...test, ...outcomeOf(report, test) }))
    .filter(({ type }) => type !== 'passed');
  for (const { file, name, message } of failures) {
    console.log(`${file}, "${name}" does not pass without a bug: ${message}`);
  }
  return failures.length === 0;
}

function isCaught(copy: string, bug: SourceBug, isVerbose: boolean): boolean {
  const { name, what, test } = bug;
  const { type, message } = outcomeOf(runWithBug(copy, bug), test);
  console.log(`${VERDICTS[type].padEnd(8)}${name.padEnd(30)}${test.file}`);
  if (isVerbose || type !== 'failed') {
    console.log(`  bug: ${what}\n  test: ${test.name}\n${message}`);
  }
  if (type !== 'failed') console.log(`again: npm run proof -- source-mutants ${name}`);
  return type === 'failed';
}

function main(names: readonly string[]): number {
  const known = SOURCE_BUGS.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    console.error(`there is no bug ${unknown}; choose from: ${known.join(' ')}`);
    return 2;
  }
  const bugs = SOURCE_BUGS.filter(({ name }) => names.length === 0 || names.includes(name));
  const copy = mkdtempSync(join(tmpdir(), 'relevo-mutants-'));
  try {
    copyRepository(process.cwd(), copy);
    if (!passUnedited(copy, bugs)) return 1;
    const caught = bugs.filter((bug) => isCaught(copy, bug, names.length > 0)).length;
    const seconds = process.uptime().toFixed(0);
    console.log(`source mutants: ${bugs.length} bugs, ${caught} caught; ${seconds} s`);
    return caught === bugs.length ? 0 : 1;
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

process.exitCode = main(process.argv.slice(2));
