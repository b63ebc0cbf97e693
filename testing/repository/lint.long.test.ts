/**
 * The linter finds the mistake in each sample. A wrong pattern in its configuration would switch a rule off without an
 * error.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { repositoryFiles, ROOT, runNode, textOf } from './tree.js';

const CONFIGURATION = [
  'oxlint.config.js',
  'package.json',
  'tools/build/pure-files.cjs',
  'tsconfig.json',
  'tsconfig.pure.json',
];

/** A file, its text, and a part of the linter's report. */
const MISTAKES = [
  ['runtime/floating.ts', 'Promise.resolve();', 'no-floating-promises'],
  ['runtime/enum.ts', 'export enum Role { Leader }', 'no-restricted-syntax'],
  ['runtime/wide.ts', `/** ${'x'.repeat(114)} */`, 'max-len'],
  ['tools/wide.js', `// It's "${'x'.repeat(111)}"`, 'max-len'],
  ['core/clock.ts', 'export const now = Date.now();', 'no-restricted-globals'],
  ['core/random.ts', 'export const dice = Math.random();', 'no-restricted-properties'],
  ['services/proxy/waiting.ts', 'export const one = await 1;', 'no-restricted-syntax'],
  ['simulator/disk.ts', "import 'node:fs';", 'no-restricted-syntax'],
  ['services/client/cli/print.ts', "process.stdout.write('');", 'no-restricted-syntax'],
  ['core/empty.test.ts', "test('nothing', () => { Number(); });", 'no assertion'],
  ['core/posix.test.ts', "posixTest('nothing', () => { Number(); });", 'no assertion'],
  ['core/each.test.ts', "test.each([1])('nothing', () => { Number(); });", 'no assertion'],
  ['testing/only.test.ts', "test.only('one', () => { expect(1).toBe(1); });", 'must run'],
  ['core/seed.test.ts', 'fc.sample(fc.nat(), { seed: 1 });', 'TEST_SEED'],
  ['core/seeds.test.ts', 'for (let seed = 1; ; seed++) expect(seed).toBe(1);', 'TEST_SEED'],
] as const;

let report: string[];

beforeAll(() => {
  const folder = mkdtempSync(join(tmpdir(), 'relevo-lint-'));
  for (const file of CONFIGURATION) cpSync(join(ROOT, file), join(folder, file));
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'), 'junction');
  for (const [file, text] of MISTAKES) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
  }
  const words = [
    '--config',
    'oxlint.config.js',
    '--format',
    'unix',
    ...MISTAKES.map(([file]) => file),
  ];
  report = runNode(folder, 'node_modules/oxlint/bin/oxlint', ...words).output.split('\n');
  rmSync(folder, { recursive: true });
});

test.each(MISTAKES)('%s with `%s` is reported: %s', (file, _text, part) => {
  expect(report).toContainEqual(expect.stringMatching(`^${file}:.*${part}`));
});

test('no comment turns a rule off', () => {
  const sources = repositoryFiles().filter((file) => /\.(c?js|tsx?)$/.test(file));

  expect(sources.filter((file) => /oxlint-(dis|en)able/.test(textOf(file)))).toEqual([]);
});
